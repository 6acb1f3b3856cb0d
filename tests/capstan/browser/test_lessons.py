"""Lessons on the page without a server. tests/scenarios/test_raft_lessons.py has the sentences of those on Raft."""

import json
import shutil
from pathlib import Path

import pytest

from capstan.browser import lesson_packing
from capstan.browser.moments import Moment, link_of, read_link
from capstan.simulation import rehearsal
from cluster.base.errors import UsageError
from tests.capstan.browser.presenter import give_lessons, play_of, stops_of
from tests.capstan.browser.tab import opened
from tests.capstan.simulation.test_rehearsal import write_finding
from tests.proc.secrets.marks import FILES, LITERAL, MARK, marks_in

pytestmark = pytest.mark.slow
RAFT = Path(__file__).parents[2] / "algorithms" / "raft"
OWN = """
capstan: 1
name: election
title: An election
folder: code/raft
cluster: {only: hosts, add: {server: {run: hosts.py:run, count: 3}}}
timeline:
- at: 1s
  say: {text: Will it notice?, ask: [Yes, No], answer: Yes, show: [map]}
- kill: server-0
- {say: It has., after: 1s}
checks: [{invariant: {run: ../rules.py:election_safety}}]
"""
EARLIER_LINKS = {
    "partition": (
        "eNp1j9FqxCAQRX-lzHMMMYnG-CtLWdw4WWQ3KmroQsi_dyxtoQ99u3dm7uHOAXsEfQHGYgqreyI08NhvmDwWzGQY-wjpganq4ctnREuig_cG"
        "aiKDPs4GnI97IX05oLgNQXct5_MspBSiH1Q3KK6I7bwFDZTKwRPFm3r67Vk0qbjiaHM2PxjRDn8wk_ilLGHbjK9lCr4KDe5Y3mKwtavL11xC"
        "jNRVl7TjSW3_B1p3x1wJKPplmvg4S25xHW9crkoKVIsVvRmlInLCJ5pcW9OHbUeTNaTNUJqfnxxnYvw"
    ),
    "lost-node": (
        "eNp1kNFqxCAQRX-lzHMMmmzMJL-ylCLruMhuVNSwhZB_71ha-lQQvCN3DgcP2BOsVxAi5ej8k6ADZ0rlS4hXzA_KhfP4PRciy0HCO5e4W2A9"
        "zg58SHvlfD2g-o1glb3Uy4R6VIiXhc9Fd_DwwcIKvFViYEowrfozi2csVYRoCc7uF6Ow13JBpeUoJ5xx-KPc4raZ0GQqfVZ-uFN9S9E2V18-"
        "So0pseta804n2_4PtP5OpREmN7uZBm2smdESopSLknhzg7VuwonJmZ5kSrOWvepl-6qYN8Pb6vwCzDdgmQ"
    ),
    "daemonset": (
        "eNp1kNFqxCAQRX-lzHMSdDUm8VeWpZg4WWQ3KmrYhZB_71javhUE78idw8ED9gj6Cm0bU1jdE6GB1eRCV9u-QnpgypTF95wRLQUGNypRN4M-"
        "zgacj3uhfD2guA1Bs46pqR-V4OMoJzpSNfBw3oIG2srBE8WbWv2ZW2twCz5jgbP5xchODb2UXI294ExOwx9kCdtmfHUp-C70cMfyEYOtqi5_"
        "5hJiJFVd0o4nyf7Ls-6OuQLYLC9mXi0KM4hpZMs0r-Iy8IXPZuBqJnDCJ5pcnVnHO1Y_KqTN0DY_vwBA5WBm"
    ),
}
"""The release 140a2955 made them at the second stop of each lesson, after `get pods`."""


@pytest.fixture
def tab(tmp_path):
    with opened(tmp_path / "tab") as found:
        yield found


@pytest.fixture
def stops(tab, monkeypatch, tmp_path):
    def begin(file, name=None):
        give_lessons(monkeypatch, tmp_path, file)
        return stops_of(tab, name or file)

    return begin


@pytest.fixture
def own(tmp_path):
    """A lesson whose hosts import a module beside them, and whose rules lie above its folder."""
    code = tmp_path / "course" / "code"
    (code / "raft").mkdir(parents=True)
    (code / "raft" / "hosts.py").write_text("import helper\n" + (RAFT / "hosts.py").read_text())
    (code / "raft" / "helper.py").write_text("import math\n")
    (code / "raft" / "solution.py").write_text("")
    shutil.copy(RAFT / "rules.py", code)
    (file := code.parent / "election.yaml").write_text(OWN)
    return file


def having(state, prefix):
    return [value for key, value in state.items() if key.startswith(prefix) and value]


def placed(state):
    return sorted((pod["node"], pod["word"]) for pod in having(state, "object/Pod/"))


def test_the_lesson_on_a_lost_node_says_what_is_so(stops):
    states = stops("lesson-lost-node")
    assert placed(next(states)) == [(f"worker-{number}", "Running") for number in range(3)]
    state = next(states)
    assert (state["object/Node//worker-1"]["status"], state["host/kubelet-1"]["state"]) == ("Ready", "down")
    assert [(timer["name"], timer["about"]) for timer in having(state, "timer/")] == [("node-grace", "worker-1")]
    state = next(states)
    node, (timer,) = state["object/Node//worker-1"], having(state, "timer/")
    (old,) = (pod for pod in having(state, "object/Pod/") if pod["node"] == "worker-1")
    assert node["status"] == "NotReady"
    assert "node.kubernetes.io/unreachable:NoExecute" in node["taints"]
    assert (timer["name"], timer["about"]) == ("toleration", f"default/{old['name']}")
    assert state["time"]["now"] < timer["due"]
    assert (len(placed(state)), old["leaving"]) == (3, False)
    state = next(states)
    pods = placed(state)
    assert (state["time"]["now"] > timer["due"], having(state, "timer/")) == (True, [])
    assert state[f"object/Pod/default/{old['name']}"]["word"] == "Terminating"
    assert [word for node, word in pods if node != "worker-1"] == ["Running"] * 3
    assert placed(next(states)) == [pod for pod in pods if pod[0] != "worker-1"]


def test_the_lesson_on_nodes_without_a_quorum_says_what_is_so(stops):
    """The page has what the API says. tests/scenarios/test_without_api.py sees which containers really run."""
    seen = []
    for state in stops("lesson-without-quorum"):
        pods = having(state, "object/Pod/")
        down = sorted(key for key, host in state.items() if key.startswith("host/store") and host["state"] == "down")
        assert placed(state) == [("worker-0", "Running"), ("worker-1", "Running")]
        assert (state["host/kubelet-0"]["state"], state["host/kubelet-1"]["state"]) == ("running", "running")
        seen.append((len(down), [pod["containers"][0][3] for pod in pods], sorted(pod["name"] for pod in pods)))
    names = seen[0][2]
    assert seen == [(0, [0, 0], names), *[(2, [0, 0], names)] * 3, (0, [2, 2], names)]


def test_the_lesson_on_a_daemonset_says_what_is_so(stops):
    nodes, pods = [], []
    for state in stops("lesson-daemonset"):
        nodes.append({node["name"]: node["status"] for node in having(state, "object/Node/")})
        pods.append({(pod["node"], pod["word"], pod["name"]) for pod in having(state, "object/Pod/")})
    ready = {f"worker-{number}": "Ready" for number in range(3)}
    assert nodes == [ready | {"worker-1": "NotReady"}] * 2 + [ready, ready | {"worker-3": "Ready"}]
    assert ["".join(node[-1] for node, _, _ in sorted(each)) for each in pods] == ["", "02", "012", "0123"]
    assert pods[1] < pods[2] < pods[3]
    assert {word for _, word, _ in pods[3]} == {"Running"}


def under_way(state):
    return {(one["kind"], one["from"], one["to"]): json.loads(one["body"]) for one in state["steering"]["messages"]}


def test_the_lesson_on_figure_7_stops_at_a_refusal_and_at_the_second_try(stops):
    _, _, first, refusal, second, _, _ = map(under_way, stops("lesson-figure-7"))
    assert sorted(first) == [("raft.append", "store-0", f"store-{number}") for number in range(1, 7)]
    assert {(body["prev_index"], body["prev_term"]) for body in first.values()} == {(10, 6)}
    reply = refusal["raft.append-reply", "store-2", "store-0"]
    assert (reply["rejected"], reply["index"], reply["hint_index"]) == (True, 10, 4)
    append = second["raft.append", "store-0", "store-2"]
    assert (append["prev_index"], [entry["term"] for entry in append["entries"]]) == (4, [4])


@pytest.mark.fast
def test_the_lesson_on_a_split_vote_stops_while_the_requests_are_under_way(tab, stops):
    _, asking, _, _ = map(under_way, stops("lesson-split-vote"))
    assert sorted(asking) == [("raft.vote", f"store-{one}", f"store-{other}") for one in (0, 1) for other in (2, 3)]
    assert "messages" in play_of(tab)["said"][1]["show"]


def outcomes(side):
    return [side["answers"][row]["outcome"] for row in ("writes", "reads", "serializable reads")]


def until_the_cut(states):
    """Returns the side of store-2, and the other one."""
    assert not next(states)["clients"]
    (whole,) = next(states)["sides"]
    assert outcomes(whole) == ["answered"] * 3
    assert whole["answers"]["reads"]["value"] == whole["answers"]["writes"]["value"]
    alone, others = next(states)["sides"]
    assert alone["members"] == ["store-2"]
    return alone, others


@pytest.mark.fast
def test_the_lesson_on_a_cut_in_raft_says_what_is_so(stops):
    alone, others = until_the_cut(states := stops("lesson-cap"))
    assert (outcomes(alone), outcomes(others)) == (["no answer", "refused", "stale"], ["answered"] * 3)
    assert next(states)["healed"]["agreed"]["lost"] == []


@pytest.mark.fast
def test_the_lesson_on_the_same_cut_in_an_eventual_store_says_what_is_so(stops):
    alone, others = until_the_cut(states := stops("lesson-cap-eventual"))
    assert (outcomes(alone), outcomes(others)) == (["answered", "stale", "stale"], ["answered"] * 3)
    agreed = next(states)["healed"]["agreed"]
    assert agreed["survivor"] == others["answers"]["writes"]["value"]
    assert agreed["lost"][-1] == alone["answers"]["writes"]["value"]


@pytest.mark.fast
def test_a_packed_lesson_needs_no_consent_and_its_link_repeats_the_students_choices(tab, stops, own):
    packed = lesson_packing.pack(rehearsal.load(own), "election", "own")
    assert sorted(packed.files) == ["raft/helper.py", "raft/hosts.py", "rules.py"]
    assert str(own.parent) not in packed.to_json()
    states = stops(own, "election")
    shutil.rmtree(own.parent)
    assert next(states)["host/server-0"]["state"] == "running"  # the question comes before its answer
    (question,) = play_of(tab)["said"]
    assert (question["ask"], question["answer"], question["count"]) == (["Yes", "No"], "Yes", 2)
    tab.ask("choose", text="kill: server-2")
    tab.type("time step 2s")
    link = tab.ask("link")["link"]
    assert tab.ask("open", text=link) == {"lesson": "election", "files": {}}
    assert tab.time()["digest"] == read_link(link).digest
    tab.until(lambda: tab.state["steering"]["now"] == read_link(link).time)
    assert (len(play_of(tab)["said"]), play_of(tab)["leftAt"]) == (1, question["time"])


@pytest.mark.parametrize("leave", ["time choose kill: store-1", "isolate store-1"])
def test_going_back_to_a_stop_returns_to_the_path(tab, stops, leave):
    states = stops("lesson-figure-8")
    next(states), next(states)
    stop, digest = play_of(tab)["said"][-1]["time"], tab.time()["digest"]
    tab.type(leave)
    tab.until(lambda: play_of(tab)["leftAt"] is not None)
    tab.ask("time", id="back", text=str(stop))
    tab.until(lambda: play_of(tab).get("leftAt", 0) is None and tab.state["steering"]["now"] == stop)
    assert (len(play_of(tab)["said"]), tab.time()["digest"]) == (2, digest)


def test_a_finding_opens_at_its_first_step_and_ends_with_its_verdict(tab, stops, tmp_path):
    *_, last = stops(write_finding(tmp_path), "minimal")
    *steps, verdict = play_of(tab)["said"]
    assert (verdict["outcome"], verdict["time"], last["steering"]["play"]["hasHalted"]) == (
        "violated",
        steps[-1]["time"],
        True,
    )


@pytest.mark.parametrize("name", EARLIER_LINKS)
def test_a_link_into_a_lesson_of_the_last_release_opens(tab, monkeypatch, tmp_path, name):
    earlier = Path(lesson_packing.__file__).parent / "earlier_lessons" / f"earlier-lesson-{name}.yaml"
    give_lessons(monkeypatch, tmp_path, earlier if earlier.exists() else f"lesson-{name}")
    tab.ask("open", text=EARLIER_LINKS[name])
    tab.until(lambda: "another release" in tab.state.get("warning", "") and "$ get pods" in tab.state["transcript"])
    assert tab.time()["time"] == read_link(EARLIER_LINKS[name]).time
    tab.until(lambda: having(tab.state, "fault/"))
    for _ in range(3):  # the lesson goes on, and each step ends at a sentence
        tab.type("time step 3s")
    tab.until(lambda: len(play_of(tab)["said"]) == play_of(tab)["said"][-1]["count"])


def test_a_link_to_a_lesson_that_the_site_lacks_is_refused(tab, monkeypatch, tmp_path):
    give_lessons(monkeypatch, tmp_path, "lesson-split-vote")
    error = tab.attempt("open", text=link_of(Moment(lesson="../other")))["error"]
    assert "this site has no lesson '../other'; one of lesson-split-vote" in error


@pytest.mark.parametrize(
    ("helper", "words"),
    [
        ("def later():\n    import numpy", "helper.py:2: a browser does not have numpy"),
        ("open(__file__.replace('helper.py', 'data.txt')).close()", "only its Python files are"),
        ("#" * 300_000, "a lesson may have 300,000 bytes"),
    ],
    ids=["a library", "a file of data", "too long"],
)
def test_what_cannot_be_packed_is_refused(own, helper, words):
    (own.parent / "code/raft/helper.py").write_text(helper)
    (own.parent / "code/raft/data.txt").touch()
    with pytest.raises(UsageError, match=words):
        lesson_packing.pack_all([str(own)])


LOGIN = """
import asyncio

async def run(host, password, expected):
    host.show(admitted=password == expected)
    await asyncio.Event().wait()

def admitted(states):
    assert all(state.get("admitted", True) for state in states.values())
"""


def login_lesson(folder, source=LOGIN, password="Zq7mark-one", expected="Zq7mark-one"):
    (folder / "login.py").write_text(source)
    hosts = {"node": {"run": "login.py:run", "args": {"password": password, "expected": expected}}}
    checks = [{"invariant": {"run": "login.py:admitted"}}]
    scenario = {"capstan": 1, "cluster": {"only": "hosts", "add": hosts}, "duration": "1s", "checks": checks}
    (folder / "login.yaml").write_text(json.dumps(scenario))
    return rehearsal.load(folder / "login.yaml")


def test_equal_passwords_get_equal_stand_ins(tmp_path):
    packed = lesson_packing.pack(login_lesson(tmp_path), "login", "own")
    assert not marks_in(packed.to_json())
    assert dict(packed.lesson.scenario().shape.add["node"].args) == dict.fromkeys(
        ("password", "expected"), "stand-in-001"
    )


def test_the_values_of_a_lessons_manifests_get_stand_ins(tmp_path):
    shutil.copytree(FILES, tmp_path, dirs_exist_ok=True)
    packed = lesson_packing.pack(rehearsal.load(tmp_path / "plain.yaml"), "plain", "own")
    assert not marks_in(packed.to_json(), MARK, LITERAL)
    assert packed.lesson.sentences[-1][1]["outcome"] == "holds"


@pytest.mark.parametrize(
    "line",
    [
        "KNOWN = ['Zq7mark-one']",
        "PASSWORD = 'Zq7mark-other'",
        "def connect(token='Zq7mark-other'): pass",
        "SETTINGS = {'api_key': 'Zq7mark-other'}",
        "# as in amqp://me:Zq7mark-other@broker",
    ],
)
def test_a_python_file_with_a_password_is_refused(tmp_path, line):
    with pytest.raises(UsageError) as refusal:
        lesson_packing.pack(login_lesson(tmp_path, f"{line}\n{LOGIN}"), "login", "own")
    assert refusal.value.place == f"{tmp_path / 'login.py'}:1"
    lesson_packing.pack(login_lesson(tmp_path, line.replace("Zq7mark", "stand-in") + f"\n{LOGIN}"), "login", "own")


def test_a_lesson_that_needs_the_real_password_is_refused(tmp_path):
    scenario = login_lesson(tmp_path, LOGIN.replace("== expected", "== expected[::-1]"), expected="eno-kram7qZ")
    with pytest.raises(UsageError, match=r"cluster\.add\.node\.args\.password"):
        lesson_packing.pack(scenario, "login", "own")


def test_the_lecturers_lessons_come_first_and_each_has_a_name_of_its_own(own):
    packed = [(each.name, each.origin) for each in lesson_packing.pack_all([str(own), "lesson-cap", str(own)])]
    assert packed[:3] == [("election", "own"), ("lesson-cap", "own"), ("election-2", "own")]
    assert packed[3] == ("lesson-cap-eventual", "shipped")


def test_files_that_the_browser_has_kept_are_there_and_do_not_run(tab):
    assert tab.ask("open", entry={"node.py": "raise SystemExit"}) == {}
    tab.until(lambda: tab.state.get("files") == {"node.py": "raise SystemExit"})
