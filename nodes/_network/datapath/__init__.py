"""The data path: what the kernels of all nodes and the wires between them do to TCP and UDP. One process per cluster.

`routing.py` and `shaping.py` decide; `streams.py`, `relay.py` and `datagrams.py` have the sockets.
`contacts.py` remembers the ways that connections took.
"""
