"""`bench api` beside Kubernetes, made small. Nothing here says how fast."""

import pytest

from bench._harness import api_comparison
from bench._harness.api_comparison import Measurement, rows_of
from bench.boot import NAME
from cluster._base.errors import UsageError
from tests.bench.test_commands import forked_launch
from tests.kubernetes_binaries import require_kubernetes
from tests.proc import harness


@pytest.fixture
def small(monkeypatch):
    for name, value in {"CONNECTIONS": 4, "CONFIG_MAPS": 10, "PODS": 110, "GETS": 20, "QUIET_LOOKS": 1}.items():
        monkeypatch.setattr(api_comparison, name, value)


def test_a_bar_is_judged_by_the_median_of_the_rounds_ratios():
    def rounds(values, cpu):
        return [{"pod creates": Measurement(value, "/s", {"a": cpu, "b": cpu / 1000}, 7)} for value in values]

    rate, cpu = rows_of(rounds((140, 280, 900), 300), rounds((100, 200, 100), 600))
    assert (rate.value, rate.peer, rate.ratio, rate.holds) == (280, 100, 1.4, False)
    assert cpu.ratio == 0.5
    assert cpu.detail.endswith("a 300, and the client 7; peer: a 600, and the client 7")


@pytest.mark.proc
def test_without_kubernetes_programs_there_is_no_peer_and_no_verdict(tmp_path, monkeypatch, small):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(api_comparison.kubernetes_peer, "PROGRAMS", ("no-such-program",))
    monkeypatch.setattr(api_comparison, "launch", forked_launch(harness.Shell(tmp_path, NAME), ("--no-dns",)))
    *rows, peer = api_comparison.compare(tmp_path, 1)
    assert peer.detail.startswith("there is no peer; not on PATH: no-such-program")
    assert [row.what for row in rows[::2]] == ["ConfigMap creates", "pod creates", "pod GETs", "list of 110 pods"]
    assert all(row.value > 0 for row in rows[::2])
    assert {(row.peer, row.holds) for row in rows} == {(None, None)}


@pytest.mark.proc
def test_kubernetes_takes_the_same_load_and_a_refusal_ends_the_run(tmp_path, small):
    require_kubernetes()
    with api_comparison.kubernetes(tmp_path) as side:
        assert len(side.processes) == 4
        assert [each.value > 0 for each in api_comparison.measure(side).values()] == [True] * 4
        with pytest.raises(UsageError, match="a request was answered 409"):
            api_comparison.measure(side)
    assert not list(tmp_path.iterdir())
