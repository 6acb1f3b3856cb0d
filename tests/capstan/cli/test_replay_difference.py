"""`replay` names the first record whose values differ."""

from capstan.cli.experiments.run import first_difference


def note(ready):
    return 1.0, 7, "proxy-0", 1, "endpoints", {"service": "default/web", "ready": ready}


def test_a_nested_tuple_equals_the_list_as_which_it_was_stored():
    stored = [note([["a", 80]]), note([["b", 80]])]
    assert first_difference(stored, [note((("a", 80),)), note((("b", 80),))]) is None
    assert first_difference(stored, [note((("a", 80),)), note((("c", 80),))]) == 1
