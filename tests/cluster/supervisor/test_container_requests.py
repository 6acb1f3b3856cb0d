"""The fork server reads each request about containers as it was meant."""

import resource

import pytest

from cluster.bus.wire import pack, unpack
from cluster.proc.network.interceptor import Origin
from cluster.proc.sandbox.launch import Keeper
from cluster.proc.sandbox.spec import Bind, Sandbox
from cluster.supervisor.containers import protocol

ORIGIN = Origin("127.9.0.7", "worker-0", "default/web", contained=True)
REQUESTS = [
    protocol.AttachRequest("worker-0"),
    protocol.StartRequest(
        *("u/main/0", "worker-0", ["sh"], "a:b", {"A": "1"}, "/srv", "/log", {resource.RLIMIT_NOFILE: (64, -1)}),
        origin=ORIGIN,
        memory=9,
        room=5,
        cpu=250,
        node_memory=99,
        oom_score_adj=-997,
        sandbox=Sandbox("upper", "work", ("layer",), binds=(Bind("/a", "/b", True),)),
        pids_of="u/pause",
        keeper=Keeper("a:keep", ["1"], console=True),
        terminal=True,
        mounts={"/data": "/home/data"},
        transient=True,
    ),
    protocol.ExecRequest("u/main/0", ["sh"], {"A": "1"}, "/srv", terminal=True),
    protocol.ClientRequest(["client"], {"A": "1"}, "u/main/0", "/srv", ORIGIN),
    protocol.SignalRequest("u/main/0", 15),
    protocol.LimitRequest("u/main/0", 9, 250),
    protocol.UseRequest("worker-0"),
    protocol.ResizeRequest("/disks/a", 1 << 30),
    protocol.RecordRequest("/records/1", "default/db", "/states/1"),
    protocol.ForgetRequest("u/main/0"),
    protocol.FlushRequest("u/main/0"),
    protocol.ListRequest("worker-0", processes=True),
    protocol.LocalhostRequest("127.9.0.7", 80),
]


@pytest.mark.parametrize("sent", REQUESTS, ids=lambda sent: sent.OP)
def test_a_request_arrives_whole(sent):
    assert type(sent).parse(unpack(pack(sent.to_message()))) == sent


def test_every_kind_of_request_is_tried():
    assert {sent.OP for sent in REQUESTS} == {kind.OP for kind in protocol.Request.__subclasses__()}


def test_a_listed_container_arrives_whole():
    listed = protocol.ListedContainer(
        "u/a/0", "m", 7, 1.5, protocol.Exit(137, 9, 2.5, True), True, ("a:b", "c"), (7, 8)
    )
    assert protocol.ListedContainer.parse(unpack(pack(listed.to_data()))) == listed


def test_the_limit_of_open_files_travels_under_its_usual_name():
    request = protocol.StartRequest("u/main/0", "worker-0", ["sh"], rlimits={resource.RLIMIT_NOFILE: (64, 64)})
    assert list(request.to_message()["rlimits"]) == ["RLIMIT_NOFILE"]
