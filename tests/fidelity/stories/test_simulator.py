"""The simulator reacts as Kubernetes did in the kept runs."""

import pytest

from tests.fidelity.cells import RELEASE
from tests.fidelity.stories import section
from tests.fidelity.stories.changes import CONTAINER, recording_of
from tests.fidelity.stories.drawn import draw
from tests.fidelity.stories.on_capstan import in_the_simulator
from tests.fidelity.stories.written import OF_THE_DATA_PLANE, WRITTEN

pytestmark = pytest.mark.timeout(1200)


def results_of(stories, seed=None):
    kept = section.load(section.file_of(RELEASE, seed))
    measured = [story for story in stories if story.name in kept]
    assert len(measured) == len(kept)
    measured = [story for story in measured if story.name not in OF_THE_DATA_PLANE]  # they have a test of their own
    return [section.judged(each.name, recording_of(in_the_simulator(each)), kept[each.name]) for each in measured]


@pytest.mark.slow
def test_the_written_faults_meet_the_bars():
    assert section.report("sim", results_of(WRITTEN))


@pytest.mark.slow
@pytest.mark.parametrize("name", OF_THE_DATA_PLANE)
def test_struck_nodes_run_the_same_containers_as_real_ones_during_an_outage(name):
    story = next(each for each in WRITTEN if each.name == name)
    kept = section.load(section.file_of(RELEASE))[name]
    result = section.judged(name, recording_of(in_the_simulator(story)), kept)
    of_containers = [each for each in result.observations if each.change.kind == CONTAINER]
    assert [str(each) for each in of_containers if each.difference] == []
    assert (result.stray_containers, result.grave) == ([], [])
    (healing,) = {round(step.time, -1) for step in kept[0].steps if step.lasted > 60}
    starts = [each.ours for each in of_containers if each.ours.aspect == "starts"]
    assert {change.name for change in starts if change.time < healing} == {"web@worker-0#1", "agent@worker-0#1"}


@pytest.mark.slow
def test_a_write_fails_as_on_kubernetes_while_its_member_only_hears_the_leader():
    story = draw(7, 6)[5]
    kept = section.load(section.file_of(RELEASE, 7))[story.name]
    result = section.judged(story.name, recording_of(in_the_simulator(story)), kept)
    assert [each.difference for each in result.observations if each.change.value in ("500", "504")] == [""]


@pytest.mark.soak
@pytest.mark.parametrize("kept", [1, 2, 8])
def test_the_drawn_faults_meet_the_bars(kept):
    assert section.report("sim", results_of(draw(kept, 20), kept))


@pytest.mark.soak
def test_the_faults_of_seed_11_agree_where_two_real_runs_do():
    kept = section.load(section.file_of(RELEASE, 11))
    runs = ((each.name, recording_of(in_the_simulator(each)), kept[each.name]) for each in draw(11, 12))
    agreeing, total, _ = section.totals([section.judged_on_common_ground(*run) for run in runs])
    assert agreeing >= section.COMMON_BAR * total


@pytest.mark.slow
def test_slow_disks_fail_writes_serve_reads_and_fail_the_liveness_probes():
    story = next(each for each in WRITTEN if each.name == "slow_disks")
    kept = section.load(section.file_of(RELEASE))[story.name]

    def outcomes(recording):
        calls = {each.name: each.value.split()[0] for each in recording.changes if each.kind == "call"}
        exits = {each.name: each.value for each in recording.changes if each.aspect == "last exit"}
        return calls | exits

    assert outcomes(recording_of(in_the_simulator(story))) == outcomes(kept[0])
