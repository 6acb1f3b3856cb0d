"""What the live page says of hosts that the user has added."""

import pytest

from capstan.ui.view.network import Fault
from capstan.ui.view.picture import KEPT_EVENTS, Picture
from cluster.faults.rules import Partition
from cluster.journal.decisions.values import Decision
from tests.capstan.ui.view.test_picture import M0, M1, M2, W0, cluster

A, B, C, D = NODES = tuple(f"node-{number}" for number in range(4))


def with_nodes(picture, *rules, only_added=True, **states):
    picture.describe({}, ("node",), only_added=only_added)
    for name in NODES:
        picture.host(0, name, name, next((state for state in states if name in states[state]), "running"))
    picture.faults(1, [Fault("f", "the cut", "cut", rules)] if rules else [])
    picture.take_changes()
    return picture


@pytest.mark.parametrize(
    ("rules", "states", "tone", "text"),
    [
        ((), {}, "ok", "Your 4 hosts run."),
        ((Partition((D,), (A, B, C)),), {}, "unknown", "node-3 is cut off. Your 4 hosts run."),
        ((Partition((A, B), (C, D)),), {}, "unknown", "The hosts are cut into 2 groups. Your 4 hosts run."),
        ((Partition((A,), (B,)),), {}, "unknown", "1 fault is in force. Your 4 hosts run."),
        ((), {"down": [A], "paused": [B]}, "unknown", "node-0 is down. node-1 is paused."),
        ((), {"down": NODES}, "fail", "node-0, node-1, node-2 and 1 more are down."),
    ],
)
def test_the_headline_of_added_hosts_alone(rules, states, tone, text):
    headline = with_nodes(Picture(), *rules, **states).values["headline"]
    assert (headline["tone"], headline["text"]) == (tone, text)


def test_beside_a_cluster_a_host_is_no_node_and_is_missed_when_it_is_down():
    values = with_nodes(cluster(), Partition((A,), (B, C, D, M0, M1, M2, W0)), only_added=False, down=[B]).values
    assert values["sides"][0]["text"].startswith("Your hosts there run on")
    assert values["headline"]["text"].endswith("which goes on. node-1 is down.")


def test_only_the_users_decisions_are_events_and_they_push_no_fault_out():
    picture = with_nodes(Picture(), Partition((A,), (B,)))
    own = Decision("own:ticket", "own:take", {"facts": {"number": 2}})._asdict()
    ours = Decision("Pod/default/web", "bind")._asdict()
    picture.records(2, [(2, 0, A, 1, "decision", data) for data in (own, ours) * 2 * KEPT_EVENTS])
    texts = {event["text"] for key, event in picture.values.items() if key.startswith("event/")}
    assert texts == {"the cut", "node-0 decided `take` about ticket (number=2)"}
