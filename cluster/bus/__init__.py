"""The message bus: envelopes as msgpack, requests and streams in both worlds, and the sockets in `zeromq`.

    wire                   packs and unpacks messages
    rpc, rpc_batching      requests with replies and deadlines; the requests of one turn of the loop as one message
    stream, signs_of_life  streams, which a gap or silence breaks; answers that stand for their keep-alives
    refusals               ends requests at once whose server's process has ended on a running machine
    retransmission         gives the store's members the stalls of TCP
    message_filter         chooses messages for a reader
    zeromq/                carries messages between real processes

`cluster/faults/ruleset.py` decides whether a message is dropped, delayed or repeated. `zeromq/bus.py` carries that out
on real processes, and `cluster/sim/host.py` in the simulator.
"""
