"""`bench api` beside Kubernetes, made small. Nothing here says how fast."""

import pytest

from bench._harness import api_comparison, api_loads, api_protobuf, go_client
from bench._harness.api_comparison import Measurement, rows_of
from bench.api import Rounds
from bench.boot import NAME
from bench.rows import Row
from cluster.apiserver.rest.serialization import protobuf
from cluster.base.errors import UsageError
from tests.bench.test_commands import forked_launch
from tests.cluster.apiserver.rest.serialization.test_protobuf import CONFIG_MAP
from tests.kubernetes_binaries import require_kubernetes
from tests.proc import harness

pytestmark = pytest.mark.slow


@pytest.fixture
def small(monkeypatch):
    sizes = {"CALLERS": 4, "CONFIG_MAPS": 10, "LONE_CREATES": 3, "PODS": 110, "GETS": 20, "WATCHERS": 3, "CHANGES": 9}
    for name, value in sizes.items():
        monkeypatch.setattr(api_loads, name, value)
    monkeypatch.setattr(api_comparison, "QUIET_LOOKS", 1)
    if why := go_client.missing():
        pytest.skip(why)


def test_protobuf_is_written_as_kubectl_writes_it():
    obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x1"}, "data": {"a": "b"}}
    assert api_protobuf.encode(obj) + b"\x1a\x00\x22\x00" == CONFIG_MAP  # its envelope has two more empty fields
    spec = {"containers": [{"name": "c", "stdin": True}], "priority": 0}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "labels": {"a": "b"}}, "spec": spec}
    assert protobuf.decode(api_protobuf.encode(pod)) == pod


def test_a_bar_is_judged_by_the_median_of_the_rounds_ratios():
    def rounds(values, cpu):
        return [{"pod creates": Measurement(value, "/s", {"a": cpu, "b": cpu / 1000}, 7)} for value in values]

    rate, cpu = rows_of(rounds((140, 280, 900), 300), rounds((100, 200, 100), 600))
    assert (rate.value, rate.peer, rate.ratio, rate.holds) == (280, 100, 1.4, False)
    assert cpu.ratio == 0.5
    assert cpu.detail.endswith("a 300, and the client 7; peer: a 600, and the client 7")


@pytest.mark.soak
@pytest.mark.proc
def test_without_kubernetes_programs_there_is_no_peer_and_no_verdict(tmp_path, monkeypatch, small):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(api_comparison.kubernetes_peer, "PROGRAMS", ("no-such-program",))
    monkeypatch.setattr(api_comparison, "launch", forked_launch(harness.Shell(tmp_path, NAME), ("--no-dns",)))
    *rows, peer = api_comparison.compare(tmp_path, 1)
    assert peer.detail.startswith("there is no peer; not on PATH: no-such-program")
    answers = {row.what: row.detail for row in rows[::2]}
    assert len(answers) == 19
    assert (answers["pod GETs"], answers["pod GETs, Go"]) == ("", "HTTP/1.1 json")
    assert answers["list of 110 pods, gzip"] == "HTTP/2.0 json gzip"
    assert answers["events to 3 watches with bookmarks"] == "HTTP/2.0 json"
    assert all(row.value > 0 for row in rows[::2])
    assert {(row.peer, row.holds) for row in rows} == {(None, None)}


@pytest.mark.soak
@pytest.mark.proc
@pytest.mark.parametrize(("client", "loads"), [("light", 5), ("component", 9)])
def test_kubernetes_takes_the_same_load_and_a_refusal_ends_the_run(tmp_path, small, client, loads):
    require_kubernetes()
    (folder := tmp_path / "kubernetes").mkdir()
    with api_comparison.kubernetes(folder) as side:
        assert len(side.processes) == 4
        assert [each.value > 0 for each in api_comparison.measure(side, client, tmp_path).values()] == [True] * loads
        with pytest.raises(UsageError, match="a request was answered 409"):
            api_comparison.measure(side, client, tmp_path)
    assert not list(folder.iterdir())


def test_a_rate_of_the_larger_cluster_is_judged_beside_kubernetes_rate_of_the_same_run():
    found = Rounds()
    for what in ("GET of a pod", "create of a pod", "create of a ConfigMap"):
        found.add(what, 3000, "/s")
    compared = [Row("pod GETs", 1, "/s", peer=2000), Row("pod creates", 1, "/s", peer=1000)]
    assert [(row.ratio, row.holds) for row in found.rows(compared)] == [(1.5, False), (3, True), (None, None)]
