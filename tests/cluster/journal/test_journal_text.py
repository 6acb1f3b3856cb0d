"""Journals as text: events in words with their levels, and records as lines."""

import pytest

from cluster.journal.text import DEBUG, INFO, WARNING, describe, format_record, level_of

WORDS = [
    ("role", {"term": 3, "role": "leader", "leader": "store-0"}, INFO, "became leader in term 3"),
    (
        "role",
        {"term": 3, "role": "follower", "leader": "store-1"},
        INFO,
        "became follower in term 3, the leader is store-1",
    ),
    ("role", {"name": "kube-scheduler", "role": "standby"}, INFO, "became standby of kube-scheduler"),
    (
        "watch-cache",
        {"event": "broken", "member": "store-0", "error": "Timeout: no answer"},
        WARNING,
        "lost the store: the watch of store-0 broke: Timeout: no answer",
    ),
    ("unheard", {"from": "127.9.0.1", "why": "it has no key"}, WARNING, "refused a peer: 127.9.0.1: it has no key"),
    (
        "container",
        {"id": "u-1/web/2", "state": "running", "pod": "default/web-0", "ip": "127.9.1.1"},
        DEBUG,
        "restarted container web (restart 2) of pod default/web-0",
    ),
    (
        "container",
        {"id": "u-1/web/1", "state": "exited", "code": 137},
        DEBUG,
        "container web of pod u-1 ended with exit code 137",
    ),
    (
        "exited",
        {"pid": 7, "code": 0, "signal": 11, "cpu": 0.1, "maxrss": 1},
        WARNING,
        "ended by itself: signal 11 (pid 7)",
    ),
    (
        "fault",
        {"rule": {"type": "loss", "id": "f1", "src": ["a"], "dst": [], "probability": 0.5}},
        INFO,
        "fault f1 in force: loss (src ['a'], probability 0.5)",
    ),
]


@pytest.mark.parametrize(
    ("event", "data", "level", "text"), WORDS, ids=lambda value: value if type(value) is str else ""
)
def test_events_in_words(event, data, level, text):
    assert (level_of(event, data), describe(event, data)) == (level, text)


def test_an_event_without_words_is_shown_as_it_is():
    assert (level_of("cached", {"revision": 7}), describe("cached", {"revision": 7})) == (DEBUG, "cached revision=7")
    assert level_of("event-ttl", {"error": "Timeout"}) == WARNING


def test_an_event_of_another_shape_is_shown_as_it_is():
    assert describe("poweroff", {}) == "poweroff"
    assert describe("container", {"id": "7", "state": "running"}) == "container id='7' state='running'"


@pytest.mark.parametrize(
    ("record", "text"),
    [
        ((0.25, 3, "a", 1, "send", "rpc.ping", "b", 9, 0, 40), "a.1 3 send rpc.ping to b id=9 bytes=40"),
        ((0.25, 3, "a", 1, "send", "rpc.pong", "b", 9, 7, 40), "a.1 3 send rpc.pong to b id=9 answers=7 bytes=40"),
        ((0.25, 4, "b", 2, "deliver", "rpc.ping", "a", 1, 9), "b.2 4 deliver rpc.ping from a.1 id=9"),
        ((0.25, 4, "a", 1, "drop", "rpc.ping", "b", 9, "f1"), "a.1 4 drop rpc.ping peer=b id=9: f1"),
        ((0.25, 5, "a", 1, "role", {"term": 1}), "a.1 5 role term=1"),
        ((0.25, 5, "a", 1, "boot", {}), "a.1 5 boot"),
    ],
)
def test_records_as_lines(record, text):
    assert format_record(record) == f"1970-01-01T00:00:00.250Z {text}"
