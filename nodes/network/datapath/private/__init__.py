"""The way into the data path on the pod network `private`. What happens to a connection is decided as on `loopback`.

Every packet that leaves a pod or a node arrives in the fabric, a namespace whose kernel never answers by itself
(cluster/proc/netns). Raw sockets there show the data path each SYN, each datagram and each ping.

    packets       reads and writes those packets
    fabric        has the sockets in that namespace
    arrivals      says what each packet is, and where it comes from
    handshakes    refuses a SYN, ignores it, or hands it to a listener, so that `connect` behaves as on a network
    wire          reaches servers: in the fabric in the client's name, or on the machine's own network

Each alternative to raw sockets has a drawback. With tproxy the kernel would accept a connection before the data path
has decided, so `connect` could neither be refused nor hang. With seccomp a pod's own iptables rules would not see the
true address. With a tun device every packet would pass Python. This way needs only veth and policy routing, and nothing
answers while the data path is dead.
"""
