"""Whole runs whose verdict is easy to get wrong: actions that meet nothing, waits on an old view, calm runs."""

import re

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.register import Plan, RegisterRun
from capstan.execution.runner import simulate
from capstan.nemesis.actions.registry import ACTION_FUNCTIONS
from capstan.report.summary import summary
from capstan.report.verdict import from_data, to_data
from capstan.scenario.actions import ACTIONS
from capstan.scenario.reader import read
from cluster.base.errors import UsageError
from cluster.sim import SimWorld

pytestmark = pytest.mark.slow

NGINX = """\
cluster: {profile: fast, masters: 1, workers: 2, objects: [deployment-nginx.yaml]}
steadyState:
  after: 1s
  conditions:
  - deployment nginx is rolled out
"""
STORE = "cluster: {profile: fast, only: store}\n"


def play(head, *entries, checks="bound-once", duration="2s"):
    timeline = "".join(f"- {entry}\n" for entry in entries)
    text = f"capstan: 1\n{head}duration: {duration}\nsettle: 100ms\nchecks: [{checks}]\ntimeline:\n{timeline}"
    scenario = read(text, "s.yaml", None, CHECKS)
    run = simulate(scenario, 1)
    assert run.meta.complete, run.meta.problem
    return run, evaluate(run, scenario.checks)


def moment(run, beginning):
    return next(m for m in run.moments if m.text.startswith(beginning))


# ── hits ──

NO_MESSAGE = "no message that it applies to came while it lasted"
MISSES = {
    "partition": ("{between: master-0 | rest, kinds: none}", NO_MESSAGE),
    "isolate": ("{targets: worker-0, kinds: none}", NO_MESSAGE),
    "delay": ("{by: 1s, kinds: none}", NO_MESSAGE),
    **dict.fromkeys(("loss", "duplicate", "reorder", "corrupt"), ("{kinds: none}", NO_MESSAGE)),
    "bandwidth": ("{rate: 1KB, kinds: none}", NO_MESSAGE),
    "dropNth": ("{n: 1, kinds: none}", NO_MESSAGE),
    "killAfter": ("{targets: store-0, kinds: none}", NO_MESSAGE),
    **dict.fromkeys(("kill", "pause", "poweroff"), ("worker-2", "no target was running")),
    "resume": ("store-0", "store-0 was not paused"),
    "poweron": ("worker-0", "worker-0 was on already"),
    "drain": ("worker-2", "worker-2 had no pod to evict"),
    "cordon": ("worker-2", "worker-2 was cordoned already"),
    "taint": (
        "{targets: worker-2, key: node.kubernetes.io/unschedulable}",
        "worker-2 had a taint with that key and effect already",
    ),
    "runtime": ("worker-2", "no node that it applies to"),
    "clockJump": ("{targets: worker-0, by: 0s}", "worker-0 had the right time already"),
    "clockDrift": ("{targets: worker-2, rate: 2}", "worker-2 runs no host"),
    "clockStrobe": ("{targets: worker-0, by: 0s}", "worker-0 did not jump"),
    "disk": ("{targets: store-0, way: full, files: none}", "no sync that it applies to came while it lasted"),
    "loseUnsynced": ("proxy-0", "no sync that it applies to came while it lasted"),
    "moveLeader": ("store-0", "store-0 led already"),
    "api": ("{way: error, users: none}", "no request that it applies to came while it lasted"),
    "cloud": ("{way: lie, kinds: none}", "no request that it applies to came while it lasted"),
    "delete": ("{kind: Pod, labels: app=ngnix}", "namespace default has no pods with app=ngnix"),
    "apply": ("deployment-nginx.yaml", "deployment/nginx was like that already"),
    "scale": ("{object: deployment/nginx, replicas: 2}", "deployment/nginx was like that already"),
    "patch": ("{object: deployment/nginx, patch: {spec: {replicas: 2}}}", "deployment/nginx was like that already"),
    "setImage": ("{object: deployment/nginx, image: 'nginx:latest'}", "deployment/nginx was like that already"),
}
"""By action: arguments with which it changes nothing while worker-2 is off and empty, and what the run says."""
CANNOT_MISS = ("restart", "crashLoop", "join", "leave", "grow", "shrink", "replaceMember", "stress")
CANNOT_MISS += ("alarm", "loseDisk", "ambush", "evict", "idle", "backup", "restore")
"""They change something or fail, or miss in test_container_faults.py, test_ambush.py and test_evictions.py."""


@pytest.fixture(scope="module")
def said():
    first = ("join: 1", "await: nodes ready = 3", "poweroff: worker-2")
    run, _ = play(
        NGINX.replace("objects:", "addons: [cloud], objects:"),
        *first,
        *(f"{{{action}: {args}, after: 50ms}}" for action, (args, _) in MISSES.items()),
    )
    by_place = {m.place: (m.outcome != "unknown", m.text) for m in run.moments}
    by_place |= {s.place: (s.proof == "confirmed", s.effect) for s in run.strikes}
    return {action: by_place[f"s.yaml:{line}"] for line, action in enumerate(MISSES, 14)}


@pytest.mark.fast
@pytest.mark.parametrize("action", [a for a in ACTION_FUNCTIONS if a not in CANNOT_MISS and "sim" in ACTIONS[a].worlds])
def test_an_action_that_changed_nothing_says_so(said, action):
    hit, text = said[action]
    assert not hit
    assert MISSES[action][1] in text


@pytest.mark.parametrize("checks", ["faults-hit", "bound-once"])
def test_a_misspelt_label_beside_another_fault_is_not_green(checks):
    misspelt = "delete: {kind: Pod, labels: app=ngnix, amount: one}"
    _, verdict = play(NGINX, "{isolate: worker-0, for: 1s}", misspelt, checks=checks)
    assert verdict.outcome == "unknown"
    assert verdict.reason.endswith("nothing to hit: namespace default has no pods with app=ngnix; correct its target")


def test_killed_pods_are_the_evidence_of_a_delete():
    kills = "{delete: {kind: Pod, labels: app=nginx, amount: one, grace: 0s}, every: 500ms, repeat: 3}"
    run, verdict = play(NGINX, kills, checks="faults-hit")
    gone = [e.object["metadata"]["name"] for e in run.events if (e.kind, e.type) == ("Pod", "DELETED")]
    assert (verdict.outcome, len(gone)) == ("holds", 3)
    assert re.findall(r"confirmed: pod/(\S+) deleted", summary(run, verdict)) == gone


@pytest.mark.fast
def test_the_numbers_of_an_effect_are_those_of_the_journal():
    entries = ("{loss: 50%, for: 500ms}", "{kill: store-1, for: 500ms, after: 1s}")
    run, _ = play(STORE, *entries, checks="faults-hit")
    loss, kill = run.strikes
    reasons = [r[8] for r in run.records if r[4] == "drop"]
    assert loss.effect.startswith(f"{reasons.count(loss.rules[0])} messages hit")
    assert kill.effect == f"store-1 ended; {reasons.count('host is down')} messages not delivered"


@pytest.mark.fast
@pytest.mark.parametrize("part", ["_inject", "_record"])
def test_a_store_run_fails_if_its_nemesis_or_a_client_crashes(monkeypatch, part):
    monkeypatch.setattr(RegisterRun, part, lambda *_: 1 / 0)
    with SimWorld(1) as world, pytest.raises(ZeroDivisionError):
        world.run(RegisterRun(world, Plan(seconds=2.0), 1).run())


@pytest.mark.fast
def test_a_store_run_refuses_an_unknown_fault():
    with SimWorld(1) as world, pytest.raises(UsageError, match="unknown fault 'crush'"):
        RegisterRun(world, Plan(faults=("crush",)), 1)


# ── waits ──


@pytest.mark.parametrize(
    ("write", "condition"),
    [
        ("scale: {object: deployment/nginx, replicas: 4}", "deployment nginx is rolled out"),
        ("setImage: {object: deployment/nginx, image: 'nginx:9'}", "deployment nginx updated = 2"),
        ("delete: {kind: Pod, labels: app=nginx, grace: 0s}", "pods app=nginx ready = 2"),
    ],
)
def test_a_wait_ends_at_a_later_revision_than_the_write_before_it(write, condition):
    run, verdict = play(NGINX, write, f"await: {condition}")
    wait, began = moment(run, "await"), run.meta.phases["timeline"][0]
    new = [e.object for e in run.events if (e.kind, e.type) == ("Pod", "ADDED") and e.time > began]
    assert verdict.outcome == "holds"
    assert wait.revision > max(int(pod["metadata"]["resourceVersion"]) for pod in new)


def test_a_rollout_that_cannot_end_is_violated():
    patch = "patch: {object: deployment/nginx, patch: {spec: {template: {spec: {nodeSelector: {disk: none}}}}}}"
    run, verdict = play(NGINX, patch, "{await: deployment nginx is rolled out, within: 1s}")
    assert moment(run, "await").outcome == "violated"
    assert moment(run, "await").revision > moment(run, "patch").revision > moment(run, "steady").revision > 0
    assert moment(run, "steady").place == "s.yaml:6"
    newest = max(int(e.object["metadata"]["resourceVersion"]) for e in run.events)
    assert f"(up to revision {newest})" in summary(run, verdict)
    assert from_data(to_data(verdict)).results[0].finding.revision == newest


def test_a_wait_is_unknown_while_the_observer_lacks_the_write():
    scale = "scale: {object: deployment/nginx, replicas: 4}"
    run, _ = play(NGINX, "api: stale", scale, "{await: deployment nginx is rolled out, within: 1s}")
    assert moment(run, "await").outcome == "unknown"
    assert moment(run, "await").text.endswith(f"has not seen revision {moment(run, 'scale').revision} yet")


@pytest.mark.parametrize("fault", ["partition: apiserver-0 | members", "pause: apiserver-0", "isolate: master-0"])
def test_never_does_not_hold_because_the_observer_is_cut_off(fault):
    never = "{await: node worker-0 is NotReady, expect: never, within: 12s}"
    run, _ = play("cluster: {profile: fast, workers: 2}\n", fault, "poweroff: worker-0", never)
    assert moment(run, "await").outcome == "violated"


@pytest.mark.fast(blocking="true")
@pytest.mark.parametrize(("blocking", "seconds"), [("true", 1.2), ("false", 0.0)])
def test_a_blocking_entry_holds_up_the_next_to_its_last_repetition(blocking, seconds):
    flaps = f"{{pause: store-1, for: 200ms, every: 500ms, repeat: 3, blocking: {blocking}}}"
    run, _ = play(STORE, "{loss: 1%, for: 2s}", flaps, "say: next", checks="converged")
    assert moment(run, "next").time - run.strikes[1].since == pytest.approx(seconds, abs=0.01)


@pytest.mark.fast
@pytest.mark.parametrize("entry", ["restart: store-1, every: 1s", "pause: store-1"])
def test_a_blocking_entry_needs_an_end(entry):
    with pytest.raises(UsageError, match="s.yaml:7: .*blocking, and"):
        play(STORE, f"{{{entry}, blocking: true}}", checks="converged")


# ── clients ──


def test_a_calm_run_is_wholly_available():
    clients = "workload: {type: register, clients: 1, rate: 1000}\n"
    run, verdict = play(STORE + clients, "wait: 1s", checks="{availability: {atLeast: 100%}}")
    answered = [o for o in run.operations if o.outcome == "ok"]
    finding = verdict.results[0].finding
    assert verdict.outcome == "holds"
    assert finding.summary.startswith(f"100.0% of {sum(o.turns.number for o in answered)} operations")
    assert finding.because[-1].startswith(f"left out: {len(run.operations) - len(answered)} operation")


def test_a_jitter_alone_spreads_the_delay():
    head = STORE + "workload: {type: register, clients: 1, at: master-0}\n"
    delays = ("{by: 20ms, jitter: 15ms}", "{by: 20ms, jitter: 15ms, distribution: uniform}", "20ms")
    alone, uniform, constant = (play(head, f"delay: {delay}", checks="faults-hit")[0].operations for delay in delays)
    assert alone == uniform != constant


@pytest.mark.fast
def test_a_workload_may_have_any_name():
    names = ("Käufer am Abend", "Köufer am Abend", "顧客", "Shop_A", "x" * 300)
    workloads = "".join(f"- {{type: objects, name: {name}, clients: 2}}\n" for name in names)
    run, _ = play(f"cluster: {{profile: fast, masters: 1, workers: 0}}\nworkloads:\n{workloads}", "wait: 1s")
    clients = {o.client for o in run.operations}
    assert len(clients) == len(names)
    assert all(re.fullmatch(r"[a-zA-Z0-9][a-zA-Z0-9._-]{0,99}", client) for client in clients)
    assert "Invalid" not in {o.error for o in run.operations}


def test_a_cluster_that_does_not_come_back_violates_its_steady_state():
    head = STORE + "steadyState: {conditions: [store has a leader], after: 1s}\nworkload: register\n"
    _, verdict = play(
        head, "{disk: {targets: members, way: flip}, for: 1s}", "{restart: members, at: 2s}", checks="steady-state"
    )
    assert verdict.reason.startswith("steady-state: steady state again: store has a leader did not hold")


def test_a_delay_of_pods_is_not_confirmed_by_messages_of_their_nodes():
    _, verdict = play(NGINX, "{delay: 300ms, from: 'pods:app=nginx'}", checks="faults-hit")
    assert verdict.outcome == "unknown"
    assert "nothing to hit: no connection" in verdict.reason
