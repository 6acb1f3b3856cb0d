"""The rules of chain replication."""

from itertools import pairwise


def histories(states):
    """List the servers of the master's chain that have got their copies, from head to tail, with their histories."""
    chain = states["chain-master-0"]["chain"] if "chain-master-0" in states else []
    return [(name, states[name]["history"]) for name, added in chain if states.get(name, {}).get("joined") == added]


def update_propagation(states):
    """The history of a server is a prefix of its predecessor's."""
    for (predecessor, longer), (successor, shorter) in pairwise(histories(states)):
        assert longer[: len(shorter)] == shorter, f"the history of {successor} is no prefix of that of {predecessor}"


def chain_is_whole(states):
    """All servers are in the chain again, and every update has reached the tail."""
    chain = histories(states)
    assert len(chain) == 3, "a server is not back in the chain"
    assert chain[0][1] == chain[-1][1], "the tail lacks updates"
