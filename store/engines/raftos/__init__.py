"""Engine `raftos`: the PyPI package raftos 0.2.6 with its algorithm unchanged, on the cluster's bus and disks.

It is an object of study. docs/course/cap.md lists its errors, and store/engines/raftos_repaired repairs them.

    loader                      adapts a copy of the package to the host's disk
    files                       replaces `open` in its storage
    registers, history          maps keys to raftos registers, and applied commands to watch events (pure)
    config, member, service     runs a raftos node on the bus; the rpc methods of the store
"""
