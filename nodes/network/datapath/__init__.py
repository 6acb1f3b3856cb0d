"""The data path: what the kernels of all nodes and the wires between them do to TCP and UDP. One process per cluster.

`routing.py` and `shaping.py` decide; `streams.py`, `relay.py` and `datagrams.py` carry that out.
Traffic comes in by `listeners.py` and goes out by `wire.py`, or on the pod network `private` by that package.
`silence.py` keeps the relay from answering for a peer that is cut off or lost.
`contacts.py` remembers the ways that connections took.
`simulated.py` carries the requests of the simulator; `computed.py` and `shares.py` find their outcomes without them.
"""
