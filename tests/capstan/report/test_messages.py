"""Messages assembled from the journal's records, and their counts."""

from hypothesis import given
from hypothesis import strategies as st

from capstan.history.record import Operation
from capstan.report import traffic
from capstan.report.messages import ARRIVAL_UNKNOWN, match_messages
from cluster.journal.records import Record
from tests.capstan.report.runs import cluster_run, store_run

SEND: Record = (1.0, 5, "a", 1, "send", "raft.append", "b", 7, 0, 100)
DELIVER: Record = (1.5, 8, "b", 2, "deliver", "raft.append", "a", 1, 7)


def test_a_send_and_its_delivery_are_one_message() -> None:
    (message,) = match_messages([SEND, DELIVER])
    assert (message.sent, message.arrived, message.src, message.dst) == (1.0, 1.5, "a", "b")
    assert (message.boot, message.to_boot, message.id, message.size, message.fate) == (1, 2, 7, 100, "")
    assert (message.lamport, message.arrival_lamport, message.copy, message.sender_logged) == (5, 8, False, True)


def test_the_order_of_records_does_not_matter() -> None:
    assert match_messages([DELIVER, SEND]) == match_messages([SEND, DELIVER])


def test_a_second_delivery_is_a_copy() -> None:
    again: Record = (1.7, 9, "b", 2, "deliver", "raft.append", "a", 1, 7)
    first, second = match_messages([SEND, DELIVER, again])
    assert (first.copy, second.copy) == (False, True)
    assert traffic.traffic([first, second]).total == traffic.Count(1, 100, 1, 0, 1)


def test_the_same_id_of_another_boot_is_another_message() -> None:
    rebooted: Record = (2.0, 3, "a", 2, "send", "raft.append", "b", 7, 0, 50)
    messages = match_messages([SEND, DELIVER, rebooted])
    assert [(m.boot, m.arrived, m.fate) for m in messages] == [(1, 1.5, ""), (2, None, ARRIVAL_UNKNOWN)]


def test_a_message_that_a_rule_dropped_names_the_rule() -> None:
    drop: Record = (1.0, 5, "a", 1, "drop", "raft.append", "b", 7, "f1")
    (message,) = match_messages([SEND, drop])
    assert (message.fate, message.arrived, message.to_boot) == ("f1", 1.0, 0)


def test_a_message_to_a_host_that_was_down_has_the_reason() -> None:
    drop: Record = (1.4, 0, "b", 2, "drop", "raft.append", "a", 7, "host is down")
    (message,) = match_messages([SEND, drop])
    assert (message.src, message.fate, message.arrived) == ("a", "host is down", 1.4)


def test_a_drop_at_the_receiver_belongs_to_the_newest_boot_at_that_time() -> None:
    rebooted: Record = (2.0, 3, "a", 2, "send", "raft.append", "b", 7, 0, 50)
    drop: Record = (1.4, 0, "b", 2, "drop", "raft.append", "a", 7, "f1")
    first, second = match_messages([SEND, rebooted, drop])
    assert (first.fate, second.fate) == ("f1", ARRIVAL_UNKNOWN)


def test_a_delivery_without_its_send_record() -> None:
    (message,) = match_messages([DELIVER])
    assert (message.sender_logged, message.sent, message.arrived, message.src) == (False, 1.5, 1.5, "a")


def test_a_drop_without_its_send_record() -> None:
    drop: Record = (1.4, 0, "b", 2, "drop", "raft.append", "a", 7, "host is down")
    (message,) = match_messages([drop])
    assert (message.sender_logged, message.src, message.dst, message.fate) == (False, "a", "b", "host is down")


@given(st.lists(st.tuples(st.integers(0, 3), st.booleans(), st.floats(0, 10)), max_size=40))
def test_there_is_one_message_for_each_send_record(plan: list[tuple[int, bool, float]]) -> None:
    records: list[Record] = []
    for id, (dst, arrives, time) in enumerate(plan):
        records.append((time, id, "a", 1, "send", "k", f"h{dst}", id, 0, 1))
        if arrives:
            records.append((time + 1, id + 1, f"h{dst}", 1, "deliver", "k", "a", 1, id))
    messages = match_messages(records)
    assert sorted(m.id for m in messages) == list(range(len(plan)))
    assert sum(m.arrived is not None for m in messages) == sum(arrives for _, arrives, _ in plan)
    assert [m.sent for m in messages] == sorted(m.sent for m in messages)


def test_all_records_of_a_run_are_used() -> None:
    run = store_run()
    messages = match_messages(run.records)
    counts = {event: sum(r[4] == event for r in run.records) for event in ("send", "deliver", "drop")}
    assert sum(not m.copy for m in messages) == counts["send"]
    assert sum(m.fate == "" for m in messages) == counts["deliver"]
    assert sum(m.fate != "" and m.arrived is not None for m in messages) == counts["drop"]
    assert all(m.sender_logged for m in messages)


def test_the_counts_add_up() -> None:
    run = store_run()
    found = traffic.traffic(match_messages(run.records), run.operations)
    for counts in (found.kinds.values(), found.links.values(), found.families.values()):
        assert sum(c.sent for c in counts) == found.total.sent
        assert sum(c.bytes for c in counts) == found.total.bytes
    assert found.total.bytes == sum(r[9] for r in run.records if r[4] == "send")
    assert found.total.sent == found.total.delivered + found.total.dropped + _untracked(run.records)
    assert found.answered == sum(o.outcome == "ok" for o in run.operations) > 0
    assert found.per_operation(found.total.sent) == found.total.sent / found.answered
    assert found.why["f1"] > 0
    assert sum(found.why.values()) == found.total.dropped


def _untracked(records: tuple[Record, ...]) -> int:
    return sum(m.fate == ARRIVAL_UNKNOWN for m in match_messages(records))


def test_without_answered_operations_there_is_no_number_per_operation() -> None:
    refused = Operation("c", 0, "read", "k", None, 0.0, 1.0, "fail")
    assert traffic.traffic(match_messages([SEND]), [refused]).per_operation(5) is None


def test_the_family_of_a_kind() -> None:
    kinds = {traffic.family(m.kind) for m in match_messages(cluster_run().records)}
    assert {"raft", "store", "pod", "node", "lease"} <= kinds
