"""Runs docs/course/networking-lessons.md in a cluster with all add-ons, and a foreign watch under faults."""

import json
import queue
import shutil
import subprocess
import sys
import threading
import time
from datetime import UTC, datetime

import pytest

from capstan.scenario.parse_context import MANIFESTS
from cluster.config.addresses import machine_ip
from cluster.faults import rules as faults
from cluster.pki.ca import Subject, create_ca, issue_certificate
from cluster.proc.layout import Layout
from cluster.proc.network import seccomp
from cluster.supervisor.control_protocol import call_blocking
from nodes.network.ports import local_port
from tests.kubectl.kubectl import cluster
from tests.kubectl.row import row
from tests.proc.harness import LAUNCH, PATIENCE, shows
from tests.subnets import SUBNET

pytestmark = [
    pytest.mark.proc,
    pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable()),
    pytest.mark.skipif(not shutil.which("curl"), reason="no curl on PATH"),
]
# This sends nothing. It makes sure that no query will reach the machine's own server.
NAME_SERVER = "import socket; s = socket.socket(2, 2); s.connect(('127.0.0.1', 53)); print(s.getpeername())"
RUN_ON = ("run-on", "--cluster-dns", "worker-1", "--")


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory, pod_network):
    options = "--workers=2 --dns --ingress --cloud"
    with cluster(tmp_path_factory.mktemp("addons"), *options.split(), *pod_network.options) as one:
        names = ("blue-and-green", "lesson-services", "lesson-ingress", "lesson-gateway")
        one.check(row("apply " + " ".join(f"-f '{MANIFESTS / name}.yaml'" for name in names), hides="Warning"))
        yield one


def curl(words, text):
    command = ["curl", "-q", "--noproxy", "*", "-sim", "10", *words.split()]
    return shows(text, lambda: subprocess.run(command, text=True, capture_output=True).stdout)


class User:
    def __init__(self, shell, plan):
        self._shell, self.plan = shell, plan

    def run(self, *words):
        return self._shell.attempt(*words).text

    def get(self, what, text=""):
        return json.loads(shows(text, lambda: self.run("get", *what.split(), "-o", "json")))

    def status(self, what):
        """Waits until the object has the address of a load balancer."""
        return self.get(what, '"' + self.plan.load_balancer_cidr.removesuffix("0/24"))["status"]

    def address(self, what):
        return self.plan.as_shell_reaches(self.status(what)["loadBalancer"]["ingress"][0]["ip"])

    def in_pod(self, command, text):
        shows(text, lambda: self.run("exec", "client", "--", "sh", "-c", command))


@pytest.fixture
def user(kubectl, pod_network, monkeypatch):
    monkeypatch.chdir(kubectl.folder)
    one = User(kubectl.shell, pod_network.plan)
    one.in_pod("echo [$(grep ^nameserver /etc/resolv.conf)]", f"[nameserver {one.plan.dns_ip}]")
    yield one
    one.run("heal")


@pytest.mark.soak(pod_network="private")
def test_services_and_their_names(user):
    for name, pod in {"blue": "blue", "members": "blue", "alias": "green", "public:8080": "blue"}.items():
        user.in_pod(f"curl -sm 10 {name}", f"pod: {pod}")
    user.in_pod("curl -sm 10 broken; echo status $?", "status 7")
    server = "cat /etc/resolv.conf" if user.plan.private else f'{sys.executable} -ISc "{NAME_SERVER}"'
    script = f'{server} | grep -q {user.plan.dns_ip} && curl --noproxy "*" -sm 10 green'
    shows("pod: green", lambda: user.run(*RUN_ON, "sh", "-c", script))


@pytest.mark.soak(pod_network="private")
def test_a_load_balancer_with_the_policy_local_and_an_external_address(kubectl, user, pod_network):
    page = curl(f"{user.address('service public')}:8080", f"client: {pod_network.outside}")
    port = user.get("service public")["spec"]["healthCheckNodePort"]
    for node in ("worker-0", "worker-1"):
        health = "200 OK" if node in page else "503 Service"
        curl(f"{machine_ip(SUBNET, node)}:{port}/healthz", health)
        user.in_pod(f"curl -sim 10 {user.plan.machine_ip(node)}:{port}/healthz", health)
    shows("(1 of 1 healthy)", lambda: user.run("trace", "outside", "svc/public"))
    kubectl.check(
        row(f"expose deployment green --name=own --port=8080 --target-port=80 --external-ip=127.{SUBNET}.13.1")
    )
    curl(f"127.{SUBNET}.13.1:8080", "pod: green")


def test_an_ingress_and_a_gateway(user):
    front = f"{user.address('ingress shop')}:{local_port(80)}"
    curl(f"-H Host:shop.test {front}/new/x", "pod: green")
    curl(f"-H Host:shop.test -H X-Canary:never {front}", "pod: blue")
    curl(f"-H Host:other.test {front}", "404 Not Found: no Ingress")
    curl(f"-H Host:app.test -H X-Version:green {front}", "pod: green")
    curl(f"-H Host:app.test {front}/old/x?y", "Location: http://app.test/new/x?y")
    own = user.plan.as_shell_reaches(user.status("gateway front")["addresses"][0]["value"])
    curl(f"-H Host:app.test -H X-Version:green {own}:{local_port(80)}", "pod: green")
    curl(f"-H Host:shop.test {own}:{local_port(80)}", "404 Not Found: no HTTPRoute of the Gateway default/front")
    user.get("gateway front", '"reason": "Programmed"')
    user.get("httproute app", '"reason": "Accepted"')
    user.get("events", "Scheduled for sync")


@pytest.mark.soak(pod_network="private")
def test_tls_by_name_also_from_new_pods_of_the_controller(kubectl, user):
    now, ip, port = datetime.now(UTC), user.address("ingress shop"), local_port(443)
    ca = create_ca("test", now, 1)
    pair = issue_certificate(ca, Subject("safe"), now, 1, ("safe.test",))
    for name, data in {"ca": ca.cert, "cert": pair.cert, "key": pair.key}.items():
        (kubectl.folder / name).write_bytes(data)
    assert "deleted" in user.run("delete", "pods", "-n", "kube-system", "-l", "k8s-app=kube-ingress")
    kubectl.check(row("create secret tls safe --cert=cert --key=key"))
    kubectl.check(row("create ingress safe --class=nginx --rule=safe.test/=blue:80,tls=safe --rule=b.test/=broken:80"))
    curl(f"--cacert ca --resolve safe.test:{port}:{ip} https://safe.test:{port}", "x-forwarded-proto: https")
    curl(f"-H Host:safe.test {ip}:{local_port(80)}", "Location: https://safe.test/")
    curl(f"-k -H Host:b.test https://{ip}:{port}", "503 Service Unavailable: the Service default/broken has no ready")


@pytest.mark.soak(pod_network="private")
def test_policies_close_everything_but_three_ways(user):
    blue = user.get("service blue")["spec"]["clusterIP"]
    user.run("apply", "-f", str(MANIFESTS / "lesson-policies.yaml"))
    shows("denied", lambda: user.run("trace", "pod/client", "svc/green"))
    user.in_pod("curl -sm 5 blue", "pod: blue")
    curl(f"-H Host:shop.test {user.address('ingress shop')}:{local_port(80)}/new", "pod: green")
    user.run("delete", "networkpolicy", "allow-dns")
    shows("denied", lambda: user.run("trace", "pod/client", "svc/kube-system/kube-dns", "--udp"))
    user.in_pod("nslookup -timeout=0.3 blue", "no servers could be reached")
    user.in_pod(f"curl -sm 5 {blue}", "pod: blue")
    user.run("delete", "networkpolicy", "--all")


@pytest.mark.soak(pod_network="private")
def test_a_foreign_watch_is_late_frozen_loses_an_event_and_is_half_open(kubectl, user):
    control, events = Layout.of(kubectl.config.parent).control, queue.Queue()

    def create_under(rule, name):
        (id,) = call_blocking(control, "fault", rules=[faults.to_data(rule)])["ids"]
        user.run("create", "namespace", name)
        shows("True", lambda: str(any(count[2] for count in call_blocking(control, "evidence").get(id, ()))))

    def following(timeout=PATIENCE):
        return json.loads(events.get(timeout=timeout))["object"]["metadata"]["name"]

    others = ",".join(f"metadata.name!={each['metadata']['name']}" for each in user.get("namespaces")["items"])
    path = f"/api/v1/namespaces?watch=true&fieldSelector={others}"
    command = [sys.executable, LAUNCH, *RUN_ON, kubectl.path, "get", "--raw", path]
    back = {"src": ("master-0",), "dst": ("worker-1",), "kinds": ("tcp.*",)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=kubectl._env()) as watch:
        reader = threading.Thread(target=lambda: [events.put(line) for line in watch.stdout])
        reader.start()
        try:
            user.run("create", "namespace", "first")
            assert following() == "first"
            began = time.monotonic()
            create_under(faults.Delay(**back, seconds=1), "late")
            assert (following(), time.monotonic() - began > 1) == ("late", True)
            user.run("heal")
            create_under(faults.ApiFault(way="missed", users=("kubernetes-admin",)), "lost")
            user.run("heal")
            create_under(faults.Partition(**back), "frozen")
            with pytest.raises(queue.Empty):
                following(0.5)
            user.run("heal")
            assert following() == "frozen"
            create_under(faults.HalfOpen(("worker-1",), ("master-0",)), "never")
            with pytest.raises(queue.Empty):
                following(0.5)
            assert watch.poll() is None
        finally:
            watch.terminate()
            reader.join()
