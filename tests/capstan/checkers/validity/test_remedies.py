"""Each kind of gap has a run that shows it, and following its remedy once gives that run an outcome."""

import json
import math
import re
from dataclasses import replace
from pathlib import Path
from typing import get_args

import pytest

from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.checkers.validity.gaps import GapKey
from capstan.history.run import Gap as Blindness
from tests.capstan.checkers.runs import gap_keys, with_meta
from tests.capstan.checkers.test_touched import workload
from tests.capstan.checkers.validity import test_risk as risk
from tests.capstan.controls.playing import load, play, with_controls

WEB = workload("Deployment", "web")
SPEC = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": SPEC}
HTTP = {"type": "http", "rate": 10, "timeout": "200ms", "options": {"service": "web"}}
SOME = [{"availability": {"atLeast": "1%"}}]
STORE = {"cluster": {"profile": "fast", "only": "store", "masters": 3}, "steadyState": ["store is writable"]}
BUSY = "one of nodes-of:app=web"


def scenario(*timeline, **parts):
    cluster = {"profile": "fast", "masters": 1, "workers": 3, "dns": False, "objects": [WEB, SERVICE]}
    usual = {"cluster": cluster, "steadyState": ["deployment web is rolled out"], "checks": ["faults-hit"]}
    return load(json.dumps({"capstan": 1, **usual, "timeline": [{"wait": "1s"}, *timeline], **parts}, indent=1))


def played(*timeline, **parts):
    return play(scenario(*timeline, **parts), 0)[1]


def lasting(seconds, **fault):
    return {**fault, "for": f"{seconds}s", "blocking": True}


def recorded(change, check="replicas-reached"):
    """Returns the verdict of a sound run of which `change` has spoilt the record."""
    run, _ = play(scenario(lasting(1, pause="pods:app=web")), 0)
    return evaluate(change(run), [ManualCheckRequest(check)])


def with_image(image):
    template = {**WEB["spec"]["template"], "spec": {"containers": [{"name": "c", "image": image, "command": ["it"]}]}}
    objects = [{**WEB, "spec": {**WEB["spec"], "template": template}}, SERVICE]
    return {"profile": "fast", "masters": 1, "workers": 2, "objects": objects}


# Each gets the facts of its gap when the remedy is to be followed, and None before.
RUNS = {
    "start": lambda facts: played(
        lasting(1, pause="pods:app=web"),
        workload={**HTTP, "options": {"service": "web", "port": 80 if facts else 81}},
        checks=SOME,
    ),
    "end": lambda facts: recorded(lambda run: run if facts else with_meta(run, complete=False), "faults-hit"),
    "run-too-short": lambda facts: played(
        {"delete": "pods:app=web"},
        duration="1s",
        settle=f"{facts['seconds'] if facts else 0}s",
        checks=["replicas-reached"],
    ),
    "settings-unapplied": lambda facts: recorded(lambda run: with_meta(run, unapplied=() if facts else ("election",))),
    "fault": lambda facts: played(lasting(1, pause=f"pods:app={'web' if facts else 'wbe'}")),
    "weak-fault": lambda facts: played(
        {"pause": "pods:app=web", "for": "2s", "blocking": bool(facts)}, "heal", workload=HTTP, checks=SOME
    ),
    "fault-too-short": lambda facts: played(
        lasting(facts["seconds"] if facts else 1, isolate=BUSY), checks=["one-running-pod-per-identity"]
    ),
    "touch": lambda facts: played(
        lasting(1, pause="master-0" if facts else "pods:app=web"), workload="register", checks=["linearizable"]
    ),
    "cut-not-met": lambda facts: played(
        lasting(2, partition="master-0 | master-1, master-2"),
        **STORE,
        workload={"type": "register", "clients": 1, **({"at": "every side"} if facts else {})},
        checks=SOME,
    ),
    "few-requests": lambda facts: played(
        lasting(2, pause="one of pods:app=web"),
        workload={**HTTP, "rate": 10 if facts else 1, "clients": 1},
        checks=[{"availability": {"atLeast": "0%", "during": "fault"}}],
    ),
    "risk": lambda facts: risk.judge("set", risk.on("kill", 8 if facts else 2, "db-0")),
    "no-restart": lambda facts: risk.judge(
        "set", risk.on("disk", 8, "db-0", args={"way": "wipe"}), *([risk.on("kill", 10, "db-0")] if facts else [])
    ),
    "await-never-false": lambda facts: played(
        {"isolate": BUSY},
        {"wait": f"{facts['seconds'] if facts else 1}s"},
        {"await": "deployment web is rolled out", "within": "60s"},
    ),
    "history": lambda facts: recorded(
        lambda run: run if facts else replace(run, gaps=(Blindness("Pod", 0, math.inf, "why"),))
    ),
    "real": lambda facts: played(
        lasting(1, pause="pods:app=web"),
        cluster=with_image("absent:1"),
        workload=HTTP,
        checks=SOME,
        standIns=[facts["image"]] if facts else [],
    ),
    "client": lambda facts: risk.judge("set", risk.on("kill", 8, "db-0"), contacts=risk.BOTH if facts else ()),
    "data": lambda facts: played(
        lasting(1, pause="pods:app=web"),
        workload=HTTP,
        checks=[{"availability": {"atLeast": "1%", "site": "*" if facts else "nowhere"}}],
    ),
    "undecided": lambda facts: played(
        lasting(1, pause="pods:app=web"), workload=HTTP, checks=SOME if facts else ["availability"]
    ),
    "work": lambda facts: played(
        lasting(3, isolate="leader:store" if facts else "one of follower:store"), **STORE, tests=["elections"]
    ),
    "control": lambda facts: with_controls(
        scenario(
            lasting(3, isolate="leader:store"),
            **{**STORE, "steadyState": []},
            workload="register",
            tests=["elections"],
            checks=[{"availability": {"site": "majority", "atLeast": "50%"}}] if facts else ["faults-hit"],
        )
    ),
}


@pytest.mark.slow
@pytest.mark.fast(key=["await-never-false", "risk", "no-restart", "client"])
@pytest.mark.parametrize("key", get_args(GapKey))
def test_a_gap_makes_the_run_unknown_until_its_remedy_is_followed(key):
    verdict = RUNS[key](None)
    assert (verdict.outcome, gap_keys(verdict)[:1]) == ("unknown", (key,)), verdict.reason
    mended = RUNS[key]({"key": key, **verdict.gaps[0].facts})
    assert (mended.outcome != "unknown", mended.gaps) == (True, ()), mended.reason


def test_the_manual_has_each_gap_and_no_other():
    page = (Path(__file__).parents[4] / "docs/reference/verdicts.md").read_text()
    assert re.findall(r"^\| `([a-z-]+)` \|", page, re.MULTILINE) == list(get_args(GapKey))
