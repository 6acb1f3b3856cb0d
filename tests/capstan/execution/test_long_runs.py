"""A run whose journal and events are on disk gives what the same run gives in memory. The limits are made small."""

import errno
import gc
import os
import re
from contextlib import contextmanager
from dataclasses import replace
from functools import cache

import pytest

from capstan.checkers.registry import evaluate
from capstan.execution.recording import run_directory
from capstan.execution.recording.run_log import RunLog
from capstan.execution.runner import simulate
from capstan.history import record
from capstan.history.record import _ENDED, Operation
from capstan.history.run import EVENT_SPOOLING, TimelineEvent
from capstan.report import messages
from capstan.report.diagrams import column_codec, page_data
from capstan.report.diagrams.counterexample import Limits
from capstan.report.page import render_report, report_in_pieces
from capstan.scenario import files
from capstan.ui.view.replay import history_of
from cluster.base.errors import UsageError
from cluster.base.files.spool import IndexedTuple, Spool
from cluster.journal.records import JOURNAL_SPOOLING
from cluster.sim import world
from tests.allocations import peak_of

pytestmark = pytest.mark.slow

SCENARIO = """
capstan: 1
name: long
cluster: {masters: 3, workers: 1, profile: kubernetes, objects: [deployment-spread.yaml]}
workload: {type: register, clients: 2, rate: 2}
timeline:
- {pause: store-2, at: 2s, for: 3s}
- {kill: leader:store, at: 7s, for: 2s}
- {duplicate: {probability: 0.2}, at: 11s, for: 1s}
- {partition: {shape: halves, of: masters}, at: 13s, for: 1s}
duration: 16s
checks: [linearizable, one-leader-per-term, commit-never-back, leader-completeness, one-holder-per-lease, bound-once,
  observer-never-goes-back, faults-hit]
"""


@contextmanager
def small_limits():
    with pytest.MonkeyPatch.context() as patch:
        for spooling, in_memory, block in ((JOURNAL_SPOOLING, 1000, 700), (EVENT_SPOOLING, 10, 8), (_ENDED, 10, 8)):
            patch.setattr(spooling, "in_memory", in_memory)
            patch.setattr(spooling, "block", block)
        patch.setattr(world, "_LONG_RUN", 8.0)
        yield


@cache
def played(*, small):
    scenario = files.parse(SCENARIO, "long.yaml")
    run = simulate(scenario, 0)
    return run, evaluate(run, scenario.checks)


@pytest.fixture
def both():
    """Yields the run with its verdict in memory, and on disk."""
    in_memory = played(small=False)
    with small_limits():
        yield in_memory, played(small=True)


def data_of(page):
    return column_codec.unpack(re.search(r'id="data">([^<]*)<', page)[1])


def test_the_run_and_its_verdict_are_the_same(both):
    (short, expected), (long, verdict) = both
    assert (type(short.records), type(short.events)) == (IndexedTuple, IndexedTuple)
    assert (type(long.records), type(long.events)) == (Spool, Spool)
    assert long == short
    assert verdict == expected
    assert verdict.outcome == "holds"


def test_the_folder_is_the_same_and_is_read_from_disk(both, tmp_path):
    for name, (run, verdict) in zip(("short", "long"), both, strict=True):
        run_directory.write(run, verdict, tmp_path / name)
    for path in (tmp_path / "short").glob("*.*"):
        assert path.read_bytes() == (tmp_path / "long" / path.name).read_bytes()
    loaded, _ = run_directory.load(tmp_path / "long")
    assert type(loaded.records) is Spool
    assert not run_directory.missing_parts(tmp_path / "long", loaded)
    assert history_of(loaded).current == history_of(both[0][0]).current


def test_messages_are_matched_in_parts_as_in_the_whole(both):
    records = both[1][0].records
    whole = messages.match_messages(records)
    assert any(m.copy for m in whole)
    assert any(m.fate for m in whole)
    assert any(m.sent + 2 < (m.arrived or 0) for m in whole)
    fresh = records.snapshot()
    parts = [message for part in messages.match_in_parts(fresh, 97) for message in part]
    assert not fresh._loaded
    assert sorted(parts, key=repr) == sorted(whole, key=repr)


def test_a_page_with_too_many_messages_counts_all_and_draws_those_around_a_time(both):
    (short, verdict), (long, _) = both
    whole, page = render_report(short, verdict), render_report(long, verdict, Limits(messages=800), around=12.0)
    (tables,) = re.findall(r'<section id="messages">.*?</section>', whole, re.DOTALL)
    assert tables in page
    assert "--around" in page
    assert "--around" not in whole
    ((since, until),) = (map(float, pair) for pair in re.findall(r"from (\S+) to (\S+) s\. Changes", page))
    header, drawn = data_of(page)
    sent, everything = drawn["messages"]["sent"], data_of(whole)[1]["messages"]["sent"]
    assert since < 12 < until
    assert [time for gap in header["omitted"] for time in gap] == pytest.approx(
        [0, since, until, long.meta.seconds], abs=0.051
    )
    assert "omitted" not in data_of(whole)[0]
    assert 400 < len(sent) < 900
    assert sent == sorted(sent)
    assert {time for time in everything if sent[0] <= time <= sent[-1]} == set(sent)
    assert [host["roles"] for host in header["hosts"]] == [host["roles"] for host in data_of(whole)[0]["hosts"]]


def test_the_messages_of_a_violation_come_before_those_of_faults(both):
    run, verdict = both[1]
    failed = TimelineEvent(16.0, "a host ended by itself", outcome="violated")
    for moments, time in (((), run.strikes[0].since), ((failed,), 16.0)):
        sent = data_of(render_report(replace(run, moments=moments), verdict, Limits(messages=1)))[1]["messages"]["sent"]
        assert sent[0] <= time * 1e6 <= sent[-1] + 1e5


def test_the_page_is_written_in_pieces(both, monkeypatch, tmp_path):
    run, verdict = both[1]
    whole = render_report(run, verdict)
    monkeypatch.setattr(column_codec, "_PIECE", 300)
    run_directory.write_reports(run, verdict, tmp_path)
    assert (tmp_path / "report.html").read_text("utf-8") == whole
    pieces = list(report_in_pieces(run, verdict))
    first = next(number for number, piece in enumerate(pieces) if piece.endswith('id="data">')) + 1
    assert [len(piece) for piece in pieces[first : first + 10]] == [400] * 10


def test_long_columns_hold_the_same_numbers(monkeypatch):
    rows = [(n, -n, 1 << 3 * n) for n in range(15)]
    expected = column_codec.pack({}, {"table": page_data._columns(("+a", "b", "c"), rows)})
    monkeypatch.setattr(page_data, "_ROWS", 4)
    assert column_codec.pack({}, {"table": page_data._columns(("+a", "b", "c"), rows)}) == expected


def test_a_long_column_has_the_narrowest_type_for_its_numbers(monkeypatch):
    monkeypatch.setattr(page_data, "_ROWS", 2)
    last = (127, -128, 128, -129, 1 << 15, -(1 << 31), 1 << 31)
    columns = page_data._columns("abcdefg", [(0,) * 7, (0,) * 7, last]).values()
    assert [column.itemsize for column in columns] == [1, 1, 2, 2, 4, 4, 8]
    assert tuple(column[-1] for column in columns) == last


def test_the_operations_of_a_page_are_sorted_without_a_row_for_each(monkeypatch):
    monkeypatch.setattr(page_data, "_ROWS", 50)
    operations = [Operation("c", 0, "read", "k", None, 9.0 - n // 2 / 1000, 9.5, "ok") for n in range(3000)]
    table, peak = peak_of(page_data.operations_table, operations, {})
    assert list(table["+number"][:4]) == [2998, 2999, 2996, 2997]
    assert peak < 150 * len(operations)


def test_a_long_run_keeps_few_events_and_loads_its_operations_when_the_world_is_gone():
    def worlds():
        return sum(type(each) is world.SimWorld for each in gc.get_objects())

    alive, sharing_values = [], record._sharing_values
    gc.collect()
    before = worlds()
    with small_limits(), pytest.MonkeyPatch.context() as patch:
        patch.setattr(EVENT_SPOOLING, "in_memory", 1 << 20)
        patch.setattr(record, "_sharing_values", lambda done: alive.append(worlds()) or sharing_values(done))
        run = simulate(files.parse(SCENARIO, "long.yaml"), 0)
    assert len(run.events.recent) < 16 < len(run.events)
    assert alive == [before]


def test_operations_from_the_file_share_their_keys_and_times(both):
    operations = both[1][0].operations
    assert len({id(o.key) for o in operations}) == len({o.key for o in operations})
    times = [time for o in operations if o.turns for time in (o.start, o.turns.due, o.turns.interval)]
    assert len(set(map(id, times))) == len(set(times)) < len(times) / 2


def test_a_history_for_later_is_that_of_the_time_when_it_was_asked_for():
    recorder = record.Recorder()
    first, second = (recorder.invoke(client, "read", "k", None, 1.0) for client in "ab")
    recorder.ok(second, 2.0)
    load = recorder.history_for_later()
    recorder.ok(first, 3.0)
    assert [(o.client, o.outcome) for o in load()] == [("a", "unknown"), ("b", "ok")]


def test_counted_operations_take_no_object_each():
    log = RunLog(lambda: 0.0)
    log.start_phase("timeline")
    for outcome in ("ok", "fail") * 5:
        log.count_operation("register", outcome)
    assert (len(log.answered), len(set(map(id, log.answered)))) == (10, 2)


def test_a_full_disk_ends_the_run_with_a_remedy(monkeypatch):
    def full(*_):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "pwrite", full)
    with small_limits(), pytest.raises(UsageError, match="No space left") as raised:
        simulate(files.parse(SCENARIO, "long.yaml"), 0)
    assert "TMPDIR" in raised.value.remedy


@pytest.mark.parametrize("error", [OSError(errno.ENOSPC, "No space left on device"), KeyboardInterrupt()])
def test_a_folder_that_cannot_be_written_keeps_no_half_file(both, tmp_path, error):
    class Failing(tuple):
        def __iter__(self):
            yield self[0]
            raise error

    run, verdict = both[0]
    with pytest.raises((UsageError, KeyboardInterrupt)) as raised:
        run_directory.write(replace(run, records=Failing(run.records)), verdict, tmp_path)
    assert raised.value is error or raised.value.place == str(tmp_path / "journal.msgpack")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["history.msgpack", "run.json", "scenario.yaml"]
