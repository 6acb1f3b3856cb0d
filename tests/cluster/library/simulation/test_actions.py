from cluster._library.simulation.actions import Action, actions_since


def test_an_earlier_fault_belongs_to_an_outcome_only_with_an_end_that_nothing_else_names():
    actions = [
        Action(1, 1, "kill store-0", ended=2),
        Action(1, 1, "power off worker-1", ended=7),
        Action(2, 2, "isolate worker-2", ended=6),
        Action(3, 3, "pause store-1"),
        Action(7, 7, "power on worker-1", ends=True),
    ]
    found = [(each.since, each.text) for each in actions_since(actions, 5)]
    assert found == [(6, "end of: isolate worker-2"), (7, "power on worker-1")]
