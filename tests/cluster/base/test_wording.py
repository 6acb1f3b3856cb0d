"""Numbers and lists in sentences, and rows in tables."""

import pytest

from cluster.base.wording import aligned, and_more, counted, first_few, in_series, listed, markdown_table


@pytest.mark.parametrize(
    ("names", "whole", "few", "short"),
    [
        ("", "", "", ""),
        ("a", "a", "a", "a"),
        ("abc", "a, b and c", "a, b, c", "a, b and c"),
        ("abcd", "a, b, c and d", "a, b, c and 1 more", "a, b, c and d"),
        ("abcde", "a, b, c, d and e", "a, b, c and 2 more", "a, b, c and 2 more"),
    ],
)
def test_lists_of_each_length(names, whole, few, short):
    assert (in_series(names), first_few(list(names)), listed(list(names))) == (whole, few, short)


def test_only_one_is_singular():
    assert [counted(number, "entry", "entries") for number in range(3)] == ["0 entries", "1 entry", "2 entries"]
    assert [and_more(total) for total in (1, 2)] == ["", " (and 1 more)"]


def test_tables():
    assert aligned([["a", "b"], ["ccc", ""]], " ") == ["a   b", "ccc"]
    assert aligned([["a", "b"]], " ", least=[2]) == ["a  b"]
    assert markdown_table(["a"], [["b"]]) == ["| a |", "| --- |", "| b |"]
