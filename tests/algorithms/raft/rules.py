"""The guarantees of Figure 3 in the Raft paper, and progress once the faults are over."""

from itertools import combinations

leaders = {}  # term -> its leader
committed = []  # each entry that was ever committed, with the term in which that happened


def election_safety(states):
    for name, state in states.items():
        if state["role"] == "leader":
            assert leaders.setdefault(state["term"], name) == name, f"term {state['term']} has had two leaders"


def log_matching(states):
    for one, other in combinations(states.values(), 2):
        differed = False
        for mine, theirs in zip(one["log"], other["log"], strict=False):
            differed = differed or mine != theirs
            assert not (differed and mine[0] == theirs[0]), "two logs share an index and its term, but differ up to it"


def remember_commits(states):
    for state in states.values():
        committed.extend((entry, state["term"]) for entry in state["log"][len(committed) : state["commit"]])


def leader_completeness(states):
    remember_commits(states)
    for name, state in states.items():
        if state["role"] == "leader":
            log = state["log"]
            for index, (entry, term) in enumerate(committed):
                if term < state["term"]:
                    assert log[index : index + 1] == [entry], f"{name} leads without entry {index + 1}"


def state_machine_safety(states):
    remember_commits(states)
    entries = [entry for entry, _ in committed]
    for name, state in states.items():
        count = state["commit"]
        assert list(state["log"][:count]) == entries[:count], f"{name} has lost or replaced a committed entry"


def all_follow_one_leader(states):
    logs = [state["log"] for state in states.values() if state["role"] == "leader"]
    return len(logs) == 1 and all(list(state["log"][: len(logs[0])]) == list(logs[0]) for state in states.values())
