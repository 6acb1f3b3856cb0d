"""An application whose port the user's machine has fails on `loopback`, and works once the advice is followed."""

import json
import re
import socket

import pytest

from tests.proc.harness import Shell

pytestmark = [pytest.mark.proc, pytest.mark.soak]

APPLICATION = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: python
        command: [python3, -m, http.server, "PORT"]
        readinessProbe: {httpGet: {port: PORT}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: PORT}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: closed}
spec: {podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.240.254.1/32}}]}]}
"""
SCENARIO = """
capstan: 1
name: web
title: The server answers
worlds: [proc]
cluster: {profile: fast, masters: 1, workers: 1, dns: false, objects: [web.yaml]}
workloads:
- {type: http, name: outside, clients: 1, rate: 10, timeout: 20s, options: {service: web}}
- {type: tcp, name: on-a-node, at: worker-0, clients: 1, rate: 10, timeout: 20s, options: {service: web}}
timeline:
- {await: endpoints web = 1, within: 1s}
- {await: operations ok >= 10, within: 30s}
steadyState: {conditions: [CONDITION], within: 60s}
duration: 1s
settle: 0s
checks: [{availability: {atLeast: 100%}}]
"""


@pytest.fixture
def shell(tmp_path, own_network):
    with socket.create_server(("0.0.0.0", 0)) as taken:  # in the test's own network namespace
        (tmp_path / "web.yaml").write_text(APPLICATION.replace("PORT", str(taken.getsockname()[1])))
        yield Shell(tmp_path)


def advice(text):
    assert "Address already in use" in text, text
    return re.search(r"`(--pod-network \w+)`", text)[1].split()


def test_run_names_the_private_network_and_holds_on_it(shell, tmp_path):
    (tmp_path / "run.yaml").write_text(SCENARIO.replace("CONDITION", "pods app=web restarts >= 1"))
    failed = shell.attempt("run", "run.yaml", "--no-report")
    (tmp_path / "run.yaml").write_text(SCENARIO.replace("CONDITION", "endpoints web = 1"))
    done = shell.attempt("run", "run.yaml", "--no-report", "-o", "json", *advice(failed.text))
    assert json.loads(done.out)["outcome"] == "holds", done.text


@pytest.mark.timeout(600)
def test_survive_names_the_private_network_and_answers_on_it(shell):
    words = "survive", "web.yaml", "--world", "proc", "--faults", "kill", "--jobs", "1", "-o", "json"
    failed = shell.attempt(*words, "--pod-network", "loopback")
    answer = json.loads(shell.attempt(*words, *advice(failed.text)).out)
    assert (answer["podNetwork"], [row["fault"] for row in answer["table"]]) == ("private", ["kill"])
