from capstan.simulation.actions import Action, actions_since, log_lines
from capstan.simulation.commands import Cut


def test_an_earlier_fault_belongs_to_an_outcome_only_with_an_end_that_nothing_else_names():
    actions = [
        Action(1, 1, "kill store-0", ended=2, position=1),
        Action(1, 1, "power off worker-1", ended=7, position=2),
        Action(2, 2, "isolate worker-2", ended=6, position=3),
        Action(3, 3, "pause store-1", position=4),
        Action(5, 5, "pause store-2", ended=5, position=5),
        Action(5, 5, "kill proxy-0", position=6),
        Action(7, 7, "power on worker-1", ends=True, position=7),
    ]
    found = [(each.since, each.text) for each in actions_since(actions, Cut(6, 5), over={1, 5})]
    assert found == [(5, "kill proxy-0"), (6, "end of: isolate worker-2"), (7, "power on worker-1")]


def test_the_log_shows_which_actions_are_one_command():
    actions = [Action(1, 1, "a", command=1), Action(1, 1, "b", command=2), Action(2, 1, "c", command=2)]
    assert [line.split(" s  ")[1] for line in log_lines(actions)] == ["a", "b", "and c"]
