"""What a mend excuses and what it does not, and baselines that were made differently."""

from dataclasses import replace
from pathlib import Path

import pytest

from capstan.survival.application.options import Judge, Options, Stated
from capstan.survival.causes.evidence import Identity
from capstan.survival.causes.kinds import CAUSES
from capstan.survival.command import settings
from capstan.survival.command.provenance import provenance_of
from capstan.survival.report import baseline
from capstan.survival.report.formats import json_data
from capstan.survival.report.gate import gate_for
from capstan.survival.report.provenance import Provenance
from capstan.survival.report.safeguards import SAFEGUARDS, SHORTCOMINGS
from capstan.survival.report.sentences import report_of
from capstan.survival.report.sentences.gate import warnings
from capstan.survival.sources.reading import Sources
from capstan.survival.trials.harm import Harm
from tests.capstan.survival.applications import application, deployment, obj, service
from tests.capstan.survival.test_gate import BLIP, BLOCKS, HASTY_WEB, LONE_DB, answer, down

TWO, HOOK, PROBE = {"replicas": 0}, {"preStop": 5}, {"readinessProbe": 40}
CRASH = Identity("crash", "crash")
UNGUARDED = ("no-disruption-budget", "web", "upgrade", down(30))
HUNG = ("no-liveness-probe", "web", "hang", down(60))
STUCK = ("attached-volume", "web", "rollout", Harm(blocks="rollout"))


def alone(harm, fault="delete"):
    return "one-replica", "web", fault, harm


@pytest.mark.parametrize(
    ("before", "had", "now", "has", "status"),
    [
        ([alone(down(12))], {}, [alone(down(50))], PROBE, 0),
        ([alone(down(12))], {}, [alone(down(300))], PROBE, 1),
        ([alone(down(12))], {"readinessProbe": 2}, [alone(down(50))], PROBE, 1),
        ([alone(down(60), "hang")], {"gracePeriod": 30}, [alone(down(150), "hang")], {"gracePeriod": 120}, 0),
        ([alone(down(60))], {"gracePeriod": 30}, [alone(down(150))], {"gracePeriod": 120}, 1),
        ([alone(down(12))], {}, [HASTY_WEB], TWO, 0),
        ([alone(down(12))], HOOK, [HASTY_WEB], TWO, 1),
        ([alone(down(360), "zone")], {}, [("one-zone", "web", "zone", down(360))], TWO, 0),
        ([("one-zone", "web", "zone", down(360))], TWO, [alone(down(360), "zone")], {}, 1),
        ([alone(down(12), "drain")], {}, [("blocking-budget", "web", "drain", BLOCKS)], TWO, 1),
        ([HASTY_WEB], TWO, [alone(BLIP)], PROBE, 1),
        ([HASTY_WEB], TWO, [("publishes-not-ready", "web", "kill", BLIP)], TWO | HOOK, 1),
        ([HASTY_WEB], TWO, [("one-node", "web", "power", down(360))], TWO | HOOK, 1),
        ([UNGUARDED], TWO, [("budget-cannot-count", "web", "upgrade", BLOCKS)], TWO | {"budget": 0}, 0),
        ([UNGUARDED], TWO, [("blocking-budget", "web", "upgrade", BLOCKS)], TWO | {"budget": 0}, 1),
        ([], TWO | {"budget": 0}, [("budget-cannot-count", "web", "upgrade", BLOCKS)], TWO | {"budget": 0}, 1),
        ([HUNG], {"livenessProbe": 0}, [HUNG], {}, 1),
        ([STUCK], {}, [alone(down(30), "rollout")], {}, 0),
        ([STUCK], {}, [alone(replace(down(30), recovered=False), "rollout")], {}, 1),
        ([STUCK, alone(down(12))], {}, [alone(down(90))], {}, 1),
        ([], {}, [alone(down(30), "rollout")], {"oneWriter": 0}, 0),
        ([], {}, [alone(down(30), "rollout")], {}, 1),
    ],
)
def test_a_mend_excuses_its_cost_and_what_it_uncovers_and_nothing_else(before, had, now, has, status):
    assert answer(*now, held=has, before=answer(*before, held=had)).status == status


@pytest.mark.parametrize(("had", "word"), [({}, "uncovered"), ({"preStop": 2}, "uncovered"), (HOOK, "new")])
def test_a_first_or_longer_hook_may_fall_short(had, word):
    earlier = baseline.read(json_data.to_data(report_of(answer(held=had))), "old.json")
    now = answer(("sidecar-ends-first", "web", "delete", Harm()), held=HOOK)
    now = replace(now, findings=(replace(now.findings[0], incidents=()),))
    assert gate_for(now, Options(), earlier).standings[0].word == word


@pytest.mark.parametrize(("workloads", "status"), [({"Deployment web": "not asked"}, 0), ({}, 1)])
def test_a_service_that_answers_at_last_brings_no_new_flaws_but_a_new_workload_does(workloads, status):
    before = answer(("never-starts", "db", "kill", Harm()), services=("db",))
    before = replace(before, findings=(replace(before.findings[0], incidents=(), is_fatal=True),), workloads=workloads)
    assert answer(HASTY_WEB, before=before).status == status


def test_a_pod_that_is_still_alone_is_not_called_mended():
    gate = answer(before=answer(LONE_DB)).gate
    assert (gate.mended, len(gate.better)) == ((), 1)


def test_safeguards_name_causes_that_exist():
    assert {cause for each in SAFEGUARDS.values() for cause in each.prevents} <= CAUSES.keys()
    assert {cause for causes in SHORTCOMINGS.values() for cause in causes} <= CAUSES.keys()


def made(version="1", manifests="new", from_file=(), **options):
    return Provenance(version, {"within": "10", "faults": "all", "skip": "", "set": ""} | options, from_file, manifests)


@pytest.mark.parametrize(
    ("now", "found", "more", "status"),
    [
        (made("2", "old"), [HASTY_WEB], {}, 0),
        (made("1", "old", within="1"), [HASTY_WEB], {}, 0),
        (made("2"), [], {}, 0),
        (made("2"), [HASTY_WEB], {}, 2),
        (made("2"), [HASTY_WEB], {"held": {}}, 1),
        (made(within="600"), [], {}, 2),
        (made(faults="dns"), [], {}, 0),
        (made(faults="dns", from_file=("faults",)), [], {}, 2),
        (made(skip="db", from_file=("skip",)), [], {"services": ("web",)}, 2),
        (made(set="replicas", from_file=("set",)), [], {}, 0),
        (made(set="replicas"), [HASTY_WEB], {}, 1),
    ],
)
def test_a_baseline_that_differs_says_so_and_neither_blames_nor_clears_the_manifests(now, found, more, status):
    survival = answer(*found, before=answer(made=made(manifests="old"), held=HOOK), made=now, **{"held": HOOK} | more)
    assert survival.status == status
    assert "The baseline was made with" in report_of(survival).verdict


@pytest.mark.parametrize(
    ("harm", "formerly", "status"), [(BLIP, CRASH, 0), (BLIP, None, 2), (replace(BLIP, seconds=3.0), CRASH, 2)]
)
def test_an_answer_without_a_version_knows_a_harm_that_has_another_cause_now(harm, formerly, status):
    data = json_data.to_data(report_of(answer(("crash", "web", "delete", BLIP))))
    del data["madeWith"], data["safeguards"]
    now = answer(alone(harm), made=Provenance("2"))
    now = replace(now, findings=(replace(now.findings[0], formerly=formerly),))
    assert replace(now, gate=gate_for(now, Options(), baseline.read(data, "old.json"))).status == status


def test_every_option_is_recorded_and_no_secret():
    def recorded(password, replicas=2):
        web = deployment(replicas=replicas, container={"env": [{"name": "PASSWORD", "value": password}]})
        objects = [web, service(), obj("v1", "Secret", "keys", stringData={"key": password})]
        stated = {"web": Stated(request={"body": password})}
        options = Options(urls=(f"http://web/{password}",), services=stated, judge=Judge(("k6", password), "", ""))
        sources = Sources(["chart"], settings=[f"db.login={password}-unknown"])
        sources.output.secrets.add(objects)
        return provenance_of(application(*objects), options, sources, settings.read("survive: 1", Path("s.yaml")))

    first = recorded("open-sesame")
    assert first == recorded("other-words") != recorded("open-sesame", replicas=1)
    sections = {"survive", "cluster", "services", "workloads", "accepted"}
    assert settings.schema()["properties"].keys() - first.options.keys() == sections


def test_a_run_with_only_faults_of_daemon_sets_is_not_said_to_have_chosen_none():
    before = answer(made=Provenance(options={"faults": "kill,hang", "faults of DaemonSets": "reboot"}))
    now = answer(before=before, made=Provenance(options={"faults": "", "faults of DaemonSets": "reboot,full-node"}))
    assert list(warnings(now.gate)) == [
        "The option faults chose kill and hang only in the baseline.",
        "The option faults chose full-node only in this run.",
    ]
