"""A simulated cluster that plays a scenario does what a run of it does, until its user leaves the path."""

from dataclasses import asdict
from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.scenario import files
from capstan.simulation.choosing import read_choice
from capstan.simulation.playing import Lesson
from capstan.simulation.scenario import played_text
from capstan.simulation.server.prospect import prospect
from capstan.simulation.server.simulation import SERVER, Simulation
from cluster.base.errors import UsageError
from cluster.bus.wire import pack, unpack
from cluster.journal.records import DELIVER, SEND

RAFT = Path(__file__).parents[2] / "algorithms" / "raft"
TEXT = """
capstan: 1
seed: 3
cluster: {only: hosts, add: {server: {run: hosts.py:run, count: 3}}}
workload: {type: register, client: {hosts: server}}
choices:
- {kill: server-1, at: sync 2 of server-1, for: 50ms}
- {isolate: server-0, at: 1500ms, for: 300ms}
timeline:
- {say: first, at: 1s}
- {say: second, at: 1900ms}
duration: 2s
settle: 500ms
checks: [linearizable, {invariant: {run: rules.py:election_safety}}]
"""


@pytest.fixture
def playing():
    simulations = []

    def begin(text=TEXT, folder=RAFT, sentences=()):
        simulations.append(simulation := Simulation(3, plays=True))
        simulation.apply(1, request(text, folder, sentences))
        simulation.outputs.clear()
        return simulation

    yield begin
    for simulation in simulations:
        simulation.world.close()


def request(text=TEXT, folder=RAFT, sentences=()):
    return {"op": "play", **asdict(Lesson("A title", text, "lesson.yaml", str(folder), sentences, [1.0, 1.9]))}


def run_until(simulation, time):
    """Returns the times at which it has asked to stop."""
    stops = []
    while simulation.now < time:
        simulation.advance(time)
        stops += [simulation.now for number, each in simulation.outputs if (number, each["op"]) == (SERVER, "said")]
        simulation.outputs.clear()
    return stops


def choose(simulation, text):
    choice = simulation.possible(read_choice(text))
    simulation.apply(SERVER, unpack(pack({"op": "choose", "choice": choice, "command": text})))


def messages(records, until):
    return [(each[0], each[2], *each[4:7]) for each in records if each[4] in (SEND, DELIVER) and each[0] <= until]


def test_it_sends_the_messages_of_the_run_and_stops_at_each_sentence(playing):
    simulation, run = playing(sentences=[[1.2, {"text": "a step"}]]), simulate(files.parse(TEXT, "", RAFT, CHECKS), 3)
    assert run_until(simulation, run.meta.seconds) == pytest.approx([1.0, 1.2, 1.9], abs=0.3)
    assert [each["text"] for each in prospect(simulation, {})["play"]["said"]] == ["first", "a step", "second"]
    assert messages(simulation.records, run.meta.seconds - 0.001) == messages(run.records, run.meta.seconds - 0.001)


def test_a_choice_leaves_the_path_and_the_saved_scenario_follows_it(playing):
    simulation = playing()
    run_until(simulation, 1.3)
    choose(simulation, "kill: server-2")
    assert run_until(simulation, 4.0) == []
    found = prospect(simulation, {"made": True})
    made = [choice for choice, _, _ in found["made"]]
    assert [(each.action, each.hosts) for each in made] == [("kill", ("server-1",)), ("kill", ("server-2",))]
    assert found["hosts"]["server-2"]["state"] == "down"
    text = played_text("mine", request(), found["play"], made, [], 4.0, RAFT.parent)
    run = simulate(files.parse(text, "mine.yaml", RAFT.parent, CHECKS), 3)
    assert messages(run.records, 3.99) == messages(simulation.records, 3.99)


def test_a_broken_invariant_stops_the_time_and_refuses_further_choices(playing, tmp_path):
    (tmp_path / "hosts.py").write_text((RAFT / "hosts.py").read_text())
    (tmp_path / "rules.py").write_text(
        "def election_safety(states):\n    return not any(s['term'] for s in states.values())"
    )
    simulation = playing(folder=tmp_path)
    assert len(run_until(simulation, 3.0)) == 1
    assert prospect(simulation, {})["play"]["problem"] == "the invariant election_safety was broken"
    with pytest.raises(UsageError, match="a broken invariant has halted the hosts"):
        choose(simulation, "kill: server-2")
