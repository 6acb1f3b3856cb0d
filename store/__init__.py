"""The store: a replicated key space with etcd's semantics, on raft.

The way of a write. The client's router sends it to the leader; the requests that a host makes in one turn of its event
loop travel as one message (cluster/bus/rpc_batching.py). The leader's KVService checks each of them, and the member
makes one log entry of all that have arrived in a turn and proposes it to its raft node. What the node then wants done
happens in this order, which makes it safe:

    store chunks of a snapshot; send messages that promise nothing new (a leader's Appends);
    append hard state and entries to the write-ahead log, as one record;
    apply committed entries to the state machine, each operation once; answer their clients; send events to watchers;
    sync the log, within the turn or beside it; send messages that promise durability.

A crash anywhere in between loses nothing that was acknowledged: a client gets its answer after a majority has synced
the entry, and a restart loads the newest snapshot and the log after it.

    member      the component: the loop around the raft node
    raft/       elections, replication, commitment, membership (pure)
    wal/        the write-ahead log
    snapshot/   snapshot files
    mvcc/       the key space: revisions, transactions, leases, watchers (pure)
    server/     the services, the state machine, and other parts of a member
    client/     the client: finds the leader, retries what is safe; administration
    engines/    the interface for other engines, and those: etcd, an eventually consistent one, and raftos
    slow_disk/  the delays that a slow disk causes a client
    teaching/   the states that members show, and the logs with which they can begin
    config      a member's settings
    codec       raft's messages as bytes
    duties      checks what a raft core owes the loop around it
    backup      a backup file, and a new cluster from it
    offline     reads the members' disks without the members

Keys and values are bytes; nothing here knows Kubernetes.
"""

from cluster.base import windows

windows.refuse()
