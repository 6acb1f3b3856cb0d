"""The search names one cause for one harm, with the fewest losses. A function stands for the pod."""

import asyncio
import itertools
from contextlib import nullcontext
from random import Random
from unittest.mock import AsyncMock

import pytest

from capstan.checkers.checker import Finding, nothing_to_check
from capstan.crash_states.judge import History
from capstan.crash_states.plan import Plan
from capstan.crash_states.recovery import Attempt, Harm
from capstan.crash_states.search import Limits, Search
from capstan.crash_states.trial import Trials, Unjudged
from capstan.history.crash_states import NO_WRITE, Sweep
from capstan.history.record import Operation
from tests.capstan.execution.scripted_records import Script


class Store:
    """It fails on an empty `db`. If `mark` is set and `log` is empty, its recovery rewrites `db` in place."""

    def __init__(self, folder):
        self.pod, self.folders = self, (folder / f"recovery-{number}" for number in itertools.count())

    def files(self, place):
        return {path.name: path.read_bytes() for path in (place.folder / "data").iterdir()}

    def repairs(self, files):
        return files.get("mark") and not files["log"]

    async def recover(self, place, history, within, *, is_judged, writes):
        files = self.files(place)
        if self.repairs(files):
            (place.folder / "data/db").write_bytes(b"repaired")
        harm = None if files["db"] else Harm("start", "db is empty", "db is empty")
        return Attempt(harm=harm, has_repaired=not place.is_untouched())

    async def record_recovery(self, place, history, within):
        script, files = Script(next(self.folders)), self.files(place)
        for name, data in files.items():
            script.create(name).write(name, 0, data)
        script.begin()
        if self.repairs(files):
            script.resize("db", 0).write("db", 0, b"repaired").sync("db")
        return script.record()

    async def add_output(self, attempt):
        pass


def swept(script, trials, operations=(), states=100, seed=0):
    sweep, record, rng = Sweep("default/db", "", order="posix"), script.record(), Random(seed)

    async def run():
        search = Search(sweep, trials, History(operations), Limits(states, 600, 1), script.folder / "scratch")
        await search.run(record, Plan(record, rng), rng)

    asyncio.run(run())
    return sweep


def findings_in(script):
    return swept(script, Store(script.folder)).findings


def test_the_first_of_two_cuts_is_shrunk_too(tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"old").create("other").create("log").create("mark").begin()
    script.write("other", 0, b"o").write("log", 0, b"l").resize("mark", 1)
    [finding] = findings_in(script)
    assert finding.cause.partition(", and again in the recovery ")[::2] == (
        "the power fails after the resize of /data/mark to 1 byte and loses the write of 1 byte at offset 0 of "
        "/data/log",
        "after the resize of /data/db to 0 bytes and no call is lost",
    )


def test_a_harm_that_needs_no_loss_is_one_cause_for_as_long_as_it_lasts(tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"old").create("index").begin()
    script.resize("db", 0).sync("db").write("index", 0, b"i").sync("index").write("db", 0, b"new").sync("db")
    whole = [each for each in findings_in(script) if not each.loses_calls]
    assert [(each.cause, each.states) for each in whole] == [
        ("the power fails after the resize of /data/db to 0 bytes and no call is lost", 3)
    ]


@pytest.mark.slow
@pytest.mark.parametrize("turns", range(6))
def test_a_cut_before_a_call_is_preferred_to_its_loss_whichever_has_its_turn_first(turns, tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"old").begin()
    for number in range(4):
        script.resize("db", 0).write("db", 0, b"n%02d" % number).sync("db")
    findings = swept(script, Store(tmp_path), seed=turns).findings
    assert [each.cause for each in findings] == [
        "the power fails after the resize of /data/db to 0 bytes and no call is lost"
    ]


class Strict(Store):
    """It fails if `db` has this text."""

    def __init__(self, folder, fatal):
        super().__init__(folder)
        self.fatal = fatal

    async def recover(self, place, history, within, *, is_judged, writes):
        return Attempt(harm=Harm("start", "bad", "bad") if self.files(place)["db"] == self.fatal else None)


@pytest.mark.parametrize(
    ("offset", "fatal", "end"),
    [
        (3, b"old\0\0\0", "all of it, which leaves zeros in the file"),
        (3, b"old", "all of it"),
        (0, b"old", "all of it"),
    ],
)
def test_a_cause_says_if_a_lost_write_leaves_zeros(offset, fatal, end, tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"old").begin().write("db", offset, b"new")
    [finding] = swept(script, Strict(tmp_path, fatal)).findings
    assert finding.cause.endswith(end)


class TwoChecks:
    """Stands for a pod that always starts, and for its judge. One check is always ok, and the other says `doubt`
    unless `db` is new."""

    def __init__(self, doubt):
        self.doubt, self.is_new = doubt, False

    def recovery(self, place, history, within):
        self.is_new = (place.folder / "data/db").read_bytes() == b"new"
        return nullcontext(AsyncMock(attempt=Attempt()))

    def findings(self, operations):
        return [Finding("set", "ok", "holds"), *([] if self.is_new else [self.doubt])]


def swept_with(doubt, folder, acknowledged_at=0.5, data=b"new"):
    script, both = Script(folder).create("db").write("db", 0, b"old").begin().write("db", 0, data), TwoChecks(doubt)
    add = Operation("client", 0, "add", "key", 1, 0.0, acknowledged_at, "ok")
    return swept(script, Trials(Sweep("default/db", ""), both, both), [add])


CRASHED, IDLE = Finding("own", "unknown", "KeyError"), nothing_to_check("lost-writes", "writes")


def test_a_check_that_gives_up_on_one_state_is_not_hidden_by_another(tmp_path):
    with pytest.raises(Unjudged, match="not decided on 1 of them; own: KeyError"):
        swept_with(CRASHED, tmp_path)


@pytest.mark.parametrize(("doubt", "acknowledged_at"), [(IDLE, 0.5), (CRASHED, 99.0)], ids=["idle", "early"])
def test_a_state_with_nothing_to_judge_does_not_count_as_recovered(doubt, acknowledged_at, tmp_path):
    sweep = swept_with(doubt, tmp_path, acknowledged_at)
    assert (sweep.states, sweep.left_out) == (1, 1)


def test_a_sweep_without_any_judged_state_is_unknown(tmp_path):
    with pytest.raises(Unjudged, match="nothing to check"):
        swept_with(IDLE, tmp_path, data=b"odd")


class BusyStore(Store):
    """Each of its recoveries makes many calls."""

    def repairs(self, files):
        return True

    async def record_recovery(self, place, history, within):
        script = Script(next(self.folders)).create("db").write("db", 0, b"old").begin()
        for number in range(30):
            script.write("db", 0, b"%03d" % number).sync("db")
        return script.record()


@pytest.mark.parametrize(("states", "in_recovery"), [(3, 0), (12, 3)])
def test_second_cuts_take_a_quarter_of_a_small_search(states, in_recovery, tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"old").begin()
    for number in range(12):
        script.write("db", 0, b"n%02d" % number).sync("db")
    sweep = swept(script, BusyStore(tmp_path), states=states)
    assert (sweep.states, sweep.in_recovery) == (states, in_recovery)


class Stuck(Store):
    """It takes no write while it has a file of this name."""

    def __init__(self, folder, name):
        super().__init__(folder)
        self.name = name

    async def recover(self, place, history, within, *, is_judged, writes):
        if writes and self.name in self.files(place):
            return Attempt(harm=Harm(NO_WRITE, "it is stuck"))
        return Attempt(has_written=writes)


def amid_updates(folder):
    script = Script(folder).create("db").create("new").begin()
    return script.write("new", 0, b"n").sync("new").rename("new", "db").sync("").create("new")


def test_a_file_that_blocks_writes_is_found_although_both_ends_of_the_record_have_it(tmp_path):
    assert {each.kind for each in swept(amid_updates(tmp_path), Stuck(tmp_path, "new")).findings} == {NO_WRITE}


def test_no_state_is_blamed_if_the_pod_takes_a_write_on_none(tmp_path):
    with pytest.raises(Unjudged, match="even on undamaged files, it is stuck"):
        swept(amid_updates(tmp_path), Stuck(tmp_path, "db"))


def test_every_state_gets_a_write(tmp_path):
    sweep = swept(amid_updates(tmp_path), Stuck(tmp_path, "absent"))
    assert sweep.written == sweep.states > 1


class Counting(Store):
    """Its `db` needs a byte for each acknowledged write."""

    async def recover(self, place, history, within, *, is_judged, writes):
        is_short = len(self.files(place)["db"]) < sum(o.outcome == "ok" for o in history)
        return Attempt(harm=Harm("set", "lost") if is_short else None)


def test_a_missing_sync_before_an_acknowledgement_is_found_among_many_other_calls(tmp_path, seed):
    script, adds = Script(tmp_path).create("db").begin(), []
    for number in range(1, 4):
        for name in "ghijklmn":
            script.create(f"{name}{number}").sync("").write(f"{name}{number}", 0, b"x").sync(f"{name}{number}")
        script.create("new").write("new", 0, b"x" * number).sync("new").rename("new", "db")
        adds.append(Operation("client", 0, "add", "key", number, 0.0, script.time + 0.5, "ok"))
    [finding] = swept(script, Counting(tmp_path), adds, states=1, seed=seed).findings
    assert "the rename of /data/new to /data/db" in finding.cause
