"""A violation that shows the signs of a tester's usual mistake gets a hint, and no other does."""

from dataclasses import replace

import pytest

from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.history.record import FINAL_MODE
from capstan.report.explanation.mistakes import usual_mistakes
from cluster.faults.power import VolumeLoss
from tests.capstan.checkers.runs import op, run, strike


def add(element, time, **more):
    return op("add", element, time, time + 0.1, workload="set", **more)


def read(time, *elements, mode=FINAL_MODE):
    return op("read", None, time, time + 0.1, result=elements, mode=mode, workload="set")


def cut(**loss):
    return strike("poweroff", 5, 6, "worker-0", losses=(VolumeLoss("default/db-0", "/date", **loss),))


@pytest.mark.parametrize(
    ("operations", "fault", "hint"),
    [
        ([add(1, 1), add(2, 7), read(9, 2)], cut(), "no power cut took anything from /date of default/db-0"),
        ([add(1, 1), add(2, 7), read(9, 2)], cut(bytes=8), ""),
        ([add(1, 1), add(2, 7), read(9, 1)], cut(), ""),
        ([add(1, 1), add(2, 2, outcome="fail", error="timed out"), read(9, 1, 2)], cut(), 'after "timed out"'),
        ([add(1, 1), add(2, 2, outcome="fail", error="read-only replica"), read(9, 1, 2)], cut(), ""),
        ([add(1, 1), read(2, 1, 1, mode=""), read(9, 1, 1)], cut(), "read twice, before any fault. The client"),
        ([add(1, 1), read(9, 1, 1)], cut(), "read twice. The client"),
    ],
)
def test_a_hint_needs_its_sign(operations, fault, hint):
    assert [hint in sentence for sentence in hints(operations, fault, "set")] == ([True] if hint else [])


def test_a_failed_request_is_no_write_that_took_effect():
    refused = [add(number, 5 + number / 10, outcome="fail", error="timed out") for number in range(2, 9)]
    assert hints([add(1, 1), *refused, add(9, 8), read(9, 1, 9)], cut(), "availability", atLeast=0.99) == []


def test_duplicates_that_are_allowed_do_not_explain_a_loss():
    assert hints([add(1, 1), add(2, 2), read(9, 1, 1)], cut(bytes=8), "set", duplicates=True) == []


def hints(operations, fault, check, **options):
    found = run(operations=operations, strikes=[fault])
    found = replace(found, meta=replace(found.meta, own_clients={"set": "set"}))
    verdict = evaluate(found, [ManualCheckRequest(check, options)])
    assert verdict.outcome == "violated"
    return [sentence for part in usual_mistakes(found, verdict) for sentence in part.sentences]
