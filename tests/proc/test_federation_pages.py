"""The live page's replay and the report of one simulated federation: their data, and how Chromium draws them."""

import asyncio
import json
import threading
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.registry import evaluate
from capstan.execution.runner import simulate
from capstan.federation import report as federation
from capstan.report import availability
from capstan.report.beliefs import Beliefs
from capstan.report.diagrams import failover_clocks, hosts, page_data
from capstan.report.explanation import explain
from capstan.report.page import render_report, run_facts
from capstan.report.summary import summary
from capstan.scenario import reader
from capstan.ui import clicks, operations, runs, server
from capstan.ui.draft import Draft
from capstan.ui.view import replay
from capstan.ui.view.picture import Picture
from tests.proc.harness import PATIENCE
from tests.proc.test_ui import LAPTOP, MARKUP, Tab

pytestmark = pytest.mark.proc

SCENARIO = """
capstan: 1
timerPhases: shared  # the tests look at the pages at fixed times since the boot
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1, mode: pull}}
  failover: true
  objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
  - apiVersion: policy.karmada.io/v1alpha1
    kind: PropagationPolicy
    metadata: {name: web}
    spec:
      resourceSelectors: [{apiVersion: apps/v1, kind: Deployment}]
      placement: {replicaScheduling: {replicaSchedulingType: Divided}}
workload: {type: register, cluster: east, clients: 1, at: masters, rate: 2}
timeline:
- {partition: "cluster:hub | cluster:east", at: 1s, for: 13s}
- {partition: {between: ["cluster:east", "cluster:west"], oneWay: true}, at: 2s, for: 1s}
- {delay: {from: "cluster:west", to: "cluster:east", by: 50ms}, at: 2s, for: 1s}
- {poweroff: "cluster:west", at: 12s, for: 2s}
- {await: deployment web ready = 3 in east, within: 100ms, at: 13800ms}
duration: 14s
settle: 0s
checks: [faults-hit]
"""
CALM, ONE_WAY, TWICE, DARK = 1.0, 2.8, 11.9, 12.8


@pytest.fixture(scope="module")
def recorded():
    scenario = reader.read(SCENARIO, "pages.yaml")
    run = simulate(scenario, 0)
    return scenario, run, evaluate(run, scenario.checks)


@pytest.fixture(scope="module")
def history(recorded):
    return replay.history_of(recorded[1])


def seen(history, time):
    return {key: json.loads(value) for key, value in history.at(time).items()}


def test_the_picture_is_green_only_while_the_hub_is_right(history):
    calm, twice, dark = (seen(history, time)["federation"] for time in (CALM, TWICE, DARK))
    assert [each["headline"]["tone"] for each in (calm, twice, dark)] == ["ok", "unknown", "unknown"]
    both = {"east": 2, "west": 2}
    assert [(each["placed"], each["running"]) for each in calm["workloads"]] == [(both, both)]
    assert twice["headline"]["text"] == (
        "east is cut off from the hub. Deployment web runs 6 pods, and the hub has placed 4: east runs 2 instead of 0. "
        "For the hub, east is NotReady."
    )
    east = twice["clusters"][1]["belief"]
    assert 2 < east["since"] < TWICE
    assert "cluster.karmada.io/not-ready:NoExecute" in east["taints"]
    west = dark["clusters"][2]
    assert (west["off"], west["pods"], west["belief"]["word"], west["belief"]["pull"]) == (True, [], "Ready", True)
    assert dark["workloads"][0]["running"] == {"east": 2}


def test_links_between_clusters_have_a_direction_and_leave_the_clusters_whole(history):
    state = seen(history, ONE_WAY)
    links = {"hub east": "cut", "east hub": "cut", "east west": "cut", "west east": "slow"}
    assert state["federation"]["links"] == links
    assert [key for key in state if key.startswith("member/")] == ["member/store-0"]
    for prefix in ("", "in/east/", "in/west/"):
        assert (state[f"{prefix}links"], len(state[f"{prefix}sides"])) == ({}, 1)
        assert state[f"{prefix}member/store-0"]["role"] == "leader"
    assert state["in/east/sides"][0]["ledger"]
    assert not state["sides"][0]["ledger"]


def test_a_page_that_opens_late_takes_running_pods_from_the_api_until_the_journal_says_more(recorded):
    beliefs, events = Beliefs(), [e for e in recorded[1].members["east"].events if e.time < CALM]
    for event in events:
        beliefs.of_member("east", event.kind, event.object, gone=False)
    assert beliefs.spreads()["Deployment web"].running == {"east": 2}
    beliefs.record("east.worker-0", "poweroff", {})
    for event in events:
        beliefs.of_member("east", event.kind, event.object, gone=False)
    assert beliefs.spreads() == {}


def test_clicks_on_clusters_and_in_a_member_become_a_scenario(recorded):
    shape = recorded[0].shape
    draft = Draft(shape)
    for entry in ({"poweroff": "cluster:west", "for": "5s"}, {"kill": "kubelet-0", "cluster": "east", "for": "5s"}):
        draft.clicks.append(clicks.kept(0.0, clicks.read_click(entry, shape), Picture(), None))
    saved = reader.read(draft.text(), "saved.yaml")
    assert (saved.shape.members, saved.shape.failover) == (shape.members, True)
    assert [(step.action, step.cluster) for step in saved.timeline] == [("poweroff", ""), ("kill", "east")]


def test_the_report_has_the_belief_and_the_truth_over_time(recorded):
    _, run, verdict = recorded
    periods = federation.history_of(run).periods()
    at = {
        time: {(p.cluster, p.text) for p in periods if p.since <= time < (p.until or 99)}
        for time in (CALM, TWICE, DARK)
    }
    east = {("east", "for the hub it was NotReady"), ("east", "Deployment web ran 2 pods, and the hub had placed none")}
    assert at[CALM] == set()
    ((where, total),) = at[TWICE] - east
    assert east < at[TWICE]
    assert (where, total.endswith(" 6 pods, and the hub had placed 4")) == ("all members", True)
    assert ("west", "Deployment web ran no pod, and the hub had placed 4") in at[DARK]
    assert f"all members: {total}" in summary(run, verdict)


def test_the_sections_of_a_single_cluster_tell_the_clusters_apart(recorded):
    _, run, verdict = recorded
    timelines = hosts.host_timelines(run)
    stores = ["store-0", "east.store-0", "west.store-0"]
    assert [leader for term, _, leader in hosts.leaders_by_term(timelines) if term == 1] == stores
    assert [host.name for host in timelines if host.component == "store"] == stores
    assert dict(run_facts(run))["Member west"] == "pull, 1 master, 1 worker"
    sides = {row.side for row in availability.availability_rows(run) if row.strike == "s1"}
    assert sides == {"east, majority: master-0, worker-0"}
    assert failover_clocks.node_failovers(run) == []
    assert {write[3] for write in page_data.api_writes(run) if write[2] == "Deployment"} == {
        *("default/web", "east.default/web", "west.default/web")
    }
    (scene,) = explain(run, verdict)
    assert scene.title.endswith(" in east")
    assert scene.sentences[0].startswith("The fault `partition hub | east` was in force")
    assert "READY 2/2" in next(each for each in scene.sentences if not each.startswith("The fault"))


@contextmanager
def replaying(scenario, history, timeline, monkeypatch):
    """Serves the page with one finished run, and gives its address."""
    known = runs.Runs(lambda: None)
    known.jobs["r"] = runs.Job(
        scenario, Path("run"), "sim", "", "", None, None, "r", result={"outcome": "holds", "recorded": True}
    )
    monkeypatch.setattr(runs, "Runs", lambda notify: known)
    monkeypatch.setattr(runs, "recording", lambda folder: (history, timeline))
    monkeypatch.setattr(runs.Job, "stop", lambda job: None)
    loop, serving = asyncio.new_event_loop(), server.serving("dev", 0, lambda address: None, read_only=False)
    address = loop.run_until_complete(serving.__aenter__())
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield address, known
    finally:
        asyncio.run_coroutine_threadsafe(serving.__aexit__(None, None, None), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.run_until_complete(loop.shutdown_default_executor())
        loop.close()


def go_to(tab, time):
    tab.ask(f"import('/assets/model.js').then((model) => model.travel({time}, 'r'))")


def test_chromium_draws_the_groups_and_a_click_names_its_cluster(recorded, history, tmp_path, monkeypatch):
    scenario, run, verdict = recorded
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("capstan.execution.recording.run_directory.load", lambda folder: (run, None))
    clicked = []

    async def branch(id, time, entry):
        clicked.append(entry)
        raise operations.UsageError(f"click {len(clicked)} {MARKUP}")

    with Tab(tmp_path / "profile", PATIENCE) as tab:
        tab.size(*LAPTOP)
        with replaying(scenario, history, run.meta.phases["timeline"], monkeypatch) as (address, known):
            known.branch = branch
            tab.open(address, "document.querySelector('#headline').textContent.includes('not up')")
            go_to(tab, TWICE)
            tab.sees("[data-cluster=east] .beliefs", "none placed2 pods run")
            tab.sees("[data-link='hub east']", "cut")
            tab.sees("#totals", "6 of 4")
            assert tab.out_of_sight(".group-of") == []
            steps = (
                ("[data-link='east west']", "#cut"),
                ("[aria-label='Actions for cluster west']", "#poweroff"),
                ("[data-cluster=east] [data-machine=worker-0]", "[aria-label='Kill kubelet-0']"),
            )
            for number, (subject, action) in enumerate(steps, start=1):
                tab.press(subject)
                tab.press(action)
                tab.sees("#notice", f"click {number}")
            tab.press("[data-inside=west]")
            tab.press("#view-workloads")
            tab.sees("#tree", "4/4 ready")
            assert tab.errors == []
            page = tmp_path / "report.html"
            page.write_text(render_report(replace(run, meta=replace(run.meta, title=MARKUP)), verdict), "utf-8")
            tab.open(page, "document.documentElement.dataset.ready === 'yes'")
        assert clicked == [
            {"partition": ["cluster:east", "cluster:west"], "for": "30s"},
            {"poweroff": "cluster:west", "for": "30s"},
            {"kill": "kubelet-0", "for": "30s", "cluster": "east"},
        ]
        total = tab.ask(f"capstan.Clusters.at('all members', {TWICE})")
        assert (total["placed"], total["running"]) == (4, 6)
        nodes = tab.ask(
            f"capstan.State.nodesAt({DARK}).map((n) => [n.name, n.really, n.pods.length, n.containers.length])"
        )
        assert nodes == [["east.worker-0", "up", 2, 2], ["west.worker-0", "off", 4, 0]]
        tab.sees("#state-words", "Last event")
        assert "in the role of leader" not in tab.ask("document.querySelector('#state-words').textContent")
        assert (tab.errors, tab.ask("document.images.length")) == ([], 0)
