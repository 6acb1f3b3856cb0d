"""The bus on ZeroMQ: sockets, keys, authentication, and what a process knows of the network.

`bus.py` sends and receives, and drops what the faults in `network_state.py` tell it to. `delayed_frames.py` holds the
messages that they delay, and `tap.py` copies messages for a reader. `curve_auth.py` authenticates the peers.
"""
