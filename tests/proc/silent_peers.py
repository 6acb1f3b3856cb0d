"""What a program sees of a peer that is cut off or has lost its power.

Each check takes a link between two programs that run `traffic_agent.py`. `PlainLink` is the oracle."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

from cluster.faults import rules as faults
from tests.proc.harness import until
from tests.proc.traffic import NEVER

_TOOLS = """
import errno, fcntl, select, termios
T = socket.IPPROTO_TCP
KEEPALIVE = [(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1), (T, socket.TCP_KEEPIDLE, 1), (T, socket.TCP_KEEPINTVL, 1)]
def set_options(sock, *options):
    for option in options:
        sock.setsockopt(*option)
def opened(address, *options):
    sock = socket.create_connection(address, 20)
    sock.settimeout(None)
    sock.sendall(b"\\n")
    sock.recv(99)
    set_options(sock, *options)
    return sock
def next_on(sock, seconds=20):
    if not select.select([sock], [], [], seconds)[0]:
        return "nothing"
    try:
        return "data" if sock.recv(99) else "end"
    except OSError as error:
        return errno.errorcode[error.errno]
def unacknowledged(sock):
    return struct.unpack("i", fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4)))[0]
def back_offs(sock):
    return sock.getsockopt(T, socket.TCP_INFO, 8)[4]
def pair(address):
    global near
    near = socket.create_connection(address, 20)
None
"""


def _prepare(link):
    link.client(_TOOLS)
    link.server(_TOOLS)
    link.client(f"web = {link.address!r}, 80\nNone")


def _pair(link):
    """Leaves the two ends of one connection as `near` with the client, and `far` with the server."""
    port = link.server("listener = socket.create_server(('', 0))\nlistener.getsockname()[1]")
    link.client(f"pair((web[0], {port}))")
    link.server("with listener: far = listener.accept()[0]\nNone")


def check_a_cut(link):
    _prepare(link)
    link.client("plain, guarded = opened(web), opened(web, (T, socket.TCP_USER_TIMEOUT, 300))\nNone")
    _pair(link)
    link.client("set_options(near, *KEEPALIVE, (T, socket.TCP_KEEPCNT, 1))")
    link.cut()
    link.client("plain.send(b'x\\n'), guarded.send(b'x\\n')")
    assert link.client("next_on(guarded), next_on(near)") == ["ETIMEDOUT", "ETIMEDOUT"]
    assert link.client("unacknowledged(plain), back_offs(plain) > 0, next_on(plain, 0)") == [2, True, "nothing"]
    link.heal()
    assert link.client("next_on(plain)") == "data"
    assert link.server(f"next_on(far, {NEVER})") == "nothing", "the client has given up, and its reset was lost"
    assert link.server("set_options(far, *KEEPALIVE)\nnext_on(far)") == "ECONNRESET"


def check_a_cut_of_the_way_back(link):
    _prepare(link)
    _pair(link)
    link.client("set_options(near, (T, socket.TCP_USER_TIMEOUT, 300))")
    link.cut_the_way_back()
    link.client("near.send(b'x')")
    assert link.server("next_on(far)") == "data"
    assert link.client("next_on(near)") == "ETIMEDOUT"


def check_a_power_cut(link):
    _prepare(link)
    link.client("idle, busy, guarded = opened(web), opened(web), opened(web, (T, socket.TCP_USER_TIMEOUT, 300))\nNone")
    link.power_off()
    link.client("busy.send(b'x\\n'), guarded.send(b'x\\n')")
    assert link.client("next_on(guarded), next_on(busy, 0), unacknowledged(busy)") == ["ETIMEDOUT", "nothing", 2]
    assert link.client(f"connect(*web, timeout={NEVER})") == "TimeoutError"
    link.power_on()
    assert link.client("next_on(busy), next_on(idle, 0)") == ["ECONNRESET", "nothing"]
    assert link.client("idle.send(b'x')\nnext_on(idle)") == "ECONNRESET"


class ClusterLink:
    """Between the pod a on worker-0 and the pod c on worker-1."""

    def __init__(self, cluster):
        self._cluster = cluster
        self.address = cluster.ip["c"]

    def client(self, code):
        return self._cluster.evaluate("a", code)

    def server(self, code):
        return self._cluster.evaluate("c", code)

    def cut(self):
        self._cluster.fault(faults.Partition(src=("worker-0",), dst=("worker-1",)))

    def cut_the_way_back(self):
        self._cluster.fault(faults.Partition(src=("worker-1",), dst=("worker-0",), both=False))

    def heal(self):
        self._cluster.control("heal")

    def power_off(self):
        self._cluster.control("poweroff", machine="worker-1")

    def power_on(self):
        cluster = self._cluster
        cluster.control("poweron", machine="worker-1")
        until(lambda: cluster.learn_addresses() and cluster.do("a", "ask", cluster.ip["far"], timeout=1)[:2] == "c ")


IP = shutil.which("ip", path="/usr/sbin:/sbin:/usr/bin:/bin")
_ORDERS_BY_PIPE = """
import subprocess, sys
for line in sys.stdin:
    try:
        result = evaluate(json.loads(line))
    except OSError as error:
        result = type(error).__name__
    print(json.dumps(result), flush=True)
"""


class _Machine:
    """An agent in a network namespace of its own."""

    def __init__(self, number, *entering):
        self.address, self.mac = f"192.0.2.{number}", f"02:00:00:00:00:{number:02x}"
        agent = Path(__file__).with_name("traffic_agent.py").read_text().removesuffix("orders.serve_forever()\n")
        command = [*entering, "sh", "-c", f'{IP} link set lo up && exec "$@"', "sh", sys.executable, "-ISc"]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
        self.process = subprocess.Popen([*command, agent + _ORDERS_BY_PIPE], env={"HOSTNAME": "plain"}, **pipes)
        self("None")

    def __call__(self, code):
        print(json.dumps(code), file=self.process.stdin)
        return json.loads(self.process.stdout.readline())

    def ip(self, words):
        assert self(f"subprocess.call({[IP, *words.split()]})") == 0, words

    def send_to(self, other, mac):
        self.ip(f"neighbour replace {other.address} lladdr {mac} dev eth0 nud permanent")

    def end(self):
        with self.process:
            self.process.kill()


class PlainLink:
    """Two namespaces and a veth pair. A direction is cut by sending its frames to an unused address."""

    _NOBODY = "02:00:00:00:00:ff"

    def __init__(self):
        self.client = _Machine(1, "unshare", "--map-root-user", "--net")
        self._add_server()
        self.address = self.server.address

    def _add_server(self):
        as_the_client = ("nsenter", "--user", "--preserve-credentials", f"--target={self.client.process.pid}")
        self.server = _Machine(2, *as_the_client, "unshare", "--net")
        peer = f"peer name eth0 address {self.server.mac} netns {self.server.process.pid}"
        self.client.ip(f"link add eth0 address {self.client.mac} type veth {peer}")
        for machine in (self.server, self.client):
            machine.ip(f"address add {machine.address}/24 dev eth0")
            machine.ip("link set eth0 up")
        self.heal()

    def cut(self):
        self.client.send_to(self.server, self._NOBODY)
        self.cut_the_way_back()

    def cut_the_way_back(self):
        self.server.send_to(self.client, self._NOBODY)

    def heal(self):
        self.server.send_to(self.client, self.client.mac)
        self.client.send_to(self.server, self.server.mac)

    def power_off(self):
        """The programs run on behind the cut, since the link would go with their namespace."""
        self.cut()

    def power_on(self):
        self.client.ip("link delete eth0")
        self.server.end()
        self._add_server()

    def close(self):
        self.server.end()
        self.client.end()
