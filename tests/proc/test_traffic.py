"""The data path as programs in pods see it, on both pod networks.

Pods a and b are on worker-0, c on worker-1; Services select b and c.
A time is only ever a lower limit, and a short timeout stands only where no answer may come."""

import json
import os
import signal
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.config.addresses import machine_ip
from cluster.faults import rules as faults
from cluster.faults.protocol_rules import DnsFault, HttpFault
from cluster.proc.journal import read_all
from cluster.proc.layout import Layout
from cluster.proc.network import seccomp
from nodes.network.ports import local_port
from tests.proc import silent_peers
from tests.proc.harness import until
from tests.proc.own_network import ELSEWHERE
from tests.proc.traffic import NEVER, Cluster, from_outside, pod, service
from tests.subnets import OTHER_SUBNET, SUBNET, free_ports, free_subnet

pytestmark = [pytest.mark.proc, pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())]

ACROSS = {"src": ("worker-0",), "dst": ("worker-1",)}
WORKERS = [machine_ip(SUBNET, f"worker-{i}") for i in range(2)]
NO_WAY_OUT = {"CAPSTAN_NETWORK": "", "CAPSTAN_INTERCEPT": "off", "CAPSTAN_POD_IP": "", "CAPSTAN_POD": "default/b"}
"""Variables with which a client tries to turn interception off. They must not take it out of any fault or policy."""


@pytest.fixture(scope="module")
def shared(tmp_path_factory, pod_network):
    cluster = Cluster(tmp_path_factory.mktemp("traffic"))
    with cluster.up("--workers", "2", *pod_network.options):
        cluster.apply(service("dns", 53, selector={"name": "c"}))
        cluster.apply(
            *(pod("a", "worker-0", "client", **NO_WAY_OUT), pod("b", "worker-0", "web"), pod("c", "worker-1", "web")),
            service("web"),
            service("far", selector={"name": "c"}, type="NodePort"),
            service("sticky", sessionAffinity="ClientIP", type="NodePort"),
            service("local", internalTrafficPolicy="Local", externalTrafficPolicy="Local", type="NodePort"),
            service("empty", selector={"app": "none"}),
        )
        until(cluster.learn_addresses)
        until(lambda: cluster.servers("a", "web") == {"b", "c"})
        until(lambda: {cluster.outcome(p, s) for p in "ac" for s in ("far", "sticky", "local")} == {"open"})
        until(lambda: cluster.do("a", "ask", cluster.ip["dns"], 53).startswith("c "))
        yield cluster


@pytest.fixture
def cluster(shared):
    yield shared
    shared.control("heal")


def exposed(cluster, pod_network, name):
    """Returns the address at which the user's shell reaches a Service. On `private` only a NodePort leads in."""
    return (WORKERS[0], cluster.specs[name]["ports"][0]["nodePort"]) if pod_network.private else (cluster.ip[name], 80)


@pytest.mark.parametrize("target", ["c", "far"])
def test_a_server_on_port_80_sees_the_clients_pod(cluster, pod_network, target):
    ip, expected = cluster.ip[target], f"c {cluster.ip['a']}"
    assert cluster.do("a", "ask", ip) == expected
    assert cluster.do("a", "ask", ip, timeout=None) == expected, "a blocking socket"
    assert cluster.do("a", "ask", f"::ffff:{ip}") == expected
    assert cluster.do("a", "ask", ip, 80 if pod_network.private else local_port(80)) == expected
    assert cluster.do("a", "udp", ip) == cluster.do("a", "udp", ip, connected=True) == f"{expected} x"


SCRAPE = """
import http.client, ssl
def scrape(ip, path, timeout):
    folder = "/var/run/secrets/kubernetes.io/serviceaccount/"
    tls = ssl.create_default_context(cafile=folder + "ca.crt")
    connection = http.client.HTTPSConnection(ip, 10250, timeout=timeout, context=tls)
    try:
        connection.request("GET", path, headers={"Authorization": "Bearer " + open(folder + "token").read()})
        return connection.getresponse().read().decode()
    except TimeoutError:
        return "timeout"
"""


def test_a_pod_scrapes_a_kubelet_with_its_token_unless_a_fault_names_that(cluster):
    def scrape(path, timeout=30):
        return cluster.evaluate("a", f"{SCRAPE}scrape({ip!r}, {path!r}, {timeout})")

    head = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "scrape"}}
    rule = {"apiGroups": [""], "resources": ["nodes/metrics"], "resourceNames": ["worker-1"], "verbs": ["get"]}
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "scrape"}
    account = {"kind": "ServiceAccount", "namespace": "default", "name": "default"}
    binding = {**head, "kind": "ClusterRoleBinding", "roleRef": role, "subjects": [account]}
    cluster.apply({**head, "kind": "ClusterRole", "rules": [rule]}, binding)
    ip = cluster.data("get", "pod", "c")["status"]["hostIP"]
    spent = cluster.evaluate("c", "import os\nwhile os.times().user < 0.05: pass\nos.times().user")
    lines = scrape("/metrics/cadvisor").splitlines()
    (cpu,) = (line for line in lines if line.startswith("container_cpu_usage_seconds_total") and 'pod="c"' in line)
    assert spent <= float(cpu.split()[1]) <= cluster.evaluate("c", "sum(os.times()[:4])") + 1
    assert scrape("/pods").startswith("Forbidden (user=system:serviceaccount:default:default")
    cluster.fault(faults.Partition(src=("worker-0",), dst=("kubelet-1",)))
    assert scrape("/metrics", NEVER) == "timeout"
    assert cluster.do("a", "ask", cluster.ip["c"]).startswith("c ")


def test_localhost_is_the_own_pod(cluster):
    assert [cluster.do(name, "ask", "127.0.0.1")[0] for name in "ab"] == ["a", "b"]


def test_a_plain_process_has_its_localhost_and_port_53_is_its_name_server(tmp_path):
    """Under the runtime `process` a pod reads the machine's resolv.conf, so its queries are diverted."""
    cluster = Cluster(tmp_path)
    with free_subnet() as subnet, cluster.up("--runtime", "process", "--subnet", subnet):
        server = f"127.{subnet}.240.53"
        cluster.apply(service("dns", 53, selector={"name": "c"}, clusterIP=server))
        cluster.apply(pod("a", "worker-0", "client", CAPSTAN_NAMESERVER=server), pod("c", "worker-0", "web"))
        until(cluster.learn_addresses)
        seen = f"c {cluster.ip['a']}"
        until(lambda: cluster.do("a", "ask", server, 53) == seen)
        assert [cluster.do(name, "ask", "127.0.0.1")[0] for name in "ac"] == ["a", "c"]
        assert cluster.do("a", "udp", "127.0.251.1", 53, connected=True) == f"{seen} x"
        for asked in (server, "127.0.251.1"):
            assert cluster.do("a", "batch", "musl", asked, 53) == [f"{seen} xy"] * 2


def test_port_forward_reaches_a_pods_localhost(cluster):
    assert [cluster.forward(name, 9001) for name in "ab"] == ["a 127.0.0.1", "b 127.0.0.1"]
    assert cluster.do("a", "ask", cluster.ip["b"], 9001) == "ConnectionRefusedError"


@pytest.mark.parametrize("how", ["sendmsg", "sendmmsg"])
@pytest.mark.parametrize("target", ["c", "far"])
def test_every_way_to_send_a_datagram_has_its_sender(cluster, how, target):
    assert cluster.do("a", "batch", how, cluster.ip[target]) == [f"c {cluster.ip['a']} xy"] * 2
    cluster.fault(faults.Partition(src=("pod/default/a",), dst=("pod/default/c",)))
    assert cluster.do("a", "batch", how, cluster.ip[target], timeout=NEVER) == "TimeoutError"


def test_musl_gets_its_answers_from_where_it_has_asked(cluster):
    assert cluster.do("a", "batch", "musl", cluster.ip["dns"], 53) == [f"c {cluster.ip['a']} xy"] * 2


def test_egress_policies_hold_for_what_leaves_the_cluster(cluster, pod_network):
    outside, port = ELSEWHERE if pod_network.private else f"127.{OTHER_SUBNET}.9.9", free_ports(1)[0]
    machine = pod_network.plan.as_pods_reach("127.0.0.1")
    spec = {"podSelector": {"matchLabels": {"name": "a"}}, "policyTypes": ["Egress"]}
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "e"}, "spec": spec}
    with (
        socket.create_server((outside, port)),
        socket.create_server(("127.0.0.1", port)),
        socket.socket(type=socket.SOCK_DGRAM) as udp,
    ):
        udp.bind((outside, port))
        assert [cluster.do("a", "connect", ip, port) for ip in (outside, machine)] == ["open"] * 2
        spec["egress"] = [{"to": [{"ipBlock": {"cidr": f"{machine}/32"}}]}]
        cluster.apply(policy)
        try:
            until(lambda: cluster.outcome("a", "b") == "denied")
            assert cluster.do("a", "connect", outside, port, timeout=NEVER) == "TimeoutError"
            assert cluster.do("a", "connect", machine, port) == "open"
            for connected in (False, True):
                assert cluster.do("a", "udp", outside, port, timeout=0.01, connected=connected) == "TimeoutError"
            cluster.do("b", "udp", outside, port, timeout=0.01, connected=True, text="from b")
            data, (sender, _) = udp.recvfrom(9)
            assert data == b"from b", "the first to arrive"
            assert sender == (outside if pod_network.private else cluster.ip["b"])
        finally:
            cluster.run("delete", "networkpolicy", "e")
        until(lambda: cluster.outcome("a", "b") == "open")


def test_connect_itself_is_refused(cluster):
    assert cluster.do("a", "udp", cluster.ip["c"], 81, connected=True) == "ConnectionRefusedError"
    assert cluster.do("a", "udp", cluster.ip["empty"], connected=True) == "ConnectionRefusedError"
    assert cluster.do("a", "connect", cluster.ip["c"], 81) == "ConnectionRefusedError"
    assert cluster.do("a", "connect", cluster.ip["empty"]) == "ConnectionRefusedError"


def test_a_connect_that_outlasts_a_cut_is_refused_if_no_server_listens(cluster):
    id = cluster.fault(faults.Partition(**ACROSS))
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(cluster.do, "a", "connect", cluster.ip["c"], 81, timeout=None)
        until(lambda: cluster.control("evidence").get(id))
        cluster.control("heal")
        assert waiting.result() == "ConnectionRefusedError"


@pytest.mark.soak(pod_network="private", rule=faults.Loss(**ACROSS))
@pytest.mark.parametrize("rule", [faults.Partition(**ACROSS), faults.Loss(**ACROSS)], ids=["cut", "loss"])
def test_a_cut_holds_open_and_new_connections_until_it_heals(cluster, rule):
    cluster.do("a", "connect", cluster.ip["c"])
    id = cluster.fault(rule)
    assert cluster.do("a", "say", "held\n", timeout=NEVER) == "TimeoutError"
    assert cluster.do("a", "connect", cluster.ip["far"], timeout=NEVER) == "TimeoutError"
    assert cluster.do("a", "udp", cluster.ip["far"], timeout=NEVER) == "TimeoutError"
    assert cluster.do("a", "ask", cluster.ip["b"]).startswith("b ")
    expected = [
        ["pod/default/a", "tcp:pod/default/c", 2, 0],
        ["pod/default/a", "udp:pod/default/c", 1, 0],
        ["pod/default/b", "tcp:pod/default/c", 1, 0],
    ]
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(cluster.do, "b", "ask", cluster.ip["c"], timeout=None)
        until(lambda: sorted(map(list, cluster.control("evidence")[id])) == expected)
        cluster.control("heal")
        assert waiting.result() == f"c {cluster.ip['b']}"
    assert cluster.do("a", "say", "").endswith(" held")


@pytest.mark.parametrize(
    ("rule", "size", "at_least"),
    [
        (faults.Delay(**ACROSS, seconds=0.1, both=True), 1, 0.19),
        (faults.Bandwidth(**ACROSS, bytes_per_second=200_000), 10_000, 0.2),
        (faults.DropNth(**ACROSS, n=1), 1, 0.19),
        (faults.Reorder(**ACROSS, both=True, window=0.02), 300_000, 0.02),
    ],
    ids=lambda value: getattr(value, "TYPE", ""),
)
def test_an_open_connection_gets_slow_and_loses_nothing(cluster, rule, size, at_least):
    cluster.do("a", "connect", cluster.ip["far"])
    cluster.do("a", "say")
    cluster.fault(rule)
    text = ",".join(map(str, range(size)))
    answer, seconds = cluster.timed("a", "say", text + "\n")
    assert answer.split()[2] == text
    assert seconds >= at_least


def test_datagrams_come_twice(cluster):
    cluster.fault(faults.Duplicate(**ACROSS))
    assert cluster.do("a", "udp", cluster.ip["far"], answers=2).count("x") == 2


def test_reset_and_half_open(cluster):
    cluster.do("a", "connect", cluster.ip["c"])
    cluster.run("strike", "{reset: 100%, from: 'pod:a', for: 100ms}")
    assert cluster.do("a", "say") == "ConnectionResetError"
    cluster.do("a", "connect", cluster.ip["c"])
    cluster.do("a", "say")
    cluster.fault(faults.HalfOpen(**ACROSS))
    assert cluster.do("a", "say", timeout=NEVER) == "TimeoutError"
    assert cluster.do("a", "ask", cluster.ip["c"]).startswith("c ")
    cluster.control("heal")
    assert cluster.do("a", "say") == "ConnectionResetError"


def test_dns_and_http_faults_reach_only_their_pods_and_also_open_connections(cluster):
    request = "GET /a HTTP/1.1\r\nHost: c\r\n\r\n"
    cluster.do("a", "connect", cluster.ip["far"])
    cluster.do("a", "say")
    cluster.fault(DnsFault(src=("pod/default/a",), kinds=("db",)))
    cluster.fault(HttpFault(dst=("pod/default/c",), phase="request", port=80, set_path="/b", seconds=0.1))
    answer, seconds = cluster.timed("a", "say", request)
    assert "GET /b HTTP/1.1" in answer
    assert seconds >= 0.1
    assert cluster.do("a", "ask", cluster.ip["c"]).startswith("c "), "what is no HTTP passes"
    asked = [("a", "db"), ("a", "web"), ("b", "db")]
    assert [cluster.do(pod, "lookup", cluster.ip["dns"], name) for pod, name in asked] == [2, None, None]
    assert [(f["hit"], f["passed"]) for f in json.loads(cluster.run("faults", "-o", "json"))] == [(1, 1), (1, 0)]
    cluster.fault(HttpFault(dst=("pod/default/c",), phase="request", abort=True))
    cluster.do("a", "connect", cluster.ip["far"])
    assert cluster.do("a", "say", request) == "ConnectionResetError"


def test_a_delay_is_never_shorter_than_its_name(cluster):
    """An event loop whose clock counts whole milliseconds would end some of these too soon."""
    cluster.fault(HttpFault(dst=("pod/default/c",), phase="request", seconds=0.01))
    for _ in range(100):
        cluster.do("a", "connect", cluster.ip["far"])
        assert cluster.timed("a", "say", "GET / HTTP/1.1\r\nHost: c\r\n\r\n")[1] >= 0.01


def test_a_fault_on_one_pod_in_faults_and_trace(cluster):
    cluster.run("delay", "100ms", "--from", "pods:name=b")
    assert cluster.timed("a", "ask", cluster.ip["b"])[1] >= 0.19, "handshake and answer, on one machine"
    cluster.do("a", "ask", cluster.ip["c"])
    way = json.loads(cluster.run("trace", "pod:a", "svc/local", "-o", "json"))
    steps = [(hop["step"], hop["seconds"], len(hop["faults"])) for hop in way["hops"]]
    assert steps == [("service", 0, 0), ("link", 0, 0), ("server", 0, 0), ("link", 0.1, 1)]
    assert cluster.run("faults").split()[-3:] == ["1", "0", "1/1"]


def test_an_isolation_holds_for_clients_outside_and_for_run_on(cluster, pod_network):
    script = (
        "import socket, sys\nfor ip, port in {}: s = socket.socket(); s.settimeout({}); print(s.connect_ex((ip, port)))"
    )
    targets = [(cluster.ip["b"], 80), (machine_ip(SUBNET, "balancer"), 6443)]
    run_on = ("run-on", "worker-1", "--", sys.executable, "-IS", "-c")
    assert cluster.run(*run_on, script.format(targets, 20) + "\nsys.exit(7)", status=7).split() == ["0", "0"]
    seen = pod_network.plan.machine_ip("worker-0") if pod_network.private else pod_network.outside
    assert from_outside(*exposed(cluster, pod_network, "far")) == f"c {seen}"
    cluster.run("isolate", "worker-1", "--kind", "tcp.*")
    assert cluster.run(*run_on, script.format(targets, NEVER)).split() == ["11", "11"]
    with pytest.raises(TimeoutError):
        from_outside(*exposed(cluster, pod_network, "far"), NEVER)


def test_exec_is_in_the_pods_network(cluster):
    script = (
        f"import socket; s = socket.create_connection(('{cluster.ip['far']}', 80)); s.send(b'\\n'); print(s.recv(99))"
    )
    assert f"c {cluster.ip['b']} " in cluster.run("exec", "b", "--", sys.executable, "-IS", "-c", script)


def test_affinity_and_traffic_policies(cluster, pod_network):
    assert len(cluster.servers("a", "sticky")) == 1
    assert len({from_outside(*exposed(cluster, pod_network, "sticky")) for _ in range(30)}) == 1
    assert (cluster.servers("a", "local"), cluster.servers("c", "local")) == ({"b"}, {"c"})
    far, local = (cluster.specs[name]["ports"][0]["nodePort"] for name in ("far", "local"))
    assert from_outside(WORKERS[0], far) == f"c {pod_network.plan.machine_ip('worker-0')}"
    assert [from_outside(ip, local) for ip in WORKERS] == [f"{name} {pod_network.outside}" for name in "bc"]


def test_rules_outlast_their_proxy_which_applies_a_policy_when_it_is_back(cluster):
    cluster.control("crash", name="proxy-1")
    spec = {
        "podSelector": {"matchLabels": {"app": "web"}},
        "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}], "ports": [{"port": 80}]}],
    }
    cluster.apply(
        {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "p"}, "spec": spec}
    )
    until(lambda: cluster.outcome("a", "b") == "denied")
    assert cluster.do("a", "connect", cluster.ip["b"], timeout=NEVER) == "TimeoutError"
    assert cluster.servers("c", "web") == {"b", "c"}
    assert cluster.do("a", "ask", cluster.ip["far"]).startswith("c "), "worker-1 does not know the policy"
    cluster.control("restart", name="proxy-1")
    until(lambda: cluster.outcome("a", "far") == "denied")
    assert cluster.do("a", "connect", cluster.ip["far"], timeout=NEVER) == "TimeoutError"
    assert cluster.do("b", "udp", cluster.ip["c"], timeout=NEVER) == "TimeoutError"
    table = cluster.run("policy", "table").splitlines()[1:]
    assert [row.split()[1:] for row in table] == [["yes", "no", "no"], ["yes"] * 3, ["yes"] * 3]
    cluster.run("delete", "networkpolicy", "p")
    assert [cluster.do("a", "ask", cluster.ip[name])[0] for name in "bc"] == ["b", "c"]


@pytest.mark.soak(pod_network="private")
def test_a_stopped_data_path_lets_nothing_through_and_is_reported(cluster, pod_network):
    pid = cluster.data_path("status")["pid"]
    os.kill(pid, signal.SIGSTOP)
    try:
        with ThreadPoolExecutor() as pool:
            seconds, error = (1, "TimeoutError") if pod_network.private else (20, "OSError")
            waiting = pool.submit(cluster.do, "a", "ask", cluster.ip["b"], timeout=seconds)
            assert cluster.run("exec", "a", "--", "echo", "started").strip() == "started"
            assert cluster.do("b", "ask", "127.0.0.1").startswith("b ")
            said = (
                cluster.run("status"),
                cluster.run("doctor", status=1),
                cluster.run("trace", "pod/a", "svc/far", status=1),
            )
            assert all("the data path" in text and f"kill -CONT {pid}" in text for text in said), said
            assert waiting.result() == error
    finally:
        os.kill(pid, signal.SIGCONT)
    until(lambda: cluster.do("a", "ask", cluster.ip["b"]).startswith("b "))
    assert "was stopped" in cluster.outages()[0].text


def test_a_data_path_that_was_killed_comes_back_and_knows_the_pods(cluster):
    cluster.fault(faults.Partition(src=("pod/default/a",), dst=("pod/default/b",)))
    os.kill(cluster.data_path("status")["pid"], signal.SIGKILL)
    assert "open" not in {cluster.do("a", "connect", cluster.ip["b"], timeout=0.02) for _ in range(20)}
    until(lambda: cluster.do("a", "ask", cluster.ip["far"], timeout=2) == f"c {cluster.ip['a']}")
    assert cluster.do("a", "connect", cluster.ip["b"], timeout=NEVER) == "TimeoutError"
    assert "(signal 9), and was started again" in cluster.run("status")
    until(lambda: any("ended by itself" in each.text and each.outcome == "unknown" for each in cluster.outages()))


@pytest.mark.soak(pod_network="private")
def test_a_data_path_that_is_back_waits_for_the_policies_of_each_node(cluster):
    cluster.control("crash", name="proxy-1")
    os.kill(cluster.data_path("status")["pid"], signal.SIGKILL)
    until(lambda: cluster.do("a", "ask", cluster.ip["b"], timeout=2).startswith("b "))
    assert cluster.do("a", "connect", cluster.ip["c"], timeout=NEVER) == "TimeoutError"
    cluster.control("restart", name="proxy-1")
    assert cluster.do("a", "ask", cluster.ip["c"]).startswith("c ")


def test_a_peer_behind_a_cut_is_silent(cluster):
    silent_peers.check_a_cut(silent_peers.ClusterLink(cluster))


def test_no_acknowledgement_crosses_a_cut_of_one_direction_or_the_fault_says_so(cluster, pod_network):
    link = silent_peers.ClusterLink(cluster)
    if pod_network.private:
        silent_peers.check_a_cut_of_the_way_back(link)
        return
    cluster.do("a", "connect", cluster.ip["c"])
    link.cut_the_way_back()
    assert cluster.do("a", "say", timeout=NEVER) == "TimeoutError"
    until(lambda: any(record[4] == "acknowledged" for record in read_all(Layout.of(cluster.home))))


def test_a_peer_without_power_is_silent_and_resets_once_it_is_back(cluster):
    silent_peers.check_a_power_cut(silent_peers.ClusterLink(cluster))


def test_node_ports_end_with_their_machine(cluster):
    cluster.control("poweroff", machine="worker-0")
    with pytest.raises(ConnectionRefusedError):
        from_outside(WORKERS[0], cluster.specs["far"]["ports"][0]["nodePort"])
