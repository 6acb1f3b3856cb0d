"""`survive` with a team's own traffic on real containers: a token, kept connections, a judge and a server outside."""

import json
import re
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
import yaml

from cluster.proc.sandbox import support
from tests.capstan.survival.applications import deployment, service
from tests.proc.harness import Shell

pytestmark = pytest.mark.proc
TOKEN = "open-sesame-4711"
SERVER = f"""
import os, signal, sys, urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.answer(200, b"ok")

    def do_POST(self):
        order = self.rfile.read(int(self.headers["Content-Length"]))
        print("asked with", self.headers["Authorization"], flush=True)
        if os.getenv("BANK"):
            urllib.request.urlopen(os.environ["BANK"]).read()
        self.answer(201 if self.headers["Authorization"] == "Bearer " + {TOKEN[::-1]!r}[::-1] else 401, order)

    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8080), Handler).serve_forever()
"""
ORDER = {"method": "POST", "path": "/orders", "body": "tea", "status": 201, "text": "tea"}
ASK = "import urllib.request; urllib.request.urlopen('http://web:8080/', timeout=3)"


@pytest.fixture
def shell(tmp_path, own_network):
    if why := support.unavailable():
        pytest.skip(f"namespaces are forbidden: {why}")
    return Shell(tmp_path)


def write(shell, replicas=2, env=(), **settings):
    container = {
        "image": "python:3.12-slim",
        "command": ["python", "-c", SERVER],
        "env": [{"name": name, "value": value} for name, value in env],
        "readinessProbe": {"httpGet": {"path": "/", "port": 8080}, "periodSeconds": 1, "timeoutSeconds": 5},
        "lifecycle": {"preStop": {"sleep": {"seconds": 4}}},
    }
    strategy = {"type": "Recreate"} if replicas == 1 else {}
    objects = deployment(replicas=replicas, container=container, strategy=strategy), service("web", {"port": 8080})
    shell.file("app.yaml", yaml.safe_dump_all(objects))
    request = ORDER | {"headers": {"Authorization": f"Bearer {TOKEN}"}}
    stated = {"survive": 1, "cluster": {"nodes": 2}, "services": {"web": {"request": request}}}
    shell.file("survive.yaml", yaml.safe_dump(stated | settings))


def survive(shell, *options):
    done = shell.attempt(
        "survive", "app.yaml", "--world", "proc", "--jobs", "1", "--out", "answer", "-o", "json", *options
    )
    assert TOKEN not in done.text
    return done, json.loads(done.out or "{}")


@pytest.mark.soak
def test_a_hook_spares_only_new_connections_and_the_token_is_in_no_file(shell, tmp_path):
    write(shell)
    done, answer = survive(shell, "--faults", "rollout")
    assert (done.status, answer["services"]) == (0, {"web": "POST /orders at port 8080"}), done.text
    cell = answer["table"][0]["services"]["web"]
    assert (cell["outcome"], cell["keptConnections"]) == ("degraded", True)
    assert [finding["id"] for finding in answer["findings"]] == ["closes-kept-connections/web"]
    assert [file.name for file in (tmp_path / "answer").iterdir() if TOKEN in file.read_text()] == []


@pytest.mark.soak
def test_the_judges_exit_status_is_the_cell(shell, tmp_path):
    write(shell, replicas=1, judge={"command": [sys.executable, "-c", ASK]}, within="1m")
    done, answer = survive(shell, "--faults", "kill,control-plane")
    assert [row["services"]["your judge"]["text"] for row in answer["table"]] == ["failed with status 1", "passed"]
    assert done.status == 1
    assert "Error" in (tmp_path / "answer/kill-web-judge.log").read_text()


@pytest.mark.soak
def test_a_judge_reaches_both_a_dependency_and_the_callers_that_have_lost_it(shell):
    judge = {"command": [sys.executable, "-c", f"{ASK}; {ASK.replace('web', 'bank')}"]}
    write(shell, replicas=1, env=[("BANK", "http://bank:8080/")], judge=judge)
    bank = deployment("bank", 1, container={"image": "python:3.12-slim", "command": ["python", "-c", SERVER]})
    objects = [*yaml.safe_load_all((shell.folder / "app.yaml").read_text()), bank, service("bank", {"port": 8080})]
    shell.file("app.yaml", yaml.safe_dump_all(objects))
    done, answer = survive(shell, "--faults", "away")
    assert [row["services"]["your judge"]["text"] for row in answer["table"]] == ["passed"], done.text


@pytest.mark.soak(command="sleep 100")
@pytest.mark.parametrize(
    ("command", "said"),
    [
        ("echo no such page; exit 3", r"survive.yaml:\d+: nothing is known.* exit status 3.*answer/judge.log"),
        ("sleep 100", r"survive.yaml:\d+: nothing is known.* did not end within 2s; give its requests a timeout"),
    ],
    ids=["fails", "hangs"],
)
def test_a_judge_that_does_not_pass_without_a_fault_leaves_the_answer_unknown(shell, command, said):
    write(shell, judge={"command": ["sh", "-c", command], "within": "2s"})
    done, _ = survive(shell, "--faults", "kill")
    assert done.status == 2
    assert re.search(said, done.text), done.text


class Bank(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.mark.soak
def test_a_call_without_a_timeout_to_a_server_outside_is_named(shell):
    with ThreadingHTTPServer(("127.0.0.1", 0), Bank) as bank:
        threading.Thread(target=bank.serve_forever, daemon=True).start()
        address = f"host.capstan.internal:{bank.server_port}"
        write(shell, env=[("BANK", f"http://{address}/")], outside=[address], within="3s")
        done, answer = survive(shell, "--faults", "away")
        bank.shutdown()
    assert done.status == 1, done.text
    assert answer["findings"][0]["id"] == f"call-without-timeout/web/{address}"
