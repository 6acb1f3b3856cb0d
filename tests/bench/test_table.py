"""`python -m bench`: the table of docs/reference/benchmarks.md, made from the rows of the benchmarks."""

import math

import pytest
from click.testing import CliRunner

from bench import __main__ as command
from bench import scale
from bench._harness import table
from bench.rows import Row, missing
from cluster.base.errors import UsageError

ROOT = table.LAUNCH.parent
KILL = "kill -9 of the leader to the next acknowledged write"
ROWS = (
    Row("puts, 1 client", 1472.0, "/s", "1,400 to 1,500", 1617.0, 0.91, ">= 1.1 x peer", False),
    Row("puts, 64 clients", 37605.0, "/s"),
    Row("puts, 64 clients, p99", math.nan, "ms", detail="no answer"),
    Row(KILL, 279.0, "ms"),
    Row(f"{KILL}, etcd", 1300.0, "ms"),
    missing("etcd", "it did not come up again"),
)
RESULTS = {"store": {row.what: row for row in ROWS}}
MACHINE = table.Machine("a laptop", {"etcd": "3.4.23", "nginx": "1.22.1"}, is_compiled=True)


def test_a_figure_stands_beside_its_peer_and_a_missed_target_is_named():
    assert table.render(RESULTS, MACHINE).splitlines()[2:] == [
        "| Writes to the store, 1 client | 1,472 per s (1,400 to 1,500) | etcd: 1,617 per s | 0.91 |",
        "| Writes to the store, 64 clients | 37,605 per s |  |  |",
        "| SIGKILL of the store's leader until the next write | 279 ms | etcd: 1,300 ms |  |",
        *("", "Measured on a laptop, etcd 3.4.23. The store and the simulator were compiled."),
        *("", "These figures miss the targets in `bench/bars.toml`:", ""),
        "- Writes to the store, 1 client: `>= 1.1 x peer`",
    ]


def test_the_footer_names_no_peer_whose_figures_are_left_out():
    results = {"store": {row.what: row for row in ROWS[1:]}}
    assert "a laptop, etcd 3.4.23." in table.render(results, MACHINE)
    assert "etcd" not in table.render(results, MACHINE, headlines=True)


def test_a_figure_or_a_peer_without_a_value_is_named_with_the_reason():
    peer, failed, absent = table.gaps(RESULTS)
    assert peer == "store: no value of etcd for 'puts, 64 clients'. no answer; it did not come up again"
    assert "no value for 'puts, 64 clients, p99'" in failed
    assert "no value for 'watch, 100 watchers" in absent


def test_three_masters_are_judged_beside_the_one_master_of_the_same_round():
    rates = {"1x1000": (100, 300, 200), "3x1000": (80, 240, 190), "3x3": (50, 50, 50)}
    figures = {(f"pods ready, {shape}", "1/s"): [(rate, "") for rate in each] for shape, each in rates.items()}
    [row] = scale._beside_one_master(figures)
    assert row.what in {figure.row for figure in table.PARTS["scale"].figures}
    assert (row.value, row.peer, row.ratio, row.holds) == (190, 200, 0.8, False)


def test_write_replaces_the_figures_of_both_pages_and_nothing_else(tmp_path, monkeypatch):
    def measure(name, options):
        if name not in RESULTS:
            raise UsageError("it broke", place=name)
        return RESULTS[name]

    (tmp_path / "docs/reference").mkdir(parents=True)
    before = {name: (ROOT / name).read_text() for name in ("README.md", "docs/reference/benchmarks.md")}
    for name, text in before.items():
        (tmp_path / name).write_text(text)
    monkeypatch.setattr(command, "LAUNCH", tmp_path / "launch.py")
    monkeypatch.setattr(table, "measure", measure)
    result = CliRunner().invoke(command._main, ["--write"])
    assert result.exit_code == 1
    assert "boot: it broke" in result.output
    readme, page = ((tmp_path / name).read_text() for name in before)
    assert "| 1,472 per s | etcd: 1,617 per s |" in readme
    assert ("279 ms" in readme, "279 ms" in page) == (False, True)
    for old, new in zip(before.values(), (readme, page), strict=True):
        assert table.with_figures(old, "") == table.with_figures(new, "")


@pytest.mark.soak
@pytest.mark.proc
def test_a_part_is_measured_by_the_real_command(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rows = table.measure("boot", "--rounds 1 --seconds 0.5")
    assert table.gaps({"boot": rows}) == []
    assert all(math.isfinite(row.value) for row in rows.values()), rows
    with pytest.raises(UsageError, match="no part 'nothing'"):
        table.measure("check", "--only nothing")
