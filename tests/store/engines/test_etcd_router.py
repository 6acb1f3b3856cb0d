"""Which error a caller gets when every member of etcd has another one."""

from types import SimpleNamespace

import pytest

from cluster.base.errors import StatusError
from cluster.sim import SimWorld
from store.engines.etcd.errors import UNAVAILABLE, RpcError
from store.engines.etcd.router import EtcdRouter


def error_of(request, alive, maybe_applied=False):
    async def unary(at, *_, **__):
        if at == alive:
            raise RpcError(UNAVAILABLE, "etcdserver: no leader")
        raise RpcError(UNAVAILABLE, "connection lost", maybe_applied=maybe_applied)

    transport = SimpleNamespace(endpoints=[SimpleNamespace(name=name) for name in "abc"], unary=unary)
    with SimWorld(0) as world, pytest.raises(StatusError) as raised:
        world.run(request(EtcdRouter(transport, 0)))
    return raised.value


@pytest.mark.parametrize("alive", range(3))
def test_no_quorum_whichever_member_is_tried_last(alive):
    assert error_of(lambda router: router.read("", b"", 1.0, False), alive).reason == "NoQuorum"
    assert error_of(lambda router: router.write("", b"", 1.0), alive).reason == "NoQuorum"


def test_an_earlier_refusal_does_not_hide_an_unknown_outcome():
    assert not error_of(lambda router: router.write("", b"", 1.0), 0, maybe_applied=True).definite
