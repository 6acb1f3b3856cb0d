"""These volumes know what is durable. A file server stands between containers and each disk, as a FUSE file system.

A disk is the folder of one machine, with its claims, hostPath and emptyDir volumes, or one claim that travels. The
server writes every change through to that folder at once, and keeps what would undo it until it is synced. So only a
power cut loses anything: whatever else ends, the folder has all that programs have written.

    mounted     one volume of one container, as its kubelet describes it
    servers     starts the file servers and talks to them, in the fork server
    server      the process of one disk: its mount, its threads and its orders
    protocol    the messages of the kernel
    requests    reads those messages, lets faults meet them, and answers
    filesystem  carries out each call on the real folder
    inodes      the files that are known, and their paths
    undo_log    what undoes the unsynced writes of one file
    names       the unsynced changes of folders
    put_back    undoes a rename over another file, in steps after which a server may die
    durability  what is unsynced on a disk, and what a power cut makes of it
    record      the calls on a pod's volumes, as files from which the states of power cuts are built
    recorder    writes such a record
    space       how full a volume is
    faults      what the rules in force do to one call
    memory      empties the volumes in memory when their machine goes off
    memory_server  the process that holds their file systems
    damage      flips, truncates, tears and removes files
"""
