"""Each answer of a solution is checked against its type, however many right ones came before."""

from math import nan

import pytest

from capstan.course.labs.process.values import NonsenseError, decode, encode, reader
from capstan.course.labs.shells.raft import Node
from cluster.labs.raft import Entry, Ready


@pytest.mark.parametrize(
    ("term", "entry", "deadline", "place"),
    [
        (True, Entry(1, 1, b""), 0.5, "Node.term"),
        (1, Entry(1, 1, "text"), 0.5, "Entry.data"),
        (1, 7, 0.5, "an item of Ready.entries"),
        (1, Entry(1, 1, b""), nan, "Node.deadline"),
    ],
)
def test_a_wrong_value_is_refused_after_right_ones(term, entry, deadline, place):
    read, right = reader(Node, "the result"), Node("leader", 1, "", Ready(entries=[Entry(1, 1, b"")]), 0.5)
    assert [read(decode(encode(right))) for _ in range(2)] == [right, right]
    with pytest.raises(NonsenseError, match=place):
        read(decode(encode(Node("leader", term, "", Ready(entries=[entry]), deadline))))
