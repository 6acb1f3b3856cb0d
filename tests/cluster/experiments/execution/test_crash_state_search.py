"""The search names one cause for one harm, with the fewest losses. A function stands for the pod."""

import asyncio
import itertools
from random import Random

from cluster._experiments.execution.crash_states.judge import History
from cluster._experiments.execution.crash_states.plan import Plan
from cluster._experiments.execution.crash_states.recovery import Attempt, Harm
from cluster._experiments.execution.crash_states.search import Limits, Search
from cluster._experiments.history.crash_states import Sweep
from tests.cluster.experiments.execution.scripted_records import Script


class Store:
    """It fails on an empty `db`. If `mark` is set and `log` is empty, its recovery rewrites `db` in place."""

    def __init__(self, folder):
        self.pod, self.folders = self, (folder / f"recovery-{number}" for number in itertools.count())

    def files(self, place):
        return {path.name: path.read_bytes() for path in (place.folder / "data").iterdir()}

    def repairs(self, files):
        return files.get("mark") and not files["log"]

    async def recover(self, place, history, within, *, is_judged):
        files = self.files(place)
        if self.repairs(files):
            (place.folder / "data/db").write_bytes(b"repaired")
        return Attempt(harm=None if files["db"] else Harm("start", "db is empty", "db is empty"))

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


def findings_in(script):
    sweep, record, rng = Sweep("default/db", "", order="posix"), script.record(), Random(0)

    async def run():
        search = Search(sweep, Store(script.folder), History([]), Limits(100, 600, 1), script.folder / "scratch")
        await search.run(record, Plan(record, rng), rng)

    asyncio.run(run())
    return sweep.findings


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
