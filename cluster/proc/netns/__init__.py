"""The network namespaces of the pod network `private`, made without privileges.

    pod ── veth ── node ── veth ── fabric

A node routes all that it gets from its pods, and all that it sends itself, to the fabric. The fabric has no address and
forwards nothing: only the sockets of the data path answer there (nodes/network/datapath/private). No interface leads
to the machine's own network.

    netlink     asks the kernel for interfaces, addresses, routes and rules
    plumbing    makes the three kinds of namespaces, and joins them by veth pairs
    server      is the process that holds them, and hands out their descriptors and sockets
    client      asks that process
    entering    moves a process into the namespace of a pod or a node
    guest       starts the command of `run-on` there
    support     says whether this machine allows all that
"""
