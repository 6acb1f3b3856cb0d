"""Clicks as commands and as a scenario; a run on the page; another future of it."""

import asyncio
import json
import os
import shlex
import shutil
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.scenario import files, reader, writer
from capstan.scenario.model import ClusterShape
from capstan.ui.branch import branch, same_until
from capstan.ui.clicks import apply_entry, command_of, kept, portable, read_click
from capstan.ui.draft import Click, Draft
from capstan.ui.runs import Runs, catalogue
from capstan.ui.view.replay import history_of
from cluster.base.errors import UsageError
from tests.capstan.ui.view.test_picture import M0, M1, M2, cluster

SHAPE = ClusterShape(workers=1, profile="fast")
CLICKS = [
    {"isolate": M0, "for": "1s"},
    {"partition": {"between": [M0, M2], "oneWay": True}, "for": "1s"},
    {"delay": {"from": M0, "to": M1, "both": True, "by": "20ms"}, "for": "1s"},
    {"kill": "store-2", "for": "1s"},
    {"moveLeader": "store-1"},
]
FIRST = """\
capstan: 1
title: First
cluster: {profile: fast, only: store}
workload: [{type: register, at: masters, rate: 10, timeout: 300ms}]
timeline:
- wait: 1s
- {isolate: machine of leader:store, for: 3s}
- await: leader:store changed
- sequence:
  - wait: 3s
  - {pause: one of members, for: 500ms}
  - wait: 1s
duration: 6s
settle: 0s
checks: [linearizable]
"""


@pytest.mark.parametrize("entry", CLICKS)
def test_the_command_is_the_same_entry(entry):
    step = read_click(entry, SHAPE)
    folder, word, text, *options = shlex.split(command_of(entry, step, "other").partition(" -C ")[2])
    assert Path(folder) == Path.cwd()
    assert (word, options) == ("strike", [*(("--for", "1s") if step.lasting else ()), "--cluster", "other"])
    assert reader.entry(text, SHAPE).timeline[0].args == step.args


def test_the_command_for_a_pod_is_readable():
    entry = {"stress": {"targets": "pod:shop/db-0", "cpu": 1}, "for": "1s"}
    assert """ strike 'stress: {targets: "pod:shop/db-0", cpu: 1}' """ in command_of(
        entry, read_click(entry, SHAPE), "a"
    )


@pytest.mark.parametrize(
    "entry", [{}, {"kill": M0}, {"kill": M0, "for": "2h"}, {"kill": "store-9", "for": "1s"}, {"leave": "worker-0"}]
)
def test_a_wrong_click_is_refused(entry):
    with pytest.raises(UsageError):
        read_click(entry, SHAPE)


@pytest.mark.parametrize("text", ["", "other.yaml", "a: [", "kind: Pod", "items: [other.yaml]"])
def test_a_wrong_manifest_is_refused(text):
    with pytest.raises(UsageError):
        read_click(apply_entry(text, "mine.yaml"), SHAPE)


@pytest.mark.slow
def test_clicks_hit_the_same_roles_in_a_run():
    steps = [read_click(entry, SHAPE) for entry in CLICKS]
    clicks = [Click(500 + 2 * n, portable(step, cluster()), "", "", step.lasting) for n, step in enumerate(steps)]
    assert clicks[0].entry == {"isolate": "machine of leader:store"}
    scenario = files.parse(Draft(SHAPE, clicks).text(), "draft", None, CHECKS)
    run = simulate(replace(scenario, shape=replace(SHAPE, only="store")), 1)
    assert [strike.proof for strike in run.strikes] == ["confirmed"] * len(CLICKS)
    assert evaluate(run, scenario.checks).outcome == "holds"


def drafted(*clicks):
    """Each click is its time, its entry, and the roles that the three members had then."""
    draft = Draft(SHAPE)
    for time, entry, roles in clicks:
        picture = cluster()
        for number, role in enumerate(roles.split()):
            picture.member(0, f"store-{number}", role=role)
        picture.take_changes()
        draft.clicks.append(kept(time, read_click({**entry, "for": "1s"}, SHAPE), picture, None))
    return draft


CALM = "leader follower follower"


def test_saved_clicks_strike_the_links_that_were_clicked(seed):
    draft = drafted(
        (0, {"partition": {"between": [M0, M1], "oneWay": True}}, CALM),
        (0.5, {"delay": {"from": M1, "to": M2, "both": True, "by": "20ms"}}, "leader pre-candidate follower"),
    )
    scenario = files.parse(draft.text(), "draft", None, CHECKS)
    run = simulate(replace(scenario, shape=replace(SHAPE, only="store")), seed)
    _, lead, cut, delay = run.strikes
    assert (lead.targets, cut.groups, set(delay.targets)) == (("store-0",), ((M0,), (M1,)), {M1, M2})
    assert [strike.proof for strike in run.strikes[:3]] == ["confirmed"] * 3


@pytest.mark.parametrize(
    ("second", "roles", "saved"),
    [
        ({"kill": "store-0"}, CALM, ["machine of leader:store", "leader:store"]),
        ({"kill": "store-1"}, CALM, ["machine of leader:store", "follower:store"]),
        ({"kill": "kubelet-0"}, CALM, ["machine of leader:store", "kubelet-0"]),
        ({"kill": "apiserver-0"}, CALM, ["store-0", M0, "apiserver-0"]),
        ({"partition": [M1, "worker-0"]}, CALM, ["store-0", M0, [M1, "worker-0"]]),
        ({"isolate": M0}, "follower leader follower", ["store-0", M0, "store-1", M0]),
        ({"isolate": M1}, "follower leader follower", ["store-0", M0, "store-1", M1]),
    ],
)
def test_masters_have_one_role_each_for_the_whole_file_or_their_names(second, roles, saved):
    targets = [next(iter(e.values())) for e in drafted((0, {"isolate": M0}, CALM), (9, second, roles)).timeline()[0]]
    assert [target for target in targets if "one of followers" not in target] == saved


@pytest.mark.slow
def test_the_shipped_scenarios_are_listed_in_groups_of_a_readable_size():
    sizes = Counter(scenario["group"] for scenario in catalogue())
    assert sizes["Applications and their traffic"]
    assert max(sizes.values()) <= 20


@pytest.mark.parametrize(
    ("owner", "fields"), [("ReplicaSet", {"labels": "app=web", "amount": "one"}), ("StatefulSet", {"name": "web-1"})]
)
def test_a_pod_with_a_random_name_is_deleted_by_label(owner, fields):
    labels, owners = {"app": "web", "pod-template-hash": "x"}, [{"kind": owner, "controller": True}]
    step = read_click({"delete": {"kind": "Pod", "name": "web-1"}}, SHAPE)
    entry = portable(step, cluster(), {"metadata": {"labels": labels, "ownerReferences": owners}})
    assert entry == {"delete": {"kind": "Pod", **fields}}


def test_the_link_of_a_worker_keeps_its_master():
    entry = {"partition": [M0, "worker-0"]}
    assert portable(read_click({**entry, "for": "1s"}, SHAPE), cluster()) == entry


def test_long_pauses_are_shortened_but_not_faults():
    clicks = [Click(time, {}, "", "", lasting) for time, lasting in ((100, 60), (150, 0), (900, 0), (901, 0))]
    assert [entry["at"] for entry in Draft(SHAPE, clicks).timeline()[0]] == ["3s", "53s", "73s", "74s"]


def test_the_draft_of_a_single_master_has_no_check_that_needs_two():
    draft = Draft()
    draft.begin(ClusterShape(masters=1, profile="fast"))
    assert draft.checks == ("linearizable", "lost-writes")


def test_a_check_that_cannot_judge_the_draft_is_not_added():
    draft = Draft()
    with pytest.raises(UsageError, match="nothing to look at"):
        draft.set_checks(["list-append"])
    assert draft == Draft()


@pytest.fixture(scope="module")
def first():
    scenario = files.parse(FIRST, "first.yaml")
    return scenario, simulate(scenario, 3)


def test_a_run_is_shown_as_a_cluster_is(first):
    history, cut = history_of(first[1]), first[1].strikes[0]
    before, during = ({k: json.loads(v) for k, v in history.at(t - 0.1).items()} for t in (cut.since, cut.until))
    minority, majority = during["sides"]
    assert (minority["members"], minority["machines"]) == ([before["headline"]["leader"]], list(cut.targets))
    assert {counts[0] for counts in minority["ledger"].values()} == {0}
    assert majority["ledger"]["writes"][0] > 0
    assert during["headline"]["leader"] in majority["members"]


@pytest.mark.parametrize(
    ("at", "kept"), [(0.5, []), (1.08, ["isolate"]), (3.0, ["isolate"]), (5.05, ["isolate", "pause"])]
)
def test_another_future_has_the_same_past(first, at, kept):
    scenario, run = first
    time = run.meta.phases["timeline"][0] + at
    other = branch(scenario, run, time, read_click({"kill": "store-1", "for": "1s"}, scenario.shape))
    again = simulate(files.parse(writer.dump(other), "other.yaml", None, CHECKS), other.seed)
    assert [strike.action for strike in again.strikes] == [*kept, "kill"]
    assert time - 1e-6 <= same_until(run, again) <= again.strikes[-1].since < time + 0.02


def test_there_is_no_future_after_the_timeline(first):
    with pytest.raises(UsageError, match="outside of the timeline"):
        branch(*first, 100.0, read_click(CLICKS[0], SHAPE))


def test_the_runs_of_the_folder_are_listed_whatever_their_state(first, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (scenario, run), base, known = first, tmp_path / ".capstan" / "runs", Runs(lambda: None)
    for name in ("done", "going", "damaged"):
        run_directory.create(base / name, replace(run.meta, problem="it is still running"), FIRST)
    run_directory.write(run, evaluate(run, scenario.checks), base / "done")
    (base / "damaged" / run_directory.SUMMARY).write_text("{")

    def listed():
        assert asyncio.run(known.find()) == 0
        return {job.folder.name: job.shown() for job in known.jobs.values()}

    before = listed()
    assert {name: shown["outcome"] for name, shown in before.items()} == {
        "done": "holds",
        "going": "unknown",
        "damaged": "unknown",
    }
    assert (before["done"]["title"], before["going"]["reason"]) == ("First", "it is still running")
    assert "operations during or after the faults" in before["done"]["atRisk"]
    shutil.rmtree(base / "damaged")
    shutil.copy(base / "done" / run_directory.VERDICT, base / "going")
    os.utime(base / "going", (0, 0))
    after = listed()
    assert (set(after), after["done"]) == ({"done", "going"}, before["done"])
    assert (after["going"]["id"], after["going"]["outcome"]) == (before["going"]["id"], "holds")


def test_requests_to_a_service_are_not_shown_as_reads_of_the_store(first):
    def counted(run):
        sides = json.loads(history_of(run).at(run.strikes[0].until - 0.1)["sides"])
        return sum(sum(counts) for side in sides for counts in side["ledger"].values())

    run = first[1]
    as_http = [replace(each, key="http/web", service="default/web") for each in run.operations if each.kind == "read"]
    assert counted(replace(run, operations=as_http)) == 0 < counted(run)
