"""Faults with equal effects get equal verdicts from every check, however they are spelt."""

import json

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.history.fault_table import NATURES
from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from tests.lanes import asked_seeds

pytestmark = pytest.mark.slow

STORE = {
    "cluster": {"profile": "fast", "only": "store", "masters": 3},
    "workloads": [{"type": "register", "clients": 2, "rate": 10}],
}
ALONE = STORE | {"cluster": {"profile": "fast", "only": "store", "masters": 1}}
WEB = {
    "cluster": {"profile": "fast", "masters": 1, "workers": 2, "objects": ["deployment-nginx.yaml"]},
    "workloads": [{"type": "http", "clients": 1, "rate": 2, "options": {"service": "nginx"}}],
    "steadyState": ["deployment nginx ready = 2"],
}
LEADER, NODE, POD = "leader:store", "worker-0", "pods:app=nginx"
EVERY_CHECK = [
    ManualCheckRequest("failover", {"workload": "nginx", "within": "30s"}),
    ManualCheckRequest("availability", {"during": "partition", "atLeast": "1%"}),
    *map(ManualCheckRequest, CHECKS),
]


def cuts(target, seconds):
    return [
        {"isolate": target, "for": seconds},
        {"partition": [target, "rest"], "for": seconds},
        {"loss": "100%", "from": target, "both": True, "for": seconds},
        {"corrupt": "100%", "to": target, "both": True, "for": seconds},
    ]


def ends(hosts, machines, seconds):
    return [{"kill": hosts, "for": seconds}, {"poweroff": machines, "for": seconds}]


# The stage, the spellings, and what `failover` has to say of them.
CASES = {
    "all members end": (STORE, ends("members", "masters", "1s"), "ok"),
    "the only member ends": (ALONE, [{"restart": LEADER}, *ends(LEADER, "masters", "10ms")], "ok"),
    "the leader is cut off": (STORE, cuts(LEADER, "3s"), "ok"),
    "the leader cannot send": (
        STORE,
        [
            {"isolate": LEADER, "direction": "out", "for": "3s"},
            {"partition": [LEADER, "rest"], "oneWay": True, "for": "3s"},
            {"loss": "100%", "from": LEADER, "for": "3s"},
        ],
        "ok",
    ),
    "the leader is cut off briefly": (STORE, cuts(LEADER, "120ms"), "unknown"),
    "the leader is paused briefly": (STORE, [{"pause": LEADER, "for": "120ms"}], "unknown"),
    "the only member is paused": (
        ALONE,
        [{"pause": LEADER, "for": "3s"}, {"pause": "masters", "for": "3s"}],
        "unknown",
    ),
    # A partition spares the clients outside of the cluster, so for them it is no equal of the others.
    "a node is cut off": (WEB, cuts(NODE, "22s")[::2], "ok"),
    "a node is cut off briefly": (WEB, cuts(NODE, "500ms")[::3], "ok"),
    "a pod ends": (WEB, [{"restart": POD}, {"kill": POD, "for": "1ms"}], "ok"),
    "a kubelet ends": (WEB, [{"kill": "kubelet-0", "for": "22s"}], "ok"),
    "a kubelet ends again and again": (WEB, [{"crashLoop": "kubelet-0", "for": "22s"}], "ok"),
    "a proxy ends": (WEB, [{"kill": "proxy-0", "for": "22s"}], "ok"),
}

MOVING = ("a node is cut off", "a pod ends", "a kubelet ends")
"""In the other cases of `WEB` no pod has to move, so nothing is timed."""


def pytest_generate_tests(metafunc):
    if "each_seed" in metafunc.fixturenames:  # with the first, the old leader wins again after all members have ended
        metafunc.parametrize("each_seed", range(3, 3 + max(1, asked_seeds(metafunc.config))))


def play(stage, entry, seed):
    timeline = [{"wait": "1s"}, entry | {"blocking": True} if "for" in entry else entry, {"wait": "2s"}]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast"},
        **stage,
        "timeline": timeline,
        "settle": "1s",
        "checks": ["faults-hit"],
    }
    return simulate(files.parse(json.dumps(document), "equal.yaml"), seed)


@pytest.mark.parametrize("case", CASES)
def test_all_spellings_get_the_same_from_every_check(case, each_seed):
    stage, spellings, failover = CASES[case]
    said = []
    for entry in spellings:
        results = evaluate(play(stage, entry, each_seed), EVERY_CHECK).results
        said.append({(n, each.finding.check): each.finding.outcome for n, each in enumerate(results)})
        asked = [each.finding for each in results if each.finding.check == "failover"][stage is not WEB]
        assert asked.outcome == failover, f"{entry}: {asked.summary}"
        assert stage is not WEB or bool(asked.figures) == (case in MOVING), f"{entry}: {asked.summary}"
    for entry, outcomes in zip(spellings, said, strict=True):
        assert outcomes == said[0], entry


def test_every_fault_has_its_nature():
    assert set(NATURES) == {name for name, action in ACTIONS.items() if action.is_fault}


def test_the_times_of_effects_are_those_of_the_journal():
    run = play(STORE, {"killAfter": "store-1", "kinds": ["raft.*"], "n": 5, "restart": "500ms", "for": "3s"}, 0)
    (fault,) = run.strikes
    (effect,) = fault.effects
    assert (effect.kind, effect.targets) == ("ended", ("store-1",))
    assert fault.since < effect.since
    assert effect.until == pytest.approx(effect.since + 0.5, abs=0.01)


@pytest.mark.parametrize("entry", [{"crashLoop": LEADER, "up": "400ms", "for": "1s"}, cuts(LEADER, "1s")[1]], ids=str)
def test_the_folder_of_an_earlier_release_gets_its_effects_when_it_is_read(entry, tmp_path):
    run = play(STORE, entry, 0)
    run_directory.write(run, None, tmp_path)
    assert run_directory.load(tmp_path)[0].strikes == run.strikes
    data = json.loads((tmp_path / "run.json").read_text())
    assert len(data["strikes"][0].pop("effects")) == len(run.strikes[0].effects) > 1
    del data["strikes"][0]["absences"], data["strikes"][0]["directions"]
    (tmp_path / "run.json").write_text(json.dumps(data))
    assert set(run_directory.load(tmp_path)[0].strikes[0].effects) == set(run.strikes[0].effects)
