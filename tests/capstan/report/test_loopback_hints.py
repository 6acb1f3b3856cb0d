"""Which lines make an explanation name the pod network `private`."""

from dataclasses import replace

import pytest

from capstan.checkers.checker import Verdict
from capstan.history.run import ContainerLog, Meta, ObjectEvent, Run
from capstan.report.explanation import explanation_lines

META = Meta("s", "t", "proc", 0, "raft", 9.0, "", "", runtime="container")
MONGO = "The hosts mongo-0.mongo:27017 and mongo-1.mongo:27017 all map to this node in new configuration"
CERTAIN = [
    MONGO,
    "Failed to get final advertise address: No private IP address found, and explicit IP not provided",
    "==> No private IPv4 address found",
    "[INFO]  agent.server.serf.lan: serf: EventMemberJoin: consul-1 127.0.0.1",
    "==> Multiple private IPv4 addresses found. Please configure one with 'bind' and/or 'advertise'.",
    "iptables v1.8.9 (nf_tables): Could not fetch rule set generation id: Permission denied (you must be root)",
]
LIKELY = [
    "OSError: [Errno 98] Address already in use",
    "Error: listen EADDRINUSE :::3000",
    "eth0: No such device",
    'Device "eth0" does not exist.',
    "ip: can't find device 'eth0'",
    "FATAL: cannot advertise a loopback address",
    "advertised address 127.57.16.2 is not routable",
]
OTHERS = ["listening on 127.57.16.2:80", "eth0 is up", "connect to 127.57.240.9:80 failed", "Permission denied"]


def explained(line, *, ready=False, outcome="unknown", **meta):
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
    pod = {"metadata": {"namespace": "a", "name": "db", "uid": "1"}, "spec": {"containers": []}, "status": status}
    logs = (ContainerLog("a/db", "db", False, ((1.0, line),)),)
    run = Run(replace(META, **meta), "", events=(ObjectEvent(0.5, "Pod", "ADDED", pod),), logs=logs)
    return "\n".join(explanation_lines(run, Verdict(outcome, "")))


@pytest.mark.parametrize("line", [*CERTAIN, *LIKELY, *OTHERS])
def test_a_line_is_a_hint_by_its_words_and_the_state_of_its_pod(line):
    assert ("--pod-network private" in explained(line)) == (line not in OTHERS)
    assert ("--pod-network private" in explained(line, ready=True)) == (line in CERTAIN)


def test_the_hint_comes_first_and_quotes_the_line():
    text = explained(MONGO, ready=True)
    assert text.startswith("The pod network may be the cause:")
    assert f"| {MONGO}" in text


@pytest.mark.parametrize("run", [{"pod_network": "private"}, {"runtime": "process"}, {"outcome": "holds"}])
def test_there_is_no_hint_where_it_would_not_help(run):
    assert "pod network" not in explained(MONGO, **run)


def test_the_hint_takes_the_place_of_the_advice_to_check_a_clients_password():
    def of_client(line):
        finals = {"clients": {"w": {"problem": "the client could not open", "names": ["w-0"]}}}
        logs = (ContainerLog("", "w-0", False, ((1.0, line),)),)
        run = Run(replace(META, own_clients={"w": "register"}), "", finals=finals, logs=logs)
        text = "\n".join(explanation_lines(run, Verdict("unknown", "")))
        return "--pod-network private" in text, "password" in text

    assert (of_client(MONGO), of_client("timed out")) == ((True, False), (False, True))
