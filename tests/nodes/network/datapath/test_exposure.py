"""Which claim gets a port of the user's machine, without a socket."""

import errno
from dataclasses import replace

import pytest

from cluster.proc.network.blocked_ports import BlockedPort
from nodes.network.datapath import exposure as module
from nodes.network.datapath.exposure import Claim, Exposure
from nodes.proxy.table import ServiceAddress


class Machine:
    def __init__(self):
        self.open, self.taken = set(), set()
        self.exposure = Exposure({"TCP": self, "UDP": self})

    def publish(self, address, ip):
        if address.port in self.taken:
            raise OSError(errno.EADDRINUSE, "in use")
        self.open.add(address.port)

    def withdraw(self, address):
        self.open.discard(address.port)

    def after(self, *claims):
        for each in claims:
            self.exposure.claim(each)
        return self.open, [(port.cause, port.by) for port in self.exposure.blocked()]


@pytest.fixture
def machine(monkeypatch):
    machine = Machine()
    monkeypatch.setattr(module, "local_port", lambda port: port + 20_000 * (port < 1024))
    monkeypatch.setattr(module, "is_taken", lambda kind, address: address[1] in machine.taken)
    return machine


def claim(port, ip="127.9.1.2", protocol="TCP"):
    return Claim("pod/default/a", ServiceAddress("10.240.1.2", port, protocol), ip)


@pytest.mark.parametrize(
    ("host", "wanted"),
    [("kubelet-1", claim(7005)), ("east.apiserver-0", claim(6443)), ("store-0", claim(2379, "127.9.13.1"))],
)
def test_a_hosts_port_is_left_alone_until_the_host_is_removed(machine, host, wanted):
    machine.exposure.claim(wanted)
    machine.exposure.reserve(host, "127.9.1.2", 7005)
    assert machine.after() == (set(), [("host", host)])
    assert machine.after(wanted) == (set(), [("host", host)])
    machine.exposure.release(host)
    assert machine.after(wanted) == ({wanted.address.port}, [])


@pytest.mark.parametrize("wanted", [claim(7005, protocol="UDP"), claim(7005, "127.9.14.2")])
def test_a_host_has_its_port_only_for_tcp_at_its_address(machine, wanted):
    machine.exposure.reserve("kubelet-1", "127.9.1.2", 7005)
    assert machine.after(wanted) == ({7005}, [])


@pytest.mark.parametrize(("first", "second"), [(81, 20081), (20081, 81)])
def test_of_two_ports_with_one_place_the_first_keeps_it(machine, first, second):
    assert machine.after(claim(first), claim(second), claim(second), claim(first))[0] == {first}
    assert machine.exposure.blocked() == [
        BlockedPort(
            "pod/default/a", "TCP", f"10.240.1.2:{second}", "127.9.1.2:20081", "collision", f"10.240.1.2:{first}"
        )
    ]
    machine.exposure.withdraw(claim(first).address)
    assert machine.after(claim(second)) == ({second}, [])


@pytest.mark.parametrize("is_served", [True, False])
def test_a_port_is_blocked_while_another_program_has_it(machine, is_served):
    wanted = replace(claim(8080), is_served=is_served)
    machine.taken.add(8080)
    assert machine.after(wanted) == (set(), [("program", "")])
    machine.taken.clear()
    assert machine.after(wanted) == ({8080} if is_served else set(), [])
