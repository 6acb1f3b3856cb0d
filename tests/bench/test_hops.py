"""The time line of a put follows its own messages."""

import pytest

from bench._harness import hops


def message(sent, got, src, dst, kind, number):
    return [(sent, 0, src, 1, "send", kind, dst, number, 0, 9), (got, 0, dst, 1, "deliver", kind, src, 1, number)]


def test_the_slower_followers_answer_to_the_put_before_does_not_count():
    records = [
        *message(0, 1, "bench", "store-0", "store.put", 1),
        *message(3, 6, "store-0", "store-1", "raft.append", 11),
        *message(3.5, 50, "store-0", "store-2", "raft.append", 12),
        *message(7, 8, "store-2", "store-0", "raft.append-reply", 30),
        *message(10, 15, "store-1", "store-0", "raft.append-reply", 21),
        *message(21, 28, "store-0", "bench", "store.put.reply", 13),
    ]
    found = hops._medians("put", sorted(records), "store-0")
    assert list(found.values()) == pytest.approx([1e6 * seconds for seconds in (1, 2, 3, 4, 5, 6, 7, 28)])
