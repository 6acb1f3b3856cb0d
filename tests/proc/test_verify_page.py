"""The button Verify of the live page: its operation, and its panel in a headless Chromium."""

import json
from concurrent.futures import ThreadPoolExecutor
from importlib import resources

import pytest

from capstan.simulation.files import INPUTS
from capstan.ui.guards import TOKEN_HEADER
from tests.proc.harness import PATIENCE, until
from tests.proc.test_simulated_cluster import simulated
from tests.proc.test_ui import AXE, MARKUP, Tab, serving

pytestmark = pytest.mark.proc

NODE = "node/worker-1"
HOLD_ANSWERS = """window.held = [];
const send = fetch;
window.fetch = (path, more) => (path === '/api/verify' ? new Promise((done) => held.push(done)) : send(path, more));
window.answer = (body) => held.shift()(new Response(JSON.stringify(body)));
0"""


@pytest.fixture(scope="module")
def ui(tmp_path_factory):
    with simulated(tmp_path_factory.mktemp("verify")) as shell, serving(shell) as served:
        shell.run("poweroff", "worker-1")
        shell.run("time", "step", "60s")
        yield served


def state_of(shell):
    shown = shell.data("time")
    return shown["digest"], shown["time"], (shell.home / INPUTS).read_bytes()


def test_the_operation_answers_as_the_command_does_and_leaves_the_cluster_alone(ui):
    before = state_of(ui.shell)
    result = ui.ask("verify", id=NODE)["result"]
    assert state_of(ui.shell) == before
    printed = ui.shell.run("why", NODE, "--verify").splitlines()
    assert (result["headline"], result["corrected"]) == (printed[0], False)
    assert result["replays"] == [{"verdict": "confirmed", "text": printed[-1]}]
    assert f"why {NODE} --verify" in result["command"]

    earlier = ui.ask("verify", id=NODE, at=before[1] - 59.5)["result"]
    assert earlier["headline"] == ui.ask("why", id=NODE, at=before[1] - 59.5)["result"]["headline"] != printed[0]
    assert "worker-0" in ui.ask("verify", id="node/wroker-0")["error"]


def test_only_the_page_itself_starts_replays(ui):
    body = {"id": NODE}
    assert ui.request("/api/verify", method="GET")[0] == 405
    assert ui.request("/api/verify", body, Origin="http://127.0.0.1:1")[0] == 403
    assert ui.request("/api/verify", body, **{TOKEN_HEADER: ""})[0] == 403


def test_of_two_questions_at_once_only_one_is_verified(ui):
    with ThreadPoolExecutor() as pool:
        answers = list(pool.map(lambda _: ui.ask("verify", id=NODE), range(2)))
    assert sorted(key for answer in answers for key in answer) == ["error", "result"]


def test_a_run_is_verified_at_a_moment(ui):
    run = ui.ask("run", id="minority-with-leader")["result"]["run"]
    until(lambda: "result" in ui.ask("why", run=run, id="leader:store"))
    result = ui.ask("verify", run=run, id="leader:store", at=12.0)["result"]
    assert result["headline"] == ui.ask("why", run=run, id="leader:store", at=12.0)["result"]["headline"]
    assert "--at 12.000s --verify" in result["command"]


def test_the_keys_verify_an_answer_and_a_late_result_is_dropped(ui, tmp_path):
    with Tab(tmp_path / "profile", PATIENCE) as tab:
        tab.size(1366, 768)
        tab.open(ui.next_address(), "document.querySelector('[data-name=worker-1]')")
        tab.press("[data-name=worker-1]")
        tab.sees("#verify")
        tab.tab_to("#verify")
        tab.key("Enter")
        tab.sees("#verified .verified-line", "confirmed Without the fault")
        tab.sees("#verified .command", f"why {NODE} --verify")
        assert tab.ask("document.activeElement.id") == "verify"
        tab.ask((resources.files("axe_core_python") / "axe.min.js").read_text("utf-8") + ";0")
        assert tab.ask(AXE) == []

        line = {"verdict": "withdrawn", "text": MARKUP}
        result = {"headline": MARKUP, "corrected": True, "replays": [line], "note": MARKUP, "command": MARKUP}
        tab.ask(HOLD_ANSWERS)
        tab.press("#verify")
        tab.sees("#verified", "Replaying")
        tab.key("Escape")
        tab.press("[data-name=worker-0]")
        tab.sees("#why .chain-command", "node/worker-0")
        tab.press("#verify")
        tab.ask(f"answer({json.dumps({'error': 'too late'})})")
        tab.settle()
        assert tab.ask("document.querySelector('#verified').textContent").strip() == "Replaying…"
        tab.ask(f"answer({json.dumps({'result': result})})")
        tab.sees("#verified .verified-headline", f"Corrected: {MARKUP}")
        tab.sees("#verified .verified-line", f"withdrawn {MARKUP}")
        assert not tab.ask("Boolean(document.querySelector('#verified img'))")
        assert tab.errors == []
