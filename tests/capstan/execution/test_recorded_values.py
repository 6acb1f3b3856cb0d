"""A run records who reached whom and what each event was as values, so that no verdict depends on a wording."""

import asyncio
import json
from dataclasses import replace
from random import Random

import pytest

from capstan.campaign.scenario_job import summarize_run
from capstan.checkers.registry import ManualCheckRequest, evaluate, verdict_of
from capstan.execution.conditions.evaluation import as_asked
from capstan.execution.recording import run_directory
from capstan.execution.recording.contacts import contacts_in, without_vanished_pods
from capstan.execution.recording.run_log import RunLog
from capstan.history.fault_record import LinkCount
from capstan.history.run import Contact, TimelineEvent
from capstan.nemesis.evidence import unexpected_ends
from capstan.scenario.conditions.condition import parse
from capstan.scenario.notes import notes
from cluster.sim import SimWorld
from nodes.network.datapath.contacts import ContactBook, Way
from tests.capstan.checkers.runs import detail_keys, obj, read, run, seen, strike
from tests.capstan.workloads.test_http_simulated import play, scenario_of

HEALED = "{pause: 'pod:web', for: 2s}, heal"
OPPOSITE = {">=": "<", "<": ">=", ">": "<=", "<=": ">", "=": "!=", "!=": "="}


@pytest.fixture(scope="module")
def played():
    timeline = "say: steady state is reached, patch: {object: pod/web, patch: {metadata: {labels: {a: b}}}}"
    return play(f"{timeline}, await: operations ok != 0, {HEALED}", checks="availability: {within: 1s}, steady-state")


@pytest.mark.slow
def test_a_simulated_run_has_one_contact_for_all_its_requests(played):
    [contact] = (each for each in played[0].contacts if each.pod)  # the first attempt precedes the proxy's rule
    assert (contact.source, contact.workload, contact.service, contact.pod) == (
        "",
        "front",
        "default/web",
        "default/web",
    )
    assert contact.until == pytest.approx(max(o.start for o in played[0].operations), abs=0.01)


def test_a_remark_is_no_condition_of_the_steady_state(played):
    assert [each.role for each in played[0].moments] == ["steady", "", "change", "await", "steady again"]
    assert played[0].moments[2].objects == (("Pod", "default/web"),)
    assert played[1].results[1].finding.looked_at == 2


def test_a_fault_that_is_healed_at_once_is_no_ground_for_an_ok(played):
    assert (played[1].outcome, played[1].missing) == ("unknown", "weak-fault")
    assert any("heal ends the pause at once" in text for _, text in notes(scenario_of(HEALED)))
    assert not list(notes(scenario_of(HEALED.replace("}", ", blocking: true}"), seconds=3)))


def test_a_folder_keeps_the_values_and_those_of_an_earlier_release_are_read_from_its_texts(played, tmp_path):
    missed = strike("disk", 1, 2, links=(LinkCount("store-0", "is out of reach: it is etcd", 0, 1, "it is etcd"),))
    recorded = replace(played[0], strikes=(*played[0].strikes, missed))
    run_directory.write(recorded, played[1], tmp_path)
    loaded, _ = run_directory.load(tmp_path)
    assert (loaded.contacts, loaded.moments, loaded.strikes[1]) == (recorded.contacts, recorded.moments, missed)
    data = json.loads((tmp_path / "run.json").read_text())
    del data["contacts"], data["meta"]["traced"], data["strikes"][1]["links"][0]["out_of_reach"]
    for row in data["moments"]:
        del row["role"], row["condition"], row["objects"], row["ended_run"]
    (tmp_path / "run.json").write_text(json.dumps(data))
    (tmp_path / "verdict.json").write_text('{"format": 1, "outcome": "unknown", "reason": "could not start: why"}')
    old, verdict = run_directory.load(tmp_path)
    assert old.moments == tuple(replace(each, objects=()) for each in recorded.moments)
    assert (old.strikes[1], verdict.could_not_start) == (missed, True)


def test_an_interruption_is_a_value_that_an_earlier_folder_has_in_words(played, tmp_path):
    log = RunLog(lambda: 0.0)
    log.fail_by(KeyboardInterrupt())
    log.fail_by(KeyError("later"))
    assert (log.problem, log.interrupted, log.raised) == ("it was interrupted", True, "")
    meta = replace(played[0].meta, complete=False, problem=log.problem)
    run_directory.write(replace(played[0], meta=meta), None, tmp_path)
    assert not run_directory.load(tmp_path)[0].meta.interrupted
    data = json.loads((tmp_path / "run.json").read_text())
    del data["meta"]["interrupted"]
    (tmp_path / "run.json").write_text(json.dumps(data))
    assert run_directory.load(tmp_path)[0].meta.interrupted


def kinds_of(run):
    return summarize_run(run, verdict_of(run, ())).findings


def test_the_kind_of_a_failed_condition_does_not_depend_on_the_words_of_its_event(played):
    run = played[0]
    (awaited,) = (each for each in run.moments if each.role == "await")
    failed = replace(awaited, outcome="violated", text="other words; seen: 3")
    assert kinds_of(replace(run, moments=(failed,), strikes=())) == (f"await {awaited.condition.text}",)
    assert f"await {awaited.condition.text} (" in awaited.text


def test_the_kind_of_an_exception_is_its_type(played):
    class Overrun(Exception):
        pass

    async def component(host):
        raise Overrun("at 17")

    with SimWorld(0, tolerate_exits=True) as world:
        world.run(start_and_wait(world, component))
        ends = unexpected_ends((), world.network.records, world.raised)
    assert kinds_of(replace(played[0], moments=tuple(ends))) == ("store-N ended by itself: Overrun",)
    log = RunLog(lambda: 0.0)
    log.fail_by(Overrun("at 17"))
    values = {"problem": log.problem, "problem_kind": log.problem_kind, "raised": log.raised}
    unfinished = replace(played[0], meta=replace(played[0].meta, complete=False, **values))
    assert (log.problem, kinds_of(unfinished)) == ("Overrun: at 17", ("the run did not finish: Overrun",))


async def start_and_wait(world, component):
    world.add("store-2", "master-2", component)
    await asyncio.sleep(1)


def spellings(rng):
    """Returns conditions that mean the same for a count, each with whether it must never hold."""
    name, count = rng.choice(["", "of dead "]), rng.choice(["ok", "failed", "answering", "failing", "count"])
    number, is_least = rng.choice([1, 1, 2, 50]), rng.random() < 0.5
    forms = [(">=", number), (">", number - 1), *[("!=", 0)] * (number == 1)]
    forms = forms if is_least else [(OPPOSITE[sign], value) for sign, value in forms]
    for sign, value in forms:
        yield f"operations {name}{rng.choice([count, count.upper()])} {sign} {value}", False
        yield f"not operations {name}{count} {OPPOSITE[sign]} {value}", False
        yield f"operations {name}{count} {OPPOSITE[sign]} {value}", True


def test_equivalent_conditions_get_equal_verdicts():
    refused = read(None, 1, 2, key="http/dead", workload="dead", outcome="fail", error="refused")
    case = run(operations=[refused, read(200, 1, 2, key="http/web", workload="web")], strikes=[strike("kill", 3, 4)])
    rng, seen_outcomes = Random(1), set()
    for _ in range(100):
        outcomes = {}
        for text, never in spellings(rng):
            moment = TimelineEvent(5, text, "f:1", "ok", about="operations", condition=as_asked(parse(text), never))
            outcomes[text, never] = evaluate(
                replace(case, moments=(moment,)), [ManualCheckRequest("faults-hit")]
            ).outcome
        assert len(set(outcomes.values())) == 1, outcomes
        seen_outcomes.update(outcomes.values())
    assert seen_outcomes == {"holds", "unknown"}


def test_the_probe_of_a_kubelet_is_no_contact():
    book = ContactBook()
    for machine, source, now in [("worker-0", "", 1), ("worker-1", "", 2), ("worker-1", "", 4), ("worker-0", "a/b", 3)]:
        book.note(Way(machine, source, "ip:80", "", "a/db"), now)
    book.note_client("shop", "worker-1", "ip:80")
    assert list(contacts_in(book.to_data(5), (), 15)) == [
        Contact("", "shop", "", "a/db", "ip:80", 12, 14),
        Contact("a/b", "", "", "a/db", "ip:80", 13, 13),
    ]


def test_an_address_leads_to_no_pod_once_that_has_lost_it():
    first, second = (obj("Pod", "db", 1, status={"podIP": ip}) for ip in ("old", "new"))
    events = {"hub": [seen(0, "ADDED", first), seen(5, "DELETED", first), seen(6, "ADDED", second)]}
    stale, fresh = (Contact("default/web", "", "", "default/db", f"{ip}:80", 1, 9) for ip in ("old", "new"))
    found = list(without_vanished_pods([stale, fresh], events))
    assert found == [replace(stale, until=5), replace(stale, pod="", since=5), fresh]


@pytest.mark.parametrize(
    ("entry", "missing"),
    [
        ("clockJump: {targets: workers, by: 2h}", "weak-fault"),
        ("pause: scheduler-0", ""),
    ],
)
def test_a_fault_beside_the_containers_gives_no_plain_green(entry, missing):
    _, verdict = play(f"{{{entry}, for: 1s}}")
    assert (verdict.outcome, verdict.missing) == ("unknown" if missing else "holds", missing)
    assert (verdict.subject, detail_keys(verdict)[0]) == ("application web", "no-pod-touched")
