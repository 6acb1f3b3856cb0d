"""The world of real OS processes: ZeroMQ, files, SIGKILL and SIGSTOP. The process tree of a cluster:

    fork server          imports everything once and forks; has no event loop; reaps every process and reports its exit
    ├─ supervisor        starts and ends hosts, distributes faults; listens on run/control.sock
    ├─ host processes    one component each (child.py), with a control socket that no fault affects
    ├─ volume servers    one for each disk whose volumes are tracked (volumes/); each ends with its last container
    ├─ netns server      holds the namespaces of a private pod network (netns/); the cluster ends with it
    └─ containers        what kubelets run; they survive their kubelet, but not their machine's power-off

If the fork server or the supervisor ends, by whatever signal, all other processes end too: the kernel kills them by
PDEATHSIG on Linux, and each of the two kills what is left when their common socket closes. `platform/` says what
differs on other systems.

A worker that makes many runs forks each fork server from one template (`cluster/supervisor/template.py`).

`launch.py` starts and ends a cluster, and `layout.py` names its files. `world.py` is the client of one that runs, and
`remote_world.py` the part of it that the client of a simulated cluster shares.
The fork server and the supervisor are in `cluster/supervisor`, and the bus is in `cluster/bus/zeromq`.

    disk/       the hosts' disks, as real files
    pack/       one process for the hosts of many workers
    sandbox/    the namespaces in which containers run
    netns/      the network namespaces of the pod network `private`
    network/    leads the sockets of unchanged programs to the data path
    volumes/    containers' volumes that lose unsynced writes in a power cut
    tracing/    gives a container a wrong clock and failing volumes, by ptrace
    platform/   what differs between Linux and macOS
"""
