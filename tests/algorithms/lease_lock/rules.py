"""Leases never overlap, each grant has a token of its own, and the storage sees tokens in order."""

from itertools import combinations

owners = {}  # token -> its holder, and since when
written = [0]  # the tokens of the accepted writes


def leases_do_not_overlap(states):
    for (name, one), (other_name, other) in combinations(states.items(), 2):
        overlap = max(one["since"], other["since"]) < min(one["until"], other["until"])
        assert not overlap, f"{name} and {other_name} rely on the lock at the same time"


def tokens_are_unique(states):
    for name, state in states.items():
        grant = (name, state["since"])
        assert owners.setdefault(state["token"], grant) == grant, f"token {state['token']} was granted twice"


def writes_are_fenced(states):
    for state in states.values():
        token = state["written_with"]
        assert token >= written[-1], f"a write with token {token} was accepted after one with {written[-1]}"
        written.append(token)
