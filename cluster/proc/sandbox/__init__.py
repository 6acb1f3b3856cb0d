"""Starts programs in Linux namespaces of their own, without privileges. It guards against accidents, not attackers.

    spec          what a container is to look like
    launch        forks a program: on the machine, in a new container, or in one that runs
    namespaces    makes and joins namespaces, and gives the program its user
    rootfs        mounts a container's root, its devices and its volumes
    served        fetches a volume from the server that has it
    machine_root  the root of a built-in image: the machine's system folders, which it cannot change
    identity      lets a program that seems to be root change its user
    landlock      confines a process without namespaces to what it was given, and `confined_calls` does the rest
    jail          confines a student's program in either way, and `refused_calls` takes its network away
    support       says whether this machine allows all that

Every user namespace here maps exactly one id, that of the user who runs the cluster. The outer one owns the mounts. The
program runs in one below it, so that it cannot undo them, and there the one id appears as the container's user. On a
private network root stays in the outer one, which owns its pod's network too; it lacks the capability to undo mounts.

One id is mapped also when root runs the cluster. A range of ids needs `newuidmap` and an entry in /etc/subuid, and
leaves files that their user cannot delete. With one id, a layer is unpacked once for every container user, and root and
ordinary users run the same code.
"""
