"""A localhost for each pod, and calls under signals: an interceptor in this process, with programs as its pods.

On the pod network `private` a server of namespaces takes its place.
No data path runs here, since none of this may need one."""

import errno
import json
import random
import selectors
import socket
import subprocess
import sys
import threading
import uuid
from contextlib import ExitStack, suppress

import pytest

from cluster.config.addresses import MACHINE_LOCALHOST
from cluster.proc.netns.client import PodNetwork, open_connection
from cluster.proc.netns.entering import enter_pod
from cluster.proc.network import link, seccomp
from cluster.proc.network.interceptor import Interceptor, Origin, _Caller
from cluster.proc.network.ports import is_taken
from tests.lanes import ROOT
from tests.proc.harness import until
from tests.subnets import SUBNET, free_ports

pytestmark = [pytest.mark.proc, pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())]

REFUSED, IN_USE = "ECONNREFUSED", "EADDRINUSE"
PROGRAM = """
import ctypes, errno, json, signal, socket, sys, threading
from socket import *
kept = []

def bound(ip, port, kind=SOCK_STREAM, only=False, shared=False):
    sock = socket(AF_INET6 if ":" in ip else AF_INET, kind)
    if ":" in ip:
        sock.setsockopt(IPPROTO_IPV6, IPV6_V6ONLY, only)
    sock.setsockopt(SOL_SOCKET, SO_REUSEADDR, kind == SOCK_STREAM)
    sock.setsockopt(SOL_SOCKET, SO_REUSEPORT, shared)
    sock.bind((ip, port))
    kept.append(sock)
    return sock

def serve(name, ip, port, kind=SOCK_STREAM, **options):
    sock = bound(ip, port, kind, **options)
    def streams():
        while True:
            client, address = sock.accept()
            with client:
                client.send(f"{name} {address[0]}".encode(), MSG_NOSIGNAL)
    def datagrams():
        while True:
            address = sock.recvfrom(100)[1]
            sock.sendmsg([name.encode(), b" ", address[0].encode()], [], 0, address)
    if kind == SOCK_STREAM:
        sock.listen(512)
    threading.Thread(target=streams if kind == SOCK_STREAM else datagrams, daemon=True).start()
    return sock.getsockname()[:2]

def ask(ip, port):
    with create_connection((ip, port)) as sock:
        return sock.recv(100).decode()

def udp(ip, port, connected=False):
    with socket(AF_INET6 if ":" in ip else AF_INET, SOCK_DGRAM) as sock:
        if connected:
            sock.connect((ip, port))
            sock.send(b"?")
        else:
            sock.sendto(b"?", (ip, port))
        answer, address = sock.recvfrom(100)
        return answer.decode() if connected else f"{answer.decode()} from {address[0]}"

for line in sys.stdin:
    try:
        *before, last = json.loads(line).splitlines()
        exec("\\n".join(before))
        result = eval(last)
    except OSError as error:
        result = errno.errorcode[error.errno]
    print(json.dumps(result, default=lambda each: "ok"), flush=True)
"""


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


needs_ipv6 = pytest.mark.skipif(not has_ipv6(), reason="this machine has no ::1")


def start(stack, prepare):
    """Starts PROGRAM, and returns a function that has it evaluate code."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    process = stack.enter_context(subprocess.Popen([sys.executable, "-IS", "-c", PROGRAM], **pipes, preexec_fn=prepare))
    stack.callback(process.kill)

    def evaluate(code):
        process.stdin.write(json.dumps(code).encode() + b"\n")
        process.stdin.flush()
        return json.loads(process.stdout.readline())

    return evaluate


class PrivatePods:
    private = True

    def __init__(self, stack, path):
        self._stack, self._path, self._test = stack, str(path), uuid.uuid4()

    def ip(self, number):
        return f"10.244.0.{number + 1}"

    def container(self, number, contained=True):
        pod = PodNetwork(self._path, f"{self._test}-{number}", "worker-0", self.ip(number), "10.240.1.1")
        return start(self._stack, lambda: enter_pod(pod))


class InterceptedPods:
    private = False

    def __init__(self, stack, path):
        self._stack, self._ended = stack, False
        self._selector = stack.enter_context(selectors.DefaultSelector())
        self._lock = threading.Lock()
        self.interceptor = Interceptor(self._selector, path)
        stack.callback(self.interceptor.close)
        self._thread = threading.Thread(target=self._serve)
        self._thread.start()
        stack.callback(self._stop)

    def _serve(self):
        while not self._ended:
            for key, events in self._selector.select(0.02):
                with self._lock:
                    key.data(events)

    def _stop(self):
        self._ended = True
        self._thread.join()

    def ip(self, number):
        return f"127.{SUBNET}.16.{number}"

    def container(self, number, contained=True):
        """Starts a process of the pod with this number, and returns a function that has it evaluate code."""
        ours, theirs = socket.socketpair()
        with ours, theirs:
            evaluate = start(self._stack, lambda: seccomp.hand_over(theirs, b".", [seccomp.install()]))
            origin = Origin(self.ip(number), "worker-0", f"default/{number}", contained=contained)
            with self._lock:
                self.interceptor.add(origin, socket.recv_fds(ours, 1, 1)[1][0])
        return evaluate


@pytest.fixture(scope="module")
def netns_server(tmp_path_factory, pod_network):
    """Yields the socket of a server of namespaces, or None on `loopback`."""
    if not pod_network.private:
        yield None
        return
    path = tmp_path_factory.mktemp("run") / "netns.sock"
    code = f"from cluster.proc.netns import server\nserver.start({str(path)!r}, 1)\nopen(0).read()"
    with subprocess.Popen([sys.executable, "-c", code], stdin=subprocess.PIPE, cwd=ROOT):
        until(lambda: accepts(path))
        yield path


def accepts(path):
    with suppress(OSError), open_connection(path):
        return True


@pytest.fixture
def intercepted(tmp_path_factory):
    with ExitStack() as stack:
        yield InterceptedPods(stack, tmp_path_factory.mktemp("run") / "network.sock")


@pytest.fixture
def pods(request, netns_server):
    with ExitStack() as stack:
        yield PrivatePods(stack, netns_server) if netns_server else request.getfixturevalue("intercepted")


@pytest.fixture
def port():
    return free_ports(1)[0]


@pytest.mark.parametrize("contained", [True, False], ids=["container", "process"])
@pytest.mark.parametrize("ip", ["127.0.0.1", "127.0.0.7", pytest.param("::1", marks=needs_ipv6)])
def test_the_containers_of_a_pod_share_a_localhost_that_no_other_pod_sees(pods, port, ip, contained):
    a, sidecar, b, other = (pods.container(number, contained) for number in (1, 1, 2, 3))
    seen = "::1" if ":" in ip else "127.0.0.1"
    real = {}
    for name, pod in (("a", a), ("b", b)):
        real[name] = pod(f"serve({name!r}, {ip!r}, {port})")
        pod(f"serve({name!r}, {ip!r}, {port}, SOCK_DGRAM)")
    for name, pod in (("a", sidecar), ("b", b)):
        assert pod(f"ask({ip!r}, {port})") == pod(f"ask(*{real[name]})") == f"{name} {seen}"
        assert pod(f"udp({ip!r}, {port})") == f"{name} {seen} from {ip}"
        assert pod(f"udp({ip!r}, {port}, connected=True)") == f"{name} {seen}"
    assert sidecar(f"bound({ip!r}, {port})") == sidecar(f"bound({ip!r}, {port}, SOCK_DGRAM)") == IN_USE
    assert other(f"ask({ip!r}, {port})") == other(f"ask(*{real['a']})") == REFUSED
    assert b(f"ask(*{real['a']})") == (f"b {seen}" if pods.private else REFUSED)
    assert other(f"udp({ip!r}, {port}, connected=True)") == REFUSED
    for outside in (ip,) if pods.private else (ip, pods.ip(1)):
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((outside, port))


@needs_ipv6
@pytest.mark.parametrize(("four", "six"), [("127.0.0.1", "::1"), ("0.0.0.0", "::")])
@pytest.mark.parametrize("low", [True, False])
def test_a_server_binds_both_families_and_sees_its_clients_as_local(pods, port, four, six, low):
    port = 81 if low else port
    for pod in (pods.container(1), pods.container(2)):
        pod(f"serve('four', {four!r}, {port}), serve('six', {six!r}, {port}, only=True)")
        assert pod(f"ask('127.0.0.1', {port}), ask('::1', {port})") == ["four 127.0.0.1", "six ::1"]
        assert pod(f"ask('::ffff:127.0.0.1', {port}), ask('0.0.0.0', {port})") == ["four 127.0.0.1"] * 2


@needs_ipv6
def test_one_socket_for_both_families(pods, port):
    pod = pods.container(1)
    six = "::1" if pods.private else "::ffff:127.0.0.1"
    pod(f"serve('both', '::', {port}), serve('java', '::ffff:127.0.0.1', 82)")
    assert pod(f"ask('127.0.0.1', {port}), ask('::1', {port})") == ["both ::ffff:127.0.0.1", f"both {six}"]
    assert pod("ask('127.0.0.1', 82)") == "java ::ffff:127.0.0.1"
    assert pod("ask('::1', 82)") == REFUSED


@pytest.mark.parametrize("ip", ["127.0.0.1", "0.0.0.0", *(pytest.param(ip, marks=needs_ipv6) for ip in ("::1", "::"))])
def test_port_0(pods, ip):
    pod, other = pods.container(1), pods.container(2, contained=False)
    name = "::1" if ":" in ip else "127.0.0.1"
    real, port = pod(f"serve('any', {ip!r}, 0)")
    assert pod(f"ask({real!r}, {port}), ask({name!r}, {port})") == [f"any {name}"] * 2
    assert other(f"ask({name!r}, {port})") == REFUSED
    itself = f"s = bound({ip!r}, 0, SOCK_DGRAM)\ns.connect(s.getsockname())\ns.send(b'me')\ns.recv(9).decode()"
    assert pod(itself) == "me"


def test_addresses_overlap_as_in_a_network_of_its_own(pods, port):
    pod = pods.container(1)
    pod(f"serve('one', '127.0.0.1', {port}), serve('two', '127.0.0.2', {port}), serve('own', {pods.ip(1)!r}, {port})")
    assert pod(f"ask('127.0.0.1', {port}), ask('127.0.0.2', {port})") == ["one 127.0.0.1", "two 127.0.0.1"]
    pod("serve('every', '0.0.0.0', 83), serve('local', '127.0.0.1', 84)")
    assert pod("bound('127.0.0.1', 83)") == pod("bound('0.0.0.0', 84)") == IN_USE
    assert pod(f"bound({pods.ip(2)!r}, 85)") == "EADDRNOTAVAIL"


@pytest.mark.parametrize("ip", ["127.0.0.1", pytest.param("::1", marks=needs_ipv6)])
def test_a_port_can_be_shared_and_is_free_once_it_is_closed(pods, port, ip):
    pod = pods.container(1)
    assert pod(f"len({{bound({ip!r}, {port}, shared=True).getsockname() for _ in 'ab'}})") == 1
    pod("[each.close() for each in kept]")
    assert pod(f"ask({ip!r}, {port})") == REFUSED
    assert pod(f"serve('again', {ip!r}, {port})\nask({ip!r}, {port})") == f"again {ip}"


@pytest.mark.parametrize("contained", [True, False], ids=["container", "process"])
@pytest.mark.parametrize("ip", ["127.0.0.1", "0.0.0.0"])
def test_a_udp_client_may_connect_before_its_server_is_there(pods, port, ip, contained):
    client, server = pods.container(1, contained), pods.container(1, contained)
    client(f"early = socket(type=SOCK_DGRAM)\nearly.connect(('127.0.0.1', {port}))")
    server(f"serve('late', {ip!r}, {port}, SOCK_DGRAM)")
    assert client("early.send(b'?')\nearly.recv(99).decode()") == "late 127.0.0.1"


def test_only_a_process_falls_through_to_the_machine(intercepted, port):
    code = f"create_connection(('127.0.0.1', {port})).close() or 'open'"
    with socket.create_server(("127.0.0.1", port)):
        assert (intercepted.container(1, contained=False)(code), intercepted.container(2)(code)) == ("open", REFUSED)


def test_a_container_answers_a_datagram_from_the_machine(intercepted, port):
    intercepted.container(1)(f"serve('pod', '0.0.0.0', {port}, SOCK_DGRAM)")
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.sendto(b"?", (intercepted.ip(1), port))
        assert sock.recv(99) == b"pod 127.0.0.1"


@pytest.mark.parametrize("kind", ["SOCK_STREAM", "SOCK_DGRAM"])
def test_the_machine_reaches_a_shared_port_until_its_last_socket_is_closed(intercepted, port, kind):
    pod, to = intercepted.container(1), (intercepted.ip(1), port)
    pod(f"servers = [bound('0.0.0.0', {port}, {kind}, shared=True) for _ in range(3)]\n0")
    pod("[each.listen() for each in servers if each.type == SOCK_STREAM]")
    take = "s = __import__('select').select(servers, [], [])[0][0]\n"
    take += "(s.accept()[0] if s.type == SOCK_STREAM else s).recv(9).decode()"
    for closed in (0, 1, 0):
        for _ in range(8):
            with socket.socket(type=getattr(socket, kind)) as sock:
                sock.connect(to)
                sock.send(b"?")
                assert pod(take) == "?"
        pod(f"servers.pop({closed}).close()")
        pod("bound('127.0.0.1', 0)")  # the interceptor has then seen the closing
    assert not is_taken(getattr(socket, kind), to)


def test_the_machine_gets_all_bytes_of_a_pod_and_then_its_end_or_its_reset(intercepted, port):
    pod, data = intercepted.container(1), random.Random(0).randbytes(8 << 20)
    pod(f"server = bound('0.0.0.0', {port})\nserver.listen()")
    with socket.create_connection((intercepted.ip(1), port)) as sock:
        echo = "lambda: (c.sendall(c.makefile('rb').read()), c.close())"
        pod(f"c = server.accept()[0]\nthreading.Thread(target={echo}).start()")
        sock.sendall(data)
        sock.shutdown(socket.SHUT_WR)
        with sock.makefile("rb") as answer:
            assert answer.read() == data
    with socket.create_connection((intercepted.ip(1), port)) as sock:
        sock.send(b"unread")
        pod("c = server.accept()[0]\nc.recv(1)\nc.close()")
        with pytest.raises(ConnectionResetError):
            sock.recv(1)


@pytest.mark.parametrize("own_port", [False, True])
def test_a_udp_client_of_a_pod_takes_only_the_datagrams_of_the_server_that_it_has_asked(intercepted, own_port):
    pod = intercepted.container(1, contained=False)
    with socket.socket(type=socket.SOCK_DGRAM) as server, socket.socket(type=socket.SOCK_DGRAM) as other:
        (port,) = free_ports(1)
        server.bind(("127.0.0.1", port))
        made = "bound('0.0.0.0', 17000, SOCK_DGRAM)" if own_port else "socket(type=SOCK_DGRAM)"
        pod(f"s = {made}\ns.sendto(b'?', ('127.0.0.1', {port}))")
        client = server.recvfrom(9)[1]
        if not own_port:
            other.sendto(b"other", client)
        server.sendto(b"server", client)
        assert pod("data, sender = s.recvfrom(9)\ndata.decode(), sender[1]") == ["server", port]


def test_a_program_that_cannot_be_looked_into_opens_no_port(intercepted, port):
    pod = intercepted.container(1, contained=False)
    pod("ctypes.CDLL(None).prctl(4, 0, 0, 0, 0)")  # PR_SET_DUMPABLE
    assert [pod(f"bound('0.0.0.0', {port})"), pod("socket().listen()")] == ["EACCES"] * 2


def test_nothing_leaves_a_pod_while_no_data_path_has_started(intercepted, port, monkeypatch):
    monkeypatch.setattr(link, "TIMEOUT", 0.1)
    client, server = intercepted.container(1), intercepted.container(2)
    server(f"serve('server', '0.0.0.0', {port})")
    with socket.create_server(("127.0.0.1", port)):
        assert (
            client(f"ask({intercepted.ip(2)!r}, {port})")
            == client(f"ask({MACHINE_LOCALHOST!r}, {port})")
            == "ENETUNREACH"
        )


def test_fast_open_delivers_its_data(pods, port):
    code = f"""
server = bound('127.0.0.1', {port})
server.listen()
sent = [socket().sendto(b'a', MSG_FASTOPEN, ('127.0.0.1', {port}))]
sent.append(socket().sendmsg([b'b', b'c'], [], MSG_FASTOPEN, ('127.0.0.1', {port})))
sent, [server.accept()[0].recv(9).decode() for _ in sent]"""
    assert pods.container(1)(code) == [[1, 2], ["a", "bc"]]


def test_io_uring_is_refused_and_descriptors_still_pass(intercepted):
    pod = intercepted.container(1)
    assert pod("ctypes.CDLL(None, use_errno=True).syscall(425, 1, 0), ctypes.get_errno()") == [-1, errno.ENOSYS]
    assert pod("a, b = socketpair()\nsend_fds(a, [b'.'], [0])\nlen(recv_fds(b, 1, 1)[1])") == 1


def test_a_connect_that_a_signal_ends_does_not_seem_to_succeed(intercepted, port):
    pod = intercepted.container(1)
    pod(f"server = bound('127.0.0.1', {port})\nserver.listen()\nask('127.0.0.1', 86)")
    pod("alarm = signal.signal(signal.SIGALRM, lambda *_: open(ALARMED, 'w').close())\n0")
    marker = intercepted.interceptor._link._path.with_name("alarmed")
    code = f"ALARMED = {str(marker)!r}\nsock = socket()\nsignal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)\n"
    code += f"sock.connect(('127.0.0.1', {port})) or 'connected'"
    result = []
    with intercepted._lock:  # the interceptor is busy, so the signal finds the call still waiting
        waiting = threading.Thread(target=lambda: result.append(pod(code)))
        waiting.start()
        until(marker.exists)
    waiting.join()
    pod("signal.setitimer(signal.ITIMER_REAL, 0)")
    assert result == ["ECONNABORTED"]
    assert pod(f"sock.connect(('127.0.0.1', {port}))\nsock.getsockopt(SOL_SOCKET, SO_ERROR)") == 0


def test_a_second_listener_is_noticed_before_a_pod_needs_one():
    code = "from cluster.proc.network import seccomp\nseccomp.install()\nprint(seccomp.unavailable())"
    assert "networkingMode=nat" in subprocess.check_output([sys.executable, "-c", code], text=True)


@pytest.mark.parametrize("resolver", ["127.0.0.1", "127.0.0.53", "127.0.1.1"])
def test_a_query_for_the_machines_resolver_on_loopback_is_led_to_kube_dns(resolver, tmp_path):
    """Under the runtime `process` a pod reads the machine's resolv.conf. Nothing is sent here."""
    kube_dns = f"127.{SUBNET}.240.10"
    caller = _Caller(Origin(f"127.{SUBNET}.16.2", "worker-0", "default/p", kube_dns), None, None)
    with (
        selectors.DefaultSelector() as selector,
        socket.socket(type=socket.SOCK_DGRAM, proto=socket.IPPROTO_UDP) as sock,
    ):
        asking = Interceptor(selector, tmp_path / "datapath")._destination(sock, (resolver, 53), caller, True)
        assert next(asking)["to"] == [kube_dns, 53]
