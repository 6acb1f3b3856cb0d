"""The sweeps of docs/course/raft-figure-16.md have the paper's setup, and show what the page says."""

import math
import re
import statistics

import pytest
import yaml

import capstan
from capstan.cli.main import main
from tests.lanes import ROOT
from tests.scenarios.paper_pages import assert_page_shows, summary_of

pytestmark = pytest.mark.slow
PAGE = ROOT / "docs/course/raft-figure-16.md"
PAPERS = ROOT / "scenarios/papers"
SCENARIO = PAPERS / "raft-leader-crash.yaml"
DOWNTIME = "leader.downtime"
SCALE = ["12–24 ms", "25–50 ms", "50–100 ms", "100–200 ms", "150–300 ms"]


def sweep_file(suffix=""):
    return yaml.safe_load((PAPERS / f"raft-figure-16{suffix}.sweep.yaml").read_text())


PUBLISHED = {entry["variant"]: entry["median"] for plot in sweep_file()["plots"] for entry in plot["published"]}


def medians(rows):
    """Returns the milliseconds by variant. A median that falls among the runs without a leader is infinite."""
    return {row["variant"]: 1000 * float(row["p50"] or math.inf) for row in rows}


def test_the_stated_numbers_show_the_worth_of_randomness_and_the_cost_of_short_timeouts():
    sweep = capstan.sweep("papers/raft-figure-16", seeds=9, plots=[])
    assert sweep, [row["reason"] for row in sweep.rows("runs")]
    here = medians(sweep.rows("summary"))
    assert here["150–150 ms"] > 10_000 > here["150–151 ms"] > here["150–300 ms"] > here["50–100 ms"]
    assert here["12–24 ms"] > 2 * PUBLISHED["12–24 ms"]


def test_with_syncs_of_5_ms_the_lower_half_has_the_published_order_and_size():
    ranges = sweep_file("-sync")["variants"]
    # With such syncs the first leader is elected sooner, so the runs can be shorter.
    shorter = {"cluster.syncTime.mean": "5ms", "timeline.wait": "1s", "duration": "1.6s"}
    variants = {name: ranges[name] | shorter for name in SCALE}
    sweep = capstan.sweep(SCENARIO, variants=variants, measures=[DOWNTIME], seeds=30)
    assert sweep
    here = medians(sweep.rows("summary"))
    assert sorted(here, key=here.get) == SCALE
    assert statistics.mean(here[name] / PUBLISHED[name] for name in SCALE) == pytest.approx(1, abs=0.2)


def test_a_little_jitter_ends_the_split_votes_of_equal_timeouts():
    variants = sweep_file("-jitter")["variants"]
    shorter = {name: variants[name] | {"duration": "22s"} for name in ("exact", "0.2 ms")}
    here = medians(capstan.sweep(SCENARIO, variants=shorter, measures=[DOWNTIME], seeds=5).rows("summary"))
    assert here["0.2 ms"] < 20_000 < here["exact"]


def test_the_explaining_sweep_has_the_timeouts_and_the_published_medians_of_the_reproduction():
    explaining = sweep_file("-sync")
    for name, settings in explaining["variants"].items():
        assert settings | {"duration": 0} == sweep_file()["variants"][name] | {"duration": 0}
    for entry in explaining["plots"][0]["published"]:
        assert {median for _, median in entry["curve"]} == {PUBLISHED[entry["variant"]]}


def test_a_round_trip_with_a_disk_write_takes_15_ms(tmp_path):
    """The first request for votes makes each member sync a new term before it answers."""
    cluster = yaml.safe_load(SCENARIO.read_text())["cluster"]
    scenario = {
        "capstan": 1,
        "cluster": {"profile": "fast", **cluster},
        "duration": "500ms",
        "settle": 0,
        "checks": ["one-leader-per-term"],
    }
    (tmp_path / "idle.yaml").write_text(yaml.safe_dump(scenario))
    times = []
    for seed in range(50):
        messages = capstan.run(tmp_path / "idle.yaml", world="sim", seed=seed).rows("messages")
        asked = next(row for row in messages if row["kind"] == "raft.vote")
        replies = [row for row in messages if (row["kind"], row["receiver"]) == ("raft.vote-reply", asked["sender"])]
        first_replies = {row["sender"]: row["arrived"] for row in reversed(replies)}
        times += [arrived - asked["time"] for arrived in first_replies.values()]
    assert statistics.mean(times) == pytest.approx(0.015, rel=0.25)


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (
            {
                "timeline.votes.to": "store-0",
                "timeline.2.mayMiss": True,
                "cluster.options.logs": "1 / 1 1 / 1 1 / 1 1 / 1 1",
            },
            "another member",
        ),
        ({"cluster.options.logs": "1 1 1 1 / 1 1 / 1 1 / 1 / 1"}, "its log should have been too short"),
        ({"cluster.links": [{"between": "store-0 | store-1", "latency": "10s"}]}, "not all members followed"),
    ],
)
def test_a_run_that_misses_the_setup_is_unknown(change, reason):
    sweep = capstan.sweep(SCENARIO, variants={"flawed": change}, measures=[DOWNTIME], seeds=2)
    assert [(row["outcome"], reason in row["reason"]) for row in sweep.rows("runs")] == [("unknown", True)] * 2


def row_of_range(name, here, fitted):
    published = PUBLISHED[name]
    if math.isinf(here[name]):
        return name, f"{published:,}", "over 10,000", "", ""
    return name, f"{published:,}", f"{here[name]:,.0f}", f"{here[name] / published - 1:+,.0%}", f"{fitted[name]:,.0f}"


def check_page(folder, rewrite):
    """Holds the page against the results of its three commands, which are in `folder`."""
    here = medians(summary_of(folder / "figure-16"))
    by_sync = summary_of(folder / "sync")
    fitted = medians(row for row in by_sync if row["cluster.syncTime.mean"] == "0.005")
    jitter = medians(summary_of(folder / "jitter"))

    ranges = [row_of_range(name, here, fitted) for name in here]
    seconds = {name: "over 59 s" if math.isinf(ms) else f"{ms / 1000:.0f} s" for name, ms in jitter.items()}
    assert_page_shows(PAGE, folder, {"election timeout": ranges, "jitter": seconds.items()}, rewrite)

    # The page's sentences say the following.
    assert all(here[name] > 1.2 * PUBLISHED[name] for name in fitted)
    assert min(here["12–24 ms"], here["150–175 ms"]) > here["150–300 ms"]
    assert here["25–50 ms"] > here["50–100 ms"]
    assert sorted(fitted, key=fitted.get) == sorted(fitted, key=PUBLISHED.get)
    assert [name for name in fitted if abs(fitted[name] / PUBLISHED[name] - 1) > 0.2] == ["150–151 ms"]
    for name in fitted:
        curve = [1000 * float(row["p50"]) for row in by_sync if row["variant"] == name]
        assert min(curve) < PUBLISHED[name] < max(curve)
    at_10_ms = medians(row for row in by_sync if row["cluster.syncTime.mean"] == "0.01")
    assert at_10_ms["150–151 ms"] < PUBLISHED["150–151 ms"]
    assert jitter["0.2 ms"] < PUBLISHED["150–150 ms"] < jitter["exact"]
    assert jitter["0.02 ms"] == pytest.approx(PUBLISHED["150–150 ms"], rel=0.5)


@pytest.mark.soak
@pytest.mark.timeout(1200)
def test_the_page_shows_what_its_commands_give(tmp_path, monkeypatch, rewrite):
    pytest.importorskip("matplotlib")
    monkeypatch.chdir(tmp_path)
    for command in re.findall(r"(?m)^capstan (sweep .*)", PAGE.read_text()):
        assert main(command.split()) == 0
    check_page(tmp_path, rewrite)
