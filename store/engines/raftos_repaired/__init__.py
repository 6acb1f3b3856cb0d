"""The engine `raftos-repaired`, in which the package raftos holds the elections and replicates the log.

docs/course/raftos.md explains the repairs, and when this engine runs in place of the published package.

    repairs       overrides methods of the package, with one named repair for each error that a cluster cannot live with
    overrides     applies such overrides to a copy of the package, which `package` imports
    additions     adds what the package has no notion of: a shortened log, and a leader's knowledge of its followers
    log           takes the place of the package's files
    node          joins these to one member of a Raft group, without a disk or a bus
    reasons       derives the reasons for `capstan why` from what that node does
    member        syncs, sends, and applies Capstan's key space to the committed commands
    snapshots     brings a snapshot to a follower whose entries the leader has dropped
    migration     reads the files of the published package
"""
