"""The rules of Multi-Paxos."""

learned = []


def agreement(states):
    """Only one command is ever learned for a slot."""
    for name, state in states.items():
        log = list(state["log"])
        learned.extend(log[len(learned) :])
        assert log == learned[: len(log)], f"{name} has learned a second command for a slot"


def progress(states):
    """There is one leader, and every server has executed all slots that it has begun."""
    leaders = [state for state in states.values() if state["role"] == "leader"]
    assert len(leaders) == 1, "there is not exactly one leader"
    for name, state in states.items():
        assert len(state["log"]) >= leaders[0]["next_slot"], f"{name} has not executed all slots"
