"""What pods have only on the pod network `private`. tests/proc/test_traffic.py has what holds on both networks.

Pods a and b are on worker-0, and c is on worker-1. A short timeout stands only where no answer may come."""

import errno
import fcntl
import itertools
import os
import re
import shlex
import shutil
import signal
import socket
import struct
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from cluster.config.address_plan import ROUTER, USERS_MACHINE
from cluster.config.addresses import MACHINE_NAME, machine_ip
from cluster.faults import rules as faults
from cluster.proc.layout import Layout
from cluster.proc.netns import client as netns
from tests.kubectl.kubectl import Kubectl
from tests.kubectl.row import row
from tests.lanes import ROOT
from tests.proc.harness import until
from tests.proc.traffic import NEVER, Cluster, from_outside, pod, service, webhook_objects
from tests.subnets import OTHER_SUBNET, SUBNET, free_ports

pytestmark = pytest.mark.proc

NODES = ["10.240.1.1", "10.240.1.2"]
ON_LOOPBACK = [machine_ip(SUBNET, f"worker-{i}") for i in range(2)]
ACROSS = {"src": ("worker-0",), "dst": ("worker-1",)}
NET_ADMIN = {"securityContext": {"capabilities": {"add": ["NET_ADMIN"]}}}
PATH = os.pathsep.join(("/usr/sbin", "/sbin", os.defpath))
IP, IPTABLES = (shutil.which(name, path=PATH) for name in ("ip", "iptables"))
needs_ip = pytest.mark.skipif(not IP, reason="no ip (Debian: iproute2)")


def agent(name, node="worker-0", container=(), **spec):
    made = pod(name, node, name)
    made["spec"] |= spec
    made["spec"]["containers"][0].update(container)
    return made


def script(name, text, **fields):
    return {"name": name, "image": "busybox", "command": ["sh", "-c", text], **fields}


def host_port(port, protocols=("TCP", "UDP"), **more):
    return {"ports": [{"containerPort": 80, "hostPort": port, "protocol": each, **more} for each in protocols]}


@pytest.fixture(scope="module")
def shared(tmp_path_factory, own_network):
    cluster = Cluster(tmp_path_factory.mktemp("private"))
    plain = {"runAsUser": 1234, "sysctls": [{"name": "net.ipv4.ip_local_port_range", "value": "40000 40999"}]}
    # The agents' port for orders is taken on all addresses of the machine.
    with socket.create_server(("0.0.0.0", 9000)), cluster.up("--workers", "2", "--pod-network", "private"):
        cluster.apply(agent("a"), agent("b", securityContext=plain), agent("c", "worker-1"))
        cluster.apply(service("far", selector={"name": "c"}, type="NodePort"), service("own", selector={"name": "a"}))
        until(cluster.learn_addresses)
        until(lambda: {cluster.outcome(p, s) for p in "ac" for s in ("far", "own")} == {"open"})
        yield cluster


@pytest.fixture
def cluster(shared):
    yield shared
    shared.control("heal")


@contextmanager
def having(cluster, *pods):
    cluster.apply(*pods)
    try:
        until(cluster.learn_addresses)
        yield
    finally:
        cluster.run("delete", "pods", *(each["metadata"]["name"] for each in pods), "--ignore-not-found")


@contextmanager
def policy(cluster, name, closes, **rules):
    """Puts a policy on the pod with this name, which denies the way between the two pods `closes`."""
    spec = {"podSelector": {"matchLabels": {"name": name}}, "policyTypes": [each.title() for each in rules], **rules}
    kind = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    cluster.apply({**kind, "metadata": {"name": "p"}, "spec": spec})
    try:
        until(lambda: cluster.outcome(*closes) == "denied")
        yield
    finally:
        cluster.run("delete", "networkpolicy", "p")
        until(lambda: cluster.outcome(*closes) == "open")


def datagram(ip, port, timeout=20):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(timeout)
        sock.connect((ip, port))
        sock.send(b"x")
        return sock.recv(99).decode()


def is_refused(*address):
    try:
        from_outside(*address, NEVER)
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def test_a_pod_has_lo_and_eth0_and_a_default_route(cluster):
    for name, network in (("a", "10.244.0"), ("b", "10.244.0"), ("c", "10.244.1")):
        ip = cluster.ip[name]
        assert ip.startswith(f"{network}.")
        of_eth0 = "import fcntl\nsocket.inet_ntoa(fcntl.ioctl(socket.socket(), 0x8915, b'eth0' + bytes(36))[20:24])"
        assert cluster.evaluate(name, of_eth0) == cluster.evaluate(name, "socket.gethostbyname(NAME)") == ip
        assert cluster.evaluate(name, "[name for _, name in socket.if_nameindex()]") == ["lo", "eth0"]
        assert cluster.evaluate(name, "sorted(os.listdir('/sys/class/net'))") == ["eth0", "lo"]
        assert cluster.evaluate(name, "open('/sys/class/net/eth0/operstate').read()") == "up\n"
        default = cluster.evaluate(name, "open('/proc/net/route').readlines()[1].split()[:3]")
        assert default == ["eth0", "00000000", socket.inet_aton(f"{network}.1")[::-1].hex().upper()]


def test_proc_net_shows_only_the_pods_sockets_and_a_plain_user_has_port_80(cluster):
    listening = "sorted(int(row[1][9:], 16) for row in map(str.split, open('/proc/net/tcp')) if row[3] == '0A')"
    assert cluster.evaluate("b", f"os.getuid(), {listening}") == [1234, [80, 9000, 9001]]


@pytest.mark.parametrize("target", ["c", "far"])
@pytest.mark.parametrize("kind", ["SOCK_STREAM", "SOCK_DGRAM"])
def test_both_ends_know_the_true_addresses_and_ports(cluster, kind, target):
    cluster.evaluate("c", "clients.clear()")
    dial = f"s = socket.socket(type=socket.{kind})\ns.connect({(cluster.ip[target], 80)})\ns.send(b'\\n')\ns.recv(99)"
    own, peer = cluster.evaluate("a", f"{dial}\ns.getsockname(), s.getpeername()")
    assert (own[0], peer) == (cluster.ip["a"], [cluster.ip[target], 80])
    assert own in cluster.evaluate("c", "clients")


@pytest.mark.parametrize("target", ["c", "far"])
def test_a_client_may_use_a_port_again_at_once(cluster, target):
    """The data path has a connection to each end, which it may remember for longer than the client does."""
    again = f"""
answers = set()
for turn in range(40):
    with socket.socket() as s:
        s.settimeout(20)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(("", 7000))
        s.connect({(cluster.ip[target], 80)})
        s.send(b"bye\\n" if turn % 2 else b"\\n")
        answers.add(s.recv(99).decode().split()[1])
        s.recv(1) if turn % 2 else s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    while ":1B58 " in open("/proc/net/tcp").read(): time.sleep(0.001)
list(answers)"""
    assert cluster.evaluate("a", again) == [cluster.ip["a"]]


def test_the_data_path_keeps_no_listener_for_an_idle_port(cluster):
    def is_free():
        request = netns.socket_request("", socket.SOCK_STREAM)
        with netns.as_socket(netns.ask(Layout.of(cluster.home).netns, **request)[1]) as sock, suppress(OSError):
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.setsockopt(socket.IPPROTO_IP, 15, 1)  # IP_FREEBIND
            sock.bind((cluster.ip["c"], 80))
            return True

    until(lambda: cluster.do("a", "connect", cluster.ip["c"]) == "open" and not is_free())
    until(is_free)
    assert cluster.do("a", "say") == cluster.do("a", "ask", cluster.ip["c"]) == f"c {cluster.ip['a']}"


def test_abstract_sockets_are_the_pods_own(cluster):
    bind = "abstract = socket.socket(socket.AF_UNIX)\nabstract.bind('\\0same')\n'bound'"
    assert [cluster.evaluate(name, bind) for name in "ab"] == ["bound"] * 2
    assert cluster.evaluate("a", "socket.socket(socket.AF_UNIX).bind('\\0same')") == "OSError"


def test_a_sysctl_holds_for_its_pod_alone(cluster):
    port = "s = socket.socket()\ns.bind(('', 0))\ns.getsockname()[1]"
    assert cluster.evaluate("b", port) in range(40_000, 41_000)
    assert cluster.evaluate("a", "open('/proc/sys/net/ipv4/ip_local_port_range').read().split()") == ["32768", "60999"]


@pytest.mark.parametrize(("name", "value"), [("net.ipv4.tcp_keepalive_time", "soon"), ("net.ipv4.no_such", "1")])
def test_a_bad_sysctl_is_named_and_leaves_nothing(cluster, name, value):
    before = holdings(cluster)
    cluster.apply(agent("bad", securityContext={"sysctls": [{"name": name, "value": value}]}))
    try:
        cluster.shows(f"cannot set the sysctl {name} to '{value}'", "describe", "pod", "bad")
    finally:
        cluster.run("delete", "pod", "bad")
    until(lambda: holdings(cluster) <= before, lambda: (before, holdings(cluster)))


def test_a_pod_reaches_itself_through_its_service(cluster):
    assert cluster.do("a", "ask", cluster.ip["own"]) == f"a {ROUTER}"
    assert cluster.do("a", "udp", cluster.ip["own"], connected=True) == f"a {ROUTER} x"


def test_a_pod_with_host_network_has_its_nodes_address_and_ports(cluster):
    with having(cluster, agent("host", container=NET_ADMIN, hostNetwork=True)):
        assert cluster.ip["host"] == NODES[0]
        assert cluster.do("c", "ask", NODES[0]).split()[1] == cluster.ip["c"]
        assert cluster.do("a", "udp", NODES[0]).split()[1:] == [cluster.ip["a"], "x"]
        assert cluster.do("host", "ask", cluster.ip["far"]) == f"c {NODES[0]}"
        assert cluster.do("host", "ask", NODES[0], cluster.specs["far"]["ports"][0]["nodePort"]) == f"c {NODES[0]}"
        assert cluster.evaluate("host", "socket.socket().setsockopt(1, socket.SO_MARK, 1)") == "PermissionError"
        cluster.fault(faults.Partition(src=("pod/default/a",), dst=("worker-0",)))
        assert cluster.do("a", "connect", NODES[0], timeout=NEVER) == "TimeoutError"


def test_a_host_port_leads_to_its_pod_and_is_free_after_it(cluster):
    with having(cluster, agent("porter", container=host_port(9001))):
        assert cluster.do("c", "ask", NODES[0], 9001) == f"porter {cluster.ip['c']}"
        assert cluster.do("a", "udp", NODES[0], 9001) == f"porter {cluster.ip['a']} x"
        assert from_outside(ON_LOOPBACK[0], 9001) == f"porter {USERS_MACHINE}"
        assert datagram(ON_LOOPBACK[0], 9001) == f"porter {USERS_MACHINE} x"
        assert cluster.do("c", "connect", NODES[1], 9001) == "ConnectionRefusedError"
    until(lambda: is_refused(ON_LOOPBACK[0], 9001))
    assert cluster.do("c", "connect", NODES[0], 9001) == "ConnectionRefusedError"
    with cluster.socket_at(NODES[0]) as successor:
        successor.bind(("", 9001))
        successor.listen()
        assert cluster.do("c", "connect", NODES[0], 9001) == "open"


def test_pods_share_a_host_port_by_address_and_protocol(cluster):
    ports = {name: host_port(9003, [name.upper()], hostIP=NODES[0]) for name in ("tcp", "udp")}
    ports |= {"local": host_port(9003, hostIP="127.0.0.1"), "astray": host_port(9003, hostIP=NODES[1])}
    with having(cluster, agent("host", hostNetwork=True), *(agent(name, container=ports[name]) for name in ports)):
        answers = [cluster.do("host", how, ip, 9003) for ip in (NODES[0], "127.0.0.1") for how in ("ask", "udp")]
        assert [each.split()[0] for each in answers] == ["tcp", "udp", "local", "local"]
        assert {cluster.do("a", "connect", ip, 9003) for ip in ("127.0.0.1", NODES[1])} == {"ConnectionRefusedError"}


def test_the_local_host_port_of_a_finished_pod_does_not_lead_to_the_machine(cluster):
    with socket.create_server(("127.0.0.1", 0)) as own, having(cluster, agent("host", hostNetwork=True)):
        port = own.getsockname()[1]
        ending = script("main", "true", **host_port(port, hostIP="127.0.0.1"))
        cluster.apply(agent("done", containers=[ending], restartPolicy="Never"))
        try:
            cluster.shows("Completed", "get", "pod", "done")
            assert cluster.do("host", "connect", "127.0.0.1", port) == "ConnectionRefusedError"
        finally:
            cluster.run("delete", "pod", "done")


def test_ping_obeys_faults_and_policies(cluster):
    for ip in (cluster.ip["b"], cluster.ip["c"], "10.244.0.1", *NODES, "10.240.0.1"):
        assert cluster.do("a", "ping", ip) == f"echo from {ip}"
    assert cluster.do("b", "ping", cluster.ip["c"]).startswith("echo"), "as a plain user"
    assert cluster.do("a", "ping", cluster.ip["far"], timeout=NEVER) == "TimeoutError"
    cluster.fault(faults.Delay(**ACROSS, seconds=0.1, both=True))
    answer, seconds = cluster.timed("a", "ping", cluster.ip["c"])
    assert (answer[:4], seconds >= 0.19) == ("echo", True)
    id = cluster.fault(faults.Partition(**ACROSS))
    for source, target in ("ac", "ca"):
        assert cluster.do(source, "ping", cluster.ip[target], timeout=NEVER) == "TimeoutError"
    assert ["pod/default/a", "icmp:pod/default/c"] in [list(row[:2]) for row in cluster.control("evidence")[id]]
    cluster.control("heal")
    with policy(cluster, "c", "ac", ingress=[{"from": [{"podSelector": {"matchLabels": {"name": "b"}}}]}]):
        assert cluster.do("a", "ping", cluster.ip["c"], timeout=NEVER) == "TimeoutError"
        assert cluster.do("b", "ping", cluster.ip["c"]).startswith("echo")


@pytest.mark.parametrize("target", ["c", "far"])
def test_datagrams_of_any_size_arrive_whole_and_batches_one_by_one(cluster, target):
    dial = f"s = socket.socket(type=socket.SOCK_DGRAM)\ns.settimeout(20)\ns.connect({(cluster.ip[target], 80)})"
    head = len(f"c {cluster.ip['a']} ")
    for size in (0, 1472, 1473, 65_000):
        code = f"{dial}\ndata = os.urandom({size})\ns.send(data)\ns.recv(1 << 16)[{head}:] == data"
        assert cluster.evaluate("a", code) is True, size
    batch = f"{dial}\ns.setsockopt(socket.SOL_UDP, 103, 1000)\ns.send(bytes(2500))"  # UDP_SEGMENT
    assert cluster.evaluate("a", f"{batch}\n[len(s.recv(9999)) - {head} for _ in range(3)]") == [1000, 1000, 500]


def test_the_users_machine_by_name_under_egress_policies(cluster):
    [port] = free_ports(1)
    with socket.create_server(("127.0.0.1", port)), socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", port))
        server.settimeout(20)
        assert cluster.do("a", "connect", MACHINE_NAME, port) == "open"
        assert cluster.do("a", "connect", "localhost", port) == "ConnectionRefusedError"
        only_udp = {"to": [{"ipBlock": {"cidr": f"{USERS_MACHINE}/32"}}], "ports": [{"port": port, "protocol": "UDP"}]}
        with policy(cluster, "a", "ab", egress=[only_udp]):
            assert cluster.do("a", "connect", MACHINE_NAME, port, timeout=NEVER) == "TimeoutError"
            cluster.evaluate("a", f"s = socket.socket(type=2)\ns.sendto(b'?', ({MACHINE_NAME!r}, {port}))")
            server.sendto(b"!", server.recvfrom(9)[1])
            answer = cluster.evaluate("a", "data, sender = s.recvfrom(9)\ndata.decode(), sender")
            assert answer == ["!", [USERS_MACHINE, port]]
        with policy(cluster, "a", "ab", egress=[]):
            cluster.do("a", "udp", MACHINE_NAME, port, timeout=0.01)
            cluster.do("b", "udp", MACHINE_NAME, port, timeout=0.01, text="from b")
            assert server.recv(9) == b"from b", "the first to arrive"
    assert cluster.do("a", "connect", MACHINE_NAME, port) == "ConnectionRefusedError"


@pytest.mark.soak
def test_all_containers_of_a_pod_and_its_commands_share_its_network(cluster):
    """Root and a plain user are in different user namespaces, and so is a root that has called setuid."""
    ask = f"{sys.executable} -ISc \"import socket; s = socket.create_connection(('localhost', 9001)); s.send(b'\\n');"
    ask += ' print(s.recv(99).decode())"'
    drop = "import os; os.setgroups([]); os.setgid(7); os.setuid(8); os.execvp('sh', ['sh', '-c', os.environ['THEN']])"
    then = f"until {ask} 2>/dev/null; do sleep 0.2; done; echo as $(id -u); exec sleep 999"
    dropper = script("dropper", "", env=[{"name": "THEN", "value": then}], command=[sys.executable, "-ISc", drop])
    made = agent("many", shareProcessNamespace=True)
    made["spec"]["containers"] += [script("plain", then, securityContext={"runAsUser": 1234}), dropper]
    with having(cluster, made):
        for name, user in (("plain", 1234), ("dropper", 8)):
            cluster.shows(f"many 127.0.0.1 \n\nas {user}", "logs", "many", "-c", name)
        for name in ("main", "plain", "dropper"):
            said = cluster.run("exec", "many", "-c", name, "--", "sh", "-c", f"{ask}; cat /proc/[0-9]*/comm")
            assert (said.split()[:2], said.split().count("sleep")) == (["many", "127.0.0.1"], 2), name


@pytest.mark.parametrize("name", ["a", "b"], ids=["root", "plain"])
def test_an_ephemeral_container_is_in_its_pods_network(cluster, name):
    look = f"debug {name} -i --image=busybox -c look --target=main -- sh"
    said = Kubectl(cluster).check(row(look, stdin="readlink /proc/self/ns/net\n"))
    assert cluster.evaluate(name, "os.readlink('/proc/self/ns/net')") in said


def test_root_cannot_undo_the_mounts_although_it_shares_their_user_namespace(cluster):
    unmount = "libc = ctypes.CDLL(None, use_errno=True)\nlibc.umount2(b'/proc/sys', 2), ctypes.get_errno()"
    assert cluster.evaluate("a", unmount) == [-1, errno.EPERM]
    paths = ["/proc/sys/net/ipv4/ip_forward", "/sys/class/net/eth0/mtu"]
    assert cluster.evaluate("a", f"[os.statvfs(path).f_flag & os.ST_RDONLY for path in {paths}]") == [1, 1]


@pytest.mark.soak
def test_an_admission_webhook_in_a_pod(cluster):
    server, *others = webhook_objects("worker-1", timeoutSeconds=2)
    attempt = "create", "configmap", "hooked", "--dry-run=server"
    with having(cluster, server):
        cluster.apply(*others)
        try:
            cluster.shows("denied the request: seen from 10.240.0.1", *attempt)
            cluster.fault(faults.Partition(src=("master-0",), dst=("pod/default/hooker",)))
            assert "context deadline exceeded" in cluster.run(*attempt, status=1)
        finally:
            cluster.run("delete", "validatingwebhookconfiguration", "hook")


@needs_ip
def test_what_an_init_container_changes_in_the_network_lasts(cluster):
    change = f"{IP} address add 192.0.2.77/32 dev lo && {IP} route add prohibit {cluster.ip['c']}"
    with having(cluster, agent("changed", initContainers=[script("init", change, **NET_ADMIN)])):
        assert cluster.do("changed", "ask", "192.0.2.77") == "changed 192.0.2.77"
        assert cluster.do("changed", "connect", cluster.ip["c"]) == "PermissionError"
        assert "not permitted" in cluster.run("exec", "changed", "--", "sh", "-c", change, status=2)


@pytest.mark.skipif(not IPTABLES, reason="no iptables")
def test_an_init_container_redirects_with_iptables(cluster):
    rule = f"{IPTABLES} -t nat -A OUTPUT -p tcp --dport 7 -j REDIRECT --to-ports 9001"
    with having(cluster, agent("meshed", initContainers=[script("init", rule, **NET_ADMIN)])):
        assert cluster.do("meshed", "ask", cluster.ip["c"], 7).startswith("meshed ")
        assert cluster.do("meshed", "ask", cluster.ip["c"]).startswith("c ")


def test_only_net_admin_may_write_the_sysctls_of_its_own_network(cluster):
    write = "os.system('echo 77 > /proc/sys/{}')".format
    with having(cluster, agent("admin", container=NET_ADMIN)):
        assert cluster.evaluate("admin", write("net/core/somaxconn")) == 0
        assert cluster.evaluate("admin", "open('/proc/sys/net/core/somaxconn').read()") == "77\n"
        assert cluster.evaluate("admin", "os.statvfs('/proc/sys/kernel').f_flag & os.ST_RDONLY")
    assert cluster.evaluate("a", write("net/core/somaxconn")) != 0
    assert cluster.evaluate("a", "open('/proc/sys/net/core/somaxconn').read()") != "77\n"


@needs_ip
def test_the_lesson_shows_what_the_manual_says(cluster):
    def shapes(text):
        return {" ".join(re.sub(r"\d+", "N", line).split()) for line in text.splitlines()}

    lesson = ROOT / "scenarios/manifests/lesson-pod-network.yaml"
    page = (ROOT / "docs/course/networking-lessons.md").read_text()
    steps = re.findall(r"^\$ \w+ (.*)\n((?:[^$`].*\n)+)", page, re.M)
    assert len(steps) == 5
    cluster.run("apply", "-f", lesson)
    try:
        until(lambda: cluster.attempt("trace", "pod/here", "svc/there").status == 0)
        until(lambda: cluster.attempt("exec", "here", "--", "true").status == 0)
        for command, shown in steps:
            assert shapes(shown) <= shapes(cluster.run(*command.split()))
    finally:
        cluster.run("delete", "-f", lesson)


@needs_ip
def test_net_admin_is_no_way_past_a_policy_or_a_partition(cluster):
    a, b, ports = cluster.ip["a"], cluster.ip["b"], itertools.count(7000)
    mac = cluster.evaluate("a", "open('/sys/class/net/eth0/address').read().strip()")

    def arrives(source):
        """Sends to b's port 80. A datagram from a follows, so that the absence of the first is no matter of time."""
        port = next(ports)
        bound = f"s = socket.socket(type=kind | socket.SOCK_NONBLOCK); s.bind(({source!r}, {port}))"
        send = f"s.connect_ex(({b!r}, 80)) or kind == 2 and s.send(b'x')"
        assert cluster.evaluate("admin", f"for kind in 1, 2: {bound}; {send}; time.sleep(0.05); s.close()\n0") == 0
        assert cluster.do("a", "udp", b).startswith("b ")
        return port in {each for _, each in cluster.evaluate("b", "clients")}

    def tries_in_vain():
        return [source for source in (cluster.ip["admin"], *others) if arrives(source)] == []

    others = a, NODES[0], "10.244.0.1", "10.244.0.99", ROUTER, USERS_MACHINE, "192.0.2.77"
    changes = [
        *(f"address add {ip}/32 dev lo" for ip in others),
        f"route add {b} dev eth0",
        f"neighbour add {b} dev eth0 lladdr 0a:58:0a:f4:00:01",
    ]
    with having(cluster, agent("admin", container=NET_ADMIN)):
        cluster.run("exec", "admin", "--", "sh", "-c", " && ".join(f"{IP} {each}" for each in changes))
        assert arrives(cluster.ip["admin"])
        cluster.fault(faults.Partition(src=("pod/default/admin",), dst=("pod/default/b",)))
        assert tries_in_vain()
        cluster.control("heal")
        with policy(cluster, "admin", ("admin", "b"), egress=[]):
            assert tries_in_vain()
            cluster.run("exec", "admin", "--", IP, "link", "set", "eth0", "address", mac)
            assert tries_in_vain()


def test_a_second_account_reaches_no_pod(cluster, other_account):
    """Nor can it leave a message by closing its socket before the data path has looked at it."""
    address = ON_LOOPBACK[1], cluster.specs["far"]["ports"][0]["nodePort"]
    code = f"""
import socket
for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
    with socket.socket(type=kind) as sock:
        sock.settimeout({NEVER})
        try:
            sock.connect({address})
            sock.send(b"x\\n")
            print(sock.recv(99))
        except OSError as error:
            print(type(error).__name__)"""
    command = shlex.join((sys.executable, "-ISc", code))
    cluster.evaluate("c", "clients.clear()")
    reset, silence = other_account(command).stdout.split()
    assert (reset in ("ConnectionResetError", "BrokenPipeError", "TimeoutError"), silence) == (True, "TimeoutError")
    pid = cluster.data_path("status")["pid"]
    os.kill(pid, signal.SIGSTOP)
    try:
        hasty = other_account(command)
    finally:
        os.kill(pid, signal.SIGCONT)
    assert hasty.stdout.split() == ["TimeoutError"] * 2
    assert (from_outside(*address), datagram(*address)) == (f"c {NODES[1]}", f"c {NODES[1]} x")
    assert [ip for ip, _ in cluster.evaluate("c", "clients")] == [NODES[1]] * 2


@pytest.mark.soak
def test_two_clusters_with_the_same_ranges(cluster, tmp_path):
    second = Cluster(tmp_path)
    with second.up("--pod-network", "private", "--subnet", OTHER_SUBNET):
        port = cluster.specs["far"]["ports"][0]["nodePort"]
        twin = service("far", selector={"name": "x"}, type="NodePort", clusterIP=cluster.ip["far"])
        twin["spec"]["ports"] = [each | {"nodePort": port} for each in twin["spec"]["ports"]]
        second.apply(agent("x"), agent("y"), twin)
        until(second.learn_addresses)
        assert {second.ip["x"], second.ip["y"]} == {cluster.ip["a"], cluster.ip["b"]}
        until(lambda: second.do("y", "ask", cluster.ip["far"]).startswith("x "))
        assert cluster.do("a", "ask", cluster.ip["far"]).startswith("c ")
        assert [from_outside(machine_ip(each, "worker-0"), port)[0] for each in (SUBNET, OTHER_SUBNET)] == ["c", "x"]


def holdings(cluster):
    """Returns the namespaces that their server has open, and the indexes of the interfaces of worker-0."""
    fds = Path(f"/proc/{cluster.netns_server()}/fd")
    with cluster.socket_at(NODES[0]) as sock:
        interfaces = {each for each in range(1, 2000) if has_interface(sock, each)}
    links = (os.path.realpath(fd).rpartition("/")[2] for fd in fds.iterdir())
    return {*interfaces, *(link for link in links if link.startswith(("net:", "user:")))}


def has_interface(sock, index):
    try:
        fcntl.ioctl(sock, 0x8910, struct.pack("16xi20x", index))  # SIOCGIFNAME
    except OSError:
        return False
    return True


@pytest.mark.soak(count=500)
@pytest.mark.parametrize("count", [10, 500])
def test_pods_that_come_and_go_leave_nothing(cluster, count):
    """An interface of the node goes only with the pod's namespace."""

    def descriptors():
        pids = cluster.netns_server(), cluster.fork_server()
        return [len(os.listdir(f"/proc/{pid}/fd")) for pid in pids]

    before, open_before, at_once = holdings(cluster), descriptors(), min(count, 50)
    brief = agent("", restartPolicy="Never")
    brief["spec"]["containers"] = [script("main", "cat /sys/class/net/eth0/address")]
    for batch in range(count // at_once):
        cluster.apply(
            *(brief | {"metadata": {"name": f"p{batch}-{i}", "labels": {"brief": ""}}} for i in range(at_once))
        )
        until(lambda: cluster.run("get", "pods", "-l", "brief").count("Completed") == at_once)
        assert len(holdings(cluster) - before) >= at_once
        cluster.run("delete", "pods", "-l", "brief")
    until(lambda: holdings(cluster) <= before, lambda: holdings(cluster) - before)
    until(lambda: all(map(int.__le__, descriptors(), open_before, strict=False)), lambda: (open_before, descriptors()))


@pytest.mark.soak
def test_a_restarted_kubelet_keeps_the_networks_of_its_pods(cluster):
    cluster.do("a", "connect", cluster.ip["c"])
    cluster.control("crash", name="kubelet-1")
    cluster.control("restart", name="kubelet-1")
    with having(cluster, agent("late", "worker-1")):
        assert cluster.do("late", "ask", cluster.ip["c"]) == f"c {cluster.ip['late']}"
    assert cluster.do("a", "say") == f"c {cluster.ip['a']}"
    assert cluster.forward("c", 9001) == "c 127.0.0.1"


@pytest.mark.soak
def test_a_restarted_kubelet_releases_the_network_of_a_pod_that_was_deleted_meanwhile(cluster):
    before = holdings(cluster)
    with having(cluster, agent("missed")):
        cluster.control("crash", name="kubelet-0")
    assert holdings(cluster) - before
    cluster.control("restart", name="kubelet-0")
    until(lambda: holdings(cluster) <= before, lambda: holdings(cluster) - before)


@pytest.mark.soak
def test_a_data_path_that_was_killed_brings_back_host_ports_datagrams_and_pings(cluster):
    with having(cluster, agent("porter", container=host_port(9002))):
        cluster.do("a", "connect", cluster.ip["c"])
        os.kill(cluster.data_path("status")["pid"], signal.SIGKILL)
        until(lambda: cluster.do("c", "ask", NODES[0], 9002, timeout=2).startswith("porter "))
        assert from_outside(ON_LOOPBACK[0], 9002) == f"porter {USERS_MACHINE}"
        until(lambda: cluster.do("a", "udp", cluster.ip["far"], timeout=1) == f"c {cluster.ip['a']} x")
        assert cluster.do("a", "ping", cluster.ip["c"]).startswith("echo")
        assert cluster.do("a", "say") in ("", "ConnectionResetError"), "its connections have ended with it"


def test_a_machine_without_power_is_silent_and_its_pods_get_new_networks(cluster):
    own = "os.readlink('/proc/self/ns/net')"
    with cluster.socket_at(cluster.ip["c"]):  # this keeps the number of the old namespace from being used again
        old, old_ip = cluster.evaluate("c", own), cluster.ip["c"]
        cluster.control("poweroff", machine="worker-1")
        for ip in (NODES[1], cluster.ip["c"]):
            assert not cluster.do("a", "ping", ip, timeout=NEVER).startswith("echo"), ip
            assert cluster.do("a", "connect", ip, 81, timeout=NEVER) == "TimeoutError", ip
        cluster.control("poweron", machine="worker-1")
        until(lambda: cluster.learn_addresses() and cluster.do("a", "ask", cluster.ip["far"], timeout=1)[:2] == "c ")
        assert cluster.evaluate("c", own) != old
    until(lambda: cluster.learn_addresses() and cluster.ip["c"] != old_ip)
    lost = cluster.data("get", "pod", "c")["status"]["containerStatuses"][0]["lastState"]["terminated"]
    assert (lost["exitCode"], lost["reason"]) == (255, "Unknown")
    until(lambda: cluster.do("a", "ping", NODES[1], timeout=1).startswith("echo"))
