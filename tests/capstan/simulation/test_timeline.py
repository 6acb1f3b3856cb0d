"""The seed and the log of inputs repeat a simulated cluster, however its time was cut into turns."""

import asyncio
from random import Random

import pytest

from capstan.connection.cluster_folder import SPEC
from capstan.simulation import input_log
from capstan.simulation.commands import Cut, cut_before
from capstan.simulation.files import INPUTS, Settings
from capstan.simulation.server.simulation import Simulation
from capstan.simulation.server.timeline import Timeline
from cluster.config.spec import ClusterSpec
from cluster.proc.layout import Layout
from cluster.topology import placements

END = 2.0
LATER = {
    0.5: {"op": "join", "req": 1, "name": "cli", "machine": "client"},
    0.7: {"op": "crash", "req": 2, "name": "store-1"},
    0.9: {"op": "spec", "data": b"another spec"},
    1.0: {"op": "send", "host": "cli", "dst": "apiserver-0", "kind": "node.list", "body": {}}
    | {"corr": 0, "timeout": 1.0, "dials": True},
    1.5: {"op": "restart", "req": 3, "name": "store-1"},
}


@pytest.fixture
def timeline_in(tmp_path):
    made = []

    def make(name, seed=1):
        layout = Layout.of(tmp_path / name)
        layout.make_folders()
        layout.reasons.mkdir()
        made.append(Timeline(layout, Settings(seed, 1.0, "")))
        return made[-1]

    yield make
    for timeline in made:
        timeline.recorder.close_files()
        timeline.simulation.world.close()


def play(timeline, stride, inputs=LATER):
    for host in placements(ClusterSpec(workers=1, runtime="simulated")):
        start = {"name": host.name, "machine": host.machine, "target": host.spec.target, "config": host.spec.config}
        timeline.submit(1, {"op": "start", "req": 0, **start})
    for time in (*inputs, END):
        while timeline.simulation.now < time:
            timeline.advance(min(time, timeline.simulation.now + stride()))
            timeline.recorder.digest()
        if time in inputs:
            timeline.submit(2, inputs[time])
    timeline.flush()
    return timeline.recorder.digest()


@pytest.mark.slow
def test_neither_the_turns_nor_a_repetition_change_the_digest(timeline_in, tmp_path):
    rng = Random(0)
    whole, cut, repeated = timeline_in("whole"), timeline_in("cut"), timeline_in("repeated")
    digest = play(whole, lambda: END)
    assert play(cut, lambda: rng.choice((1e-4, 0.003, 0.05))) == digest
    answers = [message["deliver"] for _, message in whole.simulation.outputs if "deliver" in message]
    assert [len(answer[-1]["ok"]["items"]) for answer in answers] == [1]

    list(repeated.repeat(tmp_path / "cut" / INPUTS, Cut(cut.position, END)))
    repeated.flush()
    assert (repeated.recorder.digest(), repeated.differs_since) == (digest, None)
    assert (tmp_path / "repeated" / SPEC).read_bytes() == b"another spec"
    for file in (INPUTS, "journal/store-1.2", "reasons/store-0", "log/store-0.log"):
        assert (tmp_path / "repeated" / file).read_bytes() == (tmp_path / "whole" / file).read_bytes(), file


@pytest.mark.slow
def test_a_repetition_ends_before_the_inputs_of_its_last_instant_and_notices_another_run(timeline_in, tmp_path):
    play(timeline_in("first"), lambda: END)
    earlier, other = timeline_in("earlier"), timeline_in("other", seed=2)
    end = cut_before(input_log.read(tmp_path / "first" / INPUTS), 0.7)
    list(earlier.repeat(tmp_path / "first" / INPUTS, end))
    earlier.flush()
    assert (earlier.simulation.now, earlier.simulation.world.running("store-1")) == (0.7, True)
    assert max(each.time for each in input_log.read(tmp_path / "earlier" / INPUTS)) == 0.5
    list(other.repeat(tmp_path / "first" / INPUTS, end))
    assert other.differs_since in (0.0, 0.5)


def test_a_malformed_input_is_refused_and_stops_nothing(timeline_in):
    timeline = timeline_in("any")
    for message in (
        {"op": "send"},
        {"op": "crash", "req": 1, "name": "never"},
        {"op": "fault", "req": 2, "rules": [7]},
    ):
        timeline.submit(1, message)
    assert [("error" in answer, answer["req"]) for _, answer in timeline.simulation.outputs] == [(True, 1), (True, 2)]
    assert not timeline.simulation.failure


def test_an_input_may_come_from_a_task_of_another_loop_as_a_request_of_kubectl_does():
    async def submit():
        own, simulation = asyncio.current_task(), Simulation(0)
        simulation.apply(1, {"op": "join", "req": 1, "name": "cli", "machine": "client"})
        simulation.world.close()
        assert asyncio.current_task() is own
        return simulation.failure, simulation.outputs

    assert asyncio.run(submit()) == ("", [(1, {"req": 1, "ok": {"boot": 1}})])
