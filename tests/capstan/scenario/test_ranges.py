"""What a seed draws besides times: numbers from ranges, shares of a target, and one of several entries."""

from random import Random

import pytest

from capstan.campaign.reductions import reduced_scenarios
from capstan.nemesis.targets import select_amount
from capstan.scenario import files, writer
from capstan.scenario.ranges import with_draws
from capstan.scenario.targets import target
from capstan.scenario.timeline import first_target
from capstan.scenario.yaml_source import FileError


def read(entry):
    return files.parse(f"capstan: 1\ntimeline: [{entry}]\nchecks: [faults-hit]", "s.yaml")


def drawn(entry):
    scenario = read(entry)
    return [with_draws(scenario, seed).timeline[0] for seed in range(60)]


def test_numbers_are_drawn_from_the_whole_range():
    losses = sorted(step.args["probability"] for step in drawn("{loss: 10%..100%}"))
    assert 0.1 <= losses[0] < 0.2 < 0.9 < losses[-1] < 1
    assert {step.args["cpuPercent"] for step in drawn("{stress: worker-0, cpuPercent: 1..3}")} == {1, 2, 3}


def test_a_seed_keeps_one_of_the_entries():
    steps = drawn("{parallel: [{kill: store-0}, {pause: store-0}], pickOne: true}")
    assert {tuple(each.action for each in step.steps) for step in steps} == {("kill",), ("pause",)}


def test_the_picked_entry_has_the_target_that_takes_turns():
    pick = "{parallel: [{restart: workers}, {restart: masters}], pickOne: true}"
    steps = drawn(f"{{sequence: [{pick}], oneByOne: true}}")
    assert {first_target(step).text for step in steps} == {"workers", "masters"}


@pytest.mark.parametrize(("amount", "counts"), [("25%..50% rounded down", {1, 2}), ("0%..60% rounded up", {1, 2, 3})])
def test_a_share_is_a_whole_percentage_so_that_the_end_of_its_range_comes_too(amount, counts):
    wanted = target.parse(f"{amount} of workers")
    assert {len(select_amount(list("abcd"), wanted, Random(seed))) for seed in range(200)} == counts


def test_rounds_shrink_to_a_single_strike_that_can_be_read_again():
    rounds = "every: 1s, repeat: 3, repeatFor: 3s, when: store is writable, eachTime: true, sameTargets: true"
    smaller = reduced_scenarios(read(f"{{restart: one of workers, {rounds}}}"))
    [once] = [each for each in smaller if each.timeline and not each.timeline[0].every]
    [step] = files.parse(writer.dump(once), "again.yaml").timeline
    assert (step.action, step.every, step.repeat) == ("restart", 0, 0)


@pytest.mark.parametrize(
    ("entry", "said"),
    [
        ("{loss: 30%..10%}", "ends before it starts"),
        ("{stress: worker-0, cpu: 1..65}", "65 is over the limit"),
        ("{kill: 25%..50% of workers}", "no range of shares"),
        ("{sequence: [{kill: store-0}], pickOne: true}", "no entries to pick from"),
        ("{sequence: [{parallel: [{kill: workers}, {wait: 1s}], pickOne: true}], oneByOne: true}", "has no target"),
        ("{restart: store-0, every: 1s, repeatFor: 5s}", "repeatFor without `repeat`"),
        ("{restart: store-0, every: 1s, eachTime: true}", "eachTime needs"),
    ],
)
def test_what_cannot_be_drawn_or_repeated_is_refused(entry, said):
    with pytest.raises(FileError, match=said):
        read(entry)
