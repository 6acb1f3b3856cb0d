"""Tests `lab up` with kubectl on a student's Raft, scheduler and proxy, and with an edit that stops a host."""

import json

import pytest

from tests.capstan.course.labs.in_a_cluster import service, solution, workload
from tests.kubectl.kubectl import Kubectl, found
from tests.kubectl.row import until
from tests.proc.harness import SMALL, SUBNET, Shell

pytestmark = [pytest.mark.proc, pytest.mark.soak]

RAISES = """
class ServiceTable(ServiceTable):
    def service(self, old, new):
        raise LookupError("no room")
"""


def test_kubectl_runs_on_solutions_and_status_shows_a_mistake(tmp_path):
    found()
    raft, scheduler, proxy = (solution(tmp_path, lab) for lab in (4, 8, 10))
    shell = Shell(tmp_path)
    options = (*SMALL, "--masters", "4", "--subnet", SUBNET)
    try:
        assert "store is ada's lab 04-disks" in shell.run("lab", "up", raft.name, scheduler.name, proxy.name, *options)
        assert "is up already" in shell.run("lab", "up", scheduler.name, status=2)
        kubectl = Kubectl(shell)
        objects = {"apiVersion": "v1", "kind": "List", "items": [workload("Deployment", "web"), service("web")]}
        kubectl.check(until(f"apply -f {shell.file('web.json', json.dumps(objects))}", "service/web"))
        kubectl.check(until("get pods -o wide", r"Running .* worker-0"))

        with (proxy / "proxy.py").open("a") as file:
            file.write(RAISES)
        line = (proxy / "proxy.py").read_text().count("\n")
        before = shell.control("status")["hosts"]["proxy-0"]["lab"]["code"]
        shell.attempt("restart", "proxy-0")  # it may stop before this command has ended
        broken = f"\nbroken: interface: proxy.py:{line}: LookupError: no room\n"
        shell.shows(broken, "status")
        assert broken in (shell.home / "log" / "proxy-0.log").read_text()

        hosts = shell.control("status")["hosts"]
        assert (hosts["proxy-0"]["state"], hosts["proxy-0"]["boot"]) == ("exit 1", 2)
        assert hosts["proxy-0"]["lab"]["code"] != before
        assert hosts["scheduler-0"]["lab"]["code"].startswith("ada's lab 08-scheduler")
        assert "lab" not in hosts["apiserver-0"]
        assert not list(tmp_path.glob("[!.]*/__pycache__"))
    finally:
        if shell.home.exists():
            shell.run("down", "--wipe")
