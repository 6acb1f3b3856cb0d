"""The rules of SWIM with suspicion and incarnations."""

RANK = {"alive": 0, "suspect": 1, "dead": 2}
earlier = {}
suspected = set()


def entries(states):
    for observer, state in states.items():
        for name, (incarnation, status) in state["view"].items():
            yield observer, name, incarnation, status


def own_incarnations(states):
    """Nobody knows a higher incarnation of a member than that member itself."""
    for observer, name, incarnation, _ in entries(states):
        own = states[name]["incarnation"] if name in states else 0
        assert incarnation <= own, f"{observer} knows an incarnation that {name} does not have"


def newer_news_wins(states):
    """While a member runs, it replaces an entry only by a higher incarnation, or by worse news of the same one."""
    for observer, name, incarnation, status in entries(states):
        key, entry = (observer, states[observer]["boot"], name), (incarnation, RANK[status])
        assert entry >= earlier.get(key, entry), f"{observer} has gone back to older news of {name}"
        earlier[key] = entry


def suspected_before_dead(states):
    """An incarnation is declared dead only after somebody has suspected it."""
    suspected.update((name, incarnation) for _, name, incarnation, status in entries(states) if status == "suspect")
    for observer, name, incarnation, status in entries(states):
        assert status != "dead" or (name, incarnation) in suspected, f"{observer} gave {name} no chance to refute"


def all_alive(states):
    """Every member sees every member alive, in its present incarnation."""
    truth = {name: (state["incarnation"], "alive") for name, state in states.items()}
    for observer, name, incarnation, status in entries(states):
        assert (incarnation, status) == truth.get(name), f"{observer} has {name} as {status} in {incarnation}"
