"""Which trials `check-operator` derives from a run, and what it says of those that showed nothing."""

from types import SimpleNamespace

import pytest

from capstan.testing.stale_cache import check
from capstan.testing.stale_cache.cases import derive, next_run
from capstan.testing.stale_cache.compare import Reference, Trace, Write, difference, fields_of, full_name
from capstan.testing.stale_cache.pod import take_workload
from capstan.testing.stale_cache.steps import Step
from capstan.testing.stale_cache.trial import Options, Violated
from cluster.base.errors import UsageError


def run_of(*steps):
    """Each step has words such as `operator:a=1`, the first being the user's. An empty value deletes."""
    run, there, revision = Trace(), {}, 0
    for step, words in enumerate(steps, 1):
        for word in words.split():
            who, name, value = word.replace("=", ":").split(":")
            old, revision = there.pop(name, None), revision + 1
            meta = {"name": name, "uid": old["metadata"]["uid"] if old else f"u{revision}"}
            meta["resourceVersion"] = str(revision)
            obj = {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "data": {"v": value}}
            verb, type = ("changed", "MODIFIED") if old else ("created", "ADDED")
            if value:
                there[name] = obj
            else:
                verb, type = "deleted", "DELETED"
            change = run.note(revision, step, "secrets", type, obj)
            if who == "operator":
                fields = difference(fields_of(old) if old else {}, fields_of(obj))
                run.writes.append(Write(revision, step, verb, obj, *fields, seen=revision - 1))
                run.replaced.add((meta["uid"], change.base))
            elif who == "user":
                run.acted.append(obj)
        run.states.append(list(there.values()))
        run.present[step] = {full_name(obj): obj["metadata"]["uid"] for obj in there.values()}
    return run


def steps_of(run):
    return [Step("", obj, delete=not obj["data"]["v"]) for obj in run.acted]


def cases(family, run):
    return derive(family, Reference(run, run), steps_of(run))[0]


@pytest.mark.parametrize(
    ("family", "steps", "names"),
    [
        ("stale", ["user:x=1 operator:a=1"], []),
        (
            "stale",
            ["user:x=1 operator:a=1", "user:x= operator:a=", "user:x=1 operator:a=1", "user:y=1", "user:x= other:a="],
            ["2:deleted:Secret/a@3"],
        ),
        (
            "stale",
            ["user:x=1 operator:a=1", "user:x=2 operator:a=2", "user:x=3 operator:a=3", "user:y=1"],
            ["2:changed:Secret/a@3", "3:changed:Secret/a@4"],
        ),
        (
            "stale",
            ["user:x=1 other:a=1 other:b=1", "user:x=2 other:b=ending other:b= operator:a=", "user:x=1 other:a=1"],
            ["2:deleted:Secret/a@3", "2:Secret/b:data.v=ending@3"],
        ),
        (
            "interrupted",
            ["user:x=1 operator:a=1 operator:a=2 operator:a=3"],
            ["1:created:Secret/a", "1:changed:Secret/a", "1:changed:Secret/a:2"],
        ),
        ("unobserved", ["user:x=1", "user:y=1", "user:x=", "user:x=2"], ["1", "3"]),
        ("unobserved", ["user:x=1 operator:a=1", "user:a=", "user:x=2"], []),
        ("unobserved", ["user:x=1 other:b=1 other:b=2 operator:a=1"], ["1:Secret/b:data.v=1"]),
        ("unobserved", ["user:x=1 other:b=1 operator:b=2"], []),
        ("unobserved", ["user:x=1 operator:a=1 other:b=1 other:b=2"], []),
    ],
)
def test_the_trials_of_a_run(family, steps, names):
    found = list(map(str, cases(family, run_of(*steps))))
    assert found == [f"{family}:{name}" for name in names]
    check.validate_faults(found)


def test_a_deletion_that_waits_for_a_finalizer_is_not_hidden():
    run = run_of("user:x=1", "user:x=", "user:x=1")
    run.acted[1]["metadata"]["finalizers"] = ["example.com/a"]
    assert list(map(str, cases("unobserved", run))) == ["unobserved:1"]


def test_a_trial_has_the_same_name_whatever_the_order_of_writes():
    one, other = run_of("user:x=1 operator:a=1 operator:b=1"), run_of("user:x=1 operator:b=0 operator:a=1 operator:b=1")
    assert derive("interrupted", Reference(one, other), steps_of(one)) == (cases("interrupted", one), 1)


RUN = run_of("user:x=1 operator:a=1 operator:b=1", "user:x=2 operator:a= operator:a=1")


def test_trials_of_different_steps_share_a_run():
    assert [case.last for case in next_run(cases("interrupted", RUN))] == [1, 2]


def test_an_object_that_was_not_replaced_is_noticed_although_its_fields_are_right():
    reference = Reference(RUN, RUN)
    assert reference.spared(RUN.present, 2) == []
    assert reference.spared({1: RUN.present[1], 2: RUN.present[1]}, 2)[0].startswith("Secret a was never deleted")


def test_a_moment_at_the_result_of_an_earlier_step_is_a_reverted_write():
    steps = ["user:x=2 operator:a=2", "user:x=1 operator:a=1", "user:x=2 operator:a=2"]
    reference = Reference(run_of(*steps), run_of(*steps))
    assert reference.violation(run_of(*steps).writes, 3) == []
    steps[2] += " operator:a=1 operator:a=2"
    assert reference.violation(run_of(*steps).writes, 3)[0].endswith('Secret a from "2" back to "1"')


def test_a_wrong_deletion_is_named_and_not_its_repair():
    usual, harmed = run_of("user:x=1 operator:a=1"), run_of("user:x=1 operator:a=1 operator:a= operator:a=1")
    assert "it deleted Secret a 1 time" in Reference(usual, usual).violation(harmed.writes, 1)[0]


def finding(effective=lambda batch: batch, violates=lambda batch: False, **options):
    def aim(batch, reference):
        faults = SimpleNamespace(begun={case: [] for case in batch}, effective=set(effective(batch)), lasting=set())
        return faults, Violated("wrong") if violates(batch) else None

    runs = SimpleNamespace(aim=aim, options=Options(**options))
    return check._try_cases("interrupted", cases("interrupted", RUN), 0, runs, None)


def test_only_trials_that_all_took_effect_are_green():
    assert (finding().outcome, finding().looked_at) == ("ok", 4)
    missed = finding(lambda batch: [case for case in batch if case.moment.verb != "deleted"])
    assert (missed.outcome, missed.because) == ("unknown", ["interrupted:2:deleted:Secret/a"])
    limited = finding(max_trials=3)
    assert (limited.outcome, limited.because) == ("unknown", ["interrupted:2:created:Secret/a"])


def test_a_trial_is_named_only_if_it_shows_the_violation_alone():
    assert finding(violates=bool).evidence == {"fault": "interrupted:2:deleted:Secret/a"}
    assert finding(violates=lambda batch: len(batch) > 1).evidence == {"fault": "interrupted"}


def test_a_workload_is_scaled_to_zero_or_refused():
    both = [{"kind": "Deployment", "metadata": {"name": "a", "namespace": n}, "spec": {"replicas": 2}} for n in "xy"]
    assert [obj["spec"]["replicas"] for obj in take_workload("y/a", both)[1]] == [2, 0]
    for name in ("a", "b"):
        with pytest.raises(UsageError, match="one of x/a, y/a"):
            take_workload(name, both)
