"""The ready client for etcd, against Debian's etcd."""

import json
import os
import subprocess
import sys
from contextlib import suppress

import pytest

from capstan.workloads.own.clients import etcd_client
from capstan.workloads.own.clients.protocol import Failed
from tests.proc.etcd_servers import servers
from tests.proc.harness import PATIENCE, until

pytestmark = pytest.mark.proc


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    with servers(tmp_path_factory.mktemp("etcd"), 1) as etcd:
        yield etcd.urls[0]


@pytest.fixture
def connect(monkeypatch):
    clients = []

    def connect(url, timeout=PATIENCE):
        monkeypatch.setattr(etcd_client, "TIMEOUT", timeout)
        clients.append(etcd_client.EtcdClient(url))
        return clients[-1]

    yield connect
    for client in clients:
        client._etcd.session.close()


def test_a_register(url, connect):
    client = connect(url)
    assert (client.read("r"), client.cas("r", 1, 2), client.cas("r", None, 0)) == (None, False, True)
    assert (client.read("r"), client.cas("r", None, 3), client.cas("r", 0, 4)) == (0, False, True)
    client.write("r", 5)
    assert (client.cas("r", 4, 6), client.read("r")) == (False, 5)


def test_a_transaction_reads_its_own_appends(url, connect):
    client = connect(url)
    steps = [["r", "a", None], ["append", "a", 1], ["r", "a", None], ["append", "a", 2], ["append", "b", 3]]
    assert [value for _, _, value in client.txn(steps)] == [[], 1, [1], 2, 3]
    assert client.txn([["r", key, None] for key in "abc"]) == [["r", "a", [1, 2]], ["r", "b", [3]], ["r", "c", []]]


@pytest.mark.parametrize("changed", ["read", "appended"])
def test_a_transaction_fails_if_one_of_its_keys_changes_before_the_commit(url, connect, changed):
    client, other = connect(url), connect(url)
    commit = client._commit

    def late(*arguments):
        other.txn([["append", f"{changed}/{changed}", 1]])
        commit(*arguments)

    client._commit = late
    with pytest.raises(Failed, match="conflict"):
        client.txn([["r", f"{changed}/read", None], ["append", f"{changed}/appended", 2]])
    assert 2 not in other.txn([["r", f"{changed}/appended", None]])[0][2]


def test_without_a_majority_only_serializable_reads_are_answered(tmp_path, connect, monkeypatch):
    with servers(tmp_path, 2) as etcd:
        patient, hasty = connect(etcd.urls[0]), connect(etcd.urls[0], 0.3)

        def written():
            with suppress(etcd_client.Unconfirmed):  # a busy machine may cost the two their leader
                patient.write("r", 1)
                return True

        until(written)
        etcd.crash(1)
        with pytest.raises(Failed):
            hasty.read("r")
        with pytest.raises(etcd_client.Unconfirmed):
            hasty.write("r", 2)
        with pytest.raises(Failed, match="no connection: .*refused"):
            connect(etcd.urls[1]).write("r", 3)
        monkeypatch.setattr(etcd_client, "READS", "serializable")
        patient.open()
        assert (patient.read("r"), patient.txn([["r", "a", None]])) == (1, [["r", "a", []]])


def program(requests, **env):
    lines = "".join(json.dumps(request) + "\n" for request in requests)
    env = {**os.environ, "CAPSTAN_TIMEOUT": str(PATIENCE), **env}
    command = [sys.executable, "-m", etcd_client.__name__]
    return subprocess.run(command, input=lines, env=env, capture_output=True, text=True, timeout=PATIENCE)


def test_the_program_takes_the_member_of_its_number_and_no_proxy(url):
    requests = [{"id": 0, "f": "open"}, {"id": 1, "f": "cas", "key": "p", "value": [None, 7]}]
    done = program(
        requests, ETCD_ENDPOINTS=f"ftp://first, {url}", CAPSTAN_CLIENT="3", http_proxy="none://", no_proxy=""
    )
    answers = [json.loads(line) for line in done.stdout.splitlines()]
    assert answers == [{"id": 0, "type": "ok", "value": None}, {"id": 1, "type": "ok", "value": True}], done.stderr


@pytest.mark.parametrize("endpoint", ["https://etcd:2379", "etcd:port", "", "http://me:secret@etcd", "http://etcd/v3"])
def test_an_endpoint_that_it_cannot_use_ends_it(endpoint):
    with pytest.raises(SystemExit, match="write http://HOST:PORT"):
        etcd_client.EtcdClient(endpoint)


def test_lease_reads_are_refused(monkeypatch):
    monkeypatch.setattr(etcd_client, "READS", "lease")
    with pytest.raises(SystemExit, match="etcd has no lease reads"):
        etcd_client.main()


def test_sets_counters_and_ids(url, connect):
    perform = connect(url).perform
    for key, element in (("s", 1), ("s", 2), ("s0", 3), ("s-1", 4)):
        perform("set", "add", key, element)
        perform("counter", "add", "n", element)
    assert [perform("set", "read", key, None) for key in ("s", "t")] == [[1, 2], []]
    assert perform("counter", "read", "n", None) == 10
    assert [perform("unique-ids", "generate", "i", None) for _ in range(2)] == [1, 2]
