"""Sweep files, their figures and their folders. A pool whose results follow from the seed stands in for the runs."""

import csv
import errno
import json
import os
import pickle
import re
import statistics
import sys
import tracemalloc
from array import array
from collections import deque
from pathlib import Path
from random import Random
from xml.etree import ElementTree

import pytest

import capstan
from capstan.campaign import sweep as campaign_sweep
from capstan.campaign.job import TaskResult
from capstan.campaign.pool import LostTask
from capstan.campaign.result import Result
from capstan.checkers.checker import Measure
from capstan.cli.main import main
from capstan.report.sweep import data as sweep_data
from capstan.report.sweep import estimates
from capstan.report.sweep import text as sweep_text
from capstan.report.sweep.chart import TOO_FEW, MeanPair, chart_of
from capstan.scenario import varied
from capstan.sweeps import file as sweep_file
from capstan.sweeps import identity as sweep_identity
from capstan.sweeps.plots import read_plots

SCENARIO = """
capstan: 1
title: Mine
cluster: {profile: fast, masters: 1, workers: 2, objects: [map.yaml]}
timeline: [{delay: 5ms}]
checks: [{own: {name: m, run: "check.py:judge"}}]
"""
HEAD = "sweep: 1\nscenario: s.yaml\nseeds: 10\n"
VARIANTS = "variants:\n  all: {}\n  most: {timeline.delay.by: 1ms, settle: 1s}\n"
RUN = "run s.yaml --vary settle=1s,2s --seeds 5 --out x".split()


class Pool:
    """A run measures its seed in milliseconds. From the seed 8 on, the second variant lacks that measure."""

    def __init__(self):
        self.waiting, self.made, self.lost, self.on_take = deque(), 0, set(), lambda: None

    def put(self, tasks):
        self.waiting.extend(tasks)

    def take(self, seconds):
        self.on_take()
        task = self.waiting.popleft()
        self.made += 1
        if task.seed in self.lost:
            return [LostTask(task, "worker 1", "was killed")]
        measures = {"m.up": Measure(1.0, unit="share")}
        if task.variant["index"] != 1 or task.seed < 8:
            measures["m.time"] = Measure(task.seed / 1000, unit="seconds")
        return [TaskResult(task, Result(task.seed, "holds", "", worker="worker 1", measures=measures))]

    def close(self):
        self.waiting.clear()


@pytest.fixture(autouse=True)
def pool(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("s.yaml").write_text(SCENARIO)
    Path("map.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {key: old}}")
    Path("check.py").write_text("from helpers import sums  # old\n")
    Path("helpers").mkdir()
    Path("helpers/sums.py").write_text("from . import more")
    Path("helpers/more.py").write_text("old = 1")
    pool = Pool()
    monkeypatch.setattr(campaign_sweep, "open_executor", lambda job, workers, dask: (pool, 1))
    return pool


def swept(text, **options):
    Path("f.yaml").write_text(HEAD + text)
    return capstan.sweep("f.yaml", **options)


def chart(text):
    data = swept(text)._data
    return chart_of(data, data.plots[0])


def drawn(found):
    """Returns the axes of matplotlib for each panel of a chart."""
    from capstan.report.sweep import drawing

    return drawing._figure(found).axes


def contents(folder="x"):
    return {file.name: file.read_bytes() for file in Path(folder).iterdir()}


def words_of(file):
    return " ".join(text.text or "" for text in ElementTree.parse(file).iterfind(".//{*}text"))


# ── figures ──────────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize(
    ("freedom", "t"), [(1, 12.706), (2, 4.303), (3, 3.182), (4, 2.776), (9, 2.262), (200, 1.972), (1000, 1.962)]
)
def test_students_t_is_that_of_the_tables(freedom, t):
    assert estimates.student_t(freedom) == pytest.approx(t, abs=0.0006)


def test_many_values_have_exact_percentiles_and_fine_steps():
    random = Random(1)
    values = [random.expovariate(1) for _ in range(20_000)]
    ordered = estimates.in_order(array("d", values))
    found = [estimates.percentile(ordered, len(values), percent) for percent in range(1, 100)]
    assert found == pytest.approx(statistics.quantiles(values, n=100, method="inclusive"))
    steps = estimates.steps(ordered, 40_000)
    assert (steps[0], steps[-1]) == ((min(values), 1 / 40_000), (max(values), 0.5))
    assert 500 < len(steps) < 700
    assert all(ordered[round(share * 40_000) - 1] == value for value, share in steps)


def test_runs_without_the_measure_flatter_no_percentile():
    rows = {(row["variant"], row["measure"]): row for row in swept(VARIANTS).rows("summary")}
    names = ("lacking", "median", "p50", "p95", "mean")
    assert [rows["all", "m.time"][name] for name in names] == pytest.approx([0, 0.0045, 0.0045, 0.00855, 0.0045])
    assert [rows["most", "m.time"][name] for name in names] == pytest.approx([2, 0.0035, 0.0045, None, 0.0035])
    half = 2.262 * statistics.stdev(range(10)) / 10**0.5 / 1000
    assert rows["all", "m.time"]["meanHigh"] == pytest.approx(0.0045 + half, rel=1e-4)
    assert (rows["all", "m.up"]["meanLow"], rows["all", "m.up"]["meanHigh"]) == pytest.approx((0.7225, 1), abs=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seeds", "marked"), [(3, "p5 p25 p75 p95 p99"), (19, "p5 p95 p99"), (20, "p99"), (99, "p99"), (100, "")]
)
def test_a_percentile_without_a_run_beyond_it_is_marked_wherever_it_stands(seeds, marked):
    plot = "{kind: percentiles, measure: m.time, published: [{source: S, p99: 1}]}"
    sweep = swept(f"plots: [{plot}]", seeds=seeds)
    data, expected = sweep._data, [name in marked.split() for name in ("p50", "p95", "p99")]
    assert [row["tooFewRuns"] for row in sweep.rows("summary")] == [marked]
    assert [cell.endswith(TOO_FEW) for cell in sweep_text.table(data)[1][0][-3:]] == expected
    assert [dot.note == TOO_FEW for dot in chart_of(data, data.plots[0]).panels[0].dots(published=False)] == expected
    assert sweep_text.comparison(data)[1][0][-2].endswith(TOO_FEW) == expected[-1]
    assert len(list(sweep_text.notes(data))) == bool(marked)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("unit", "values", "interval", "notes"),
    [
        ("share", [1] * 9 + [0.4], (0.804, 1), 0),
        ("share", [0] * 9 + [0.6], (0, 0.196), 0),
        ("seconds", [0] * 9 + [0.6], (0, 0.196), 0),
        ("count per second", [0] * 9 + [0.6], (0, 0.196), 0),
        ("", [0] * 9 + [0.6], (-0.076, 0.196), 0),
        ("seconds", [0] * 9 + [-0.6], (-0.196, 0.076), 0),
        ("share", [1] * 9 + [1.6], (0.924, 1.196), 0),
        ("seconds", [2, 2], (2, 2), 1),
    ],
)
def test_an_interval_has_only_values_that_its_measure_can_have(unit, values, interval, notes):
    runs = [sweep_data.SweepRun((), n, "holds", "", {"m": Measure(v, unit=unit)}) for n, v in enumerate(values)]
    data = sweep_data.SweepData("", "sim", (), runs, plots=swept("plots: [mean]")._data.plots)
    assert data.spreads["m"][0].interval == pytest.approx(interval, abs=0.001)
    assert len(list(sweep_text.notes(data))) == notes


@pytest.mark.slow
def test_a_distribution_ends_below_the_top_and_keeps_its_zero():
    published = "{source: S, variant: most, median: 5}"
    found = chart(
        VARIANTS + f"plots: {{kind: cdf, measure: m.time, x: {{unit: ms, log: true}}, published: {published}}}"
    )
    (panel,) = found.panels
    ends = [(line.style, line.dots[0].x, line.dots[-1].x, line.dots[-1].y) for line in panel.lines]
    assert ends == [(0, 0, pytest.approx(9), 1), (1, 0, 7, 0.8), (1, 5, 5, 0.5)]
    assert (panel.x.title, panel.x.linear_below, found.legend) == ("m.time (ms)", 1, ["all", "most"])
    assert "Runs that lack the measure: 2 of 10 (most)." in found.caption
    assert "linear next to 0" in found.caption[-1]


@pytest.mark.slow
def test_a_plot_chooses_its_axis_its_lines_and_its_panels():
    vary = "vary: {duration: [20s, 500ms], cluster.workers: [2, 3, 4]}\n"
    plot = "{kind: mean, measure: m.time, variants: [4, 2], x: {field: duration, unit: ms}}"
    found = chart(f"{VARIANTS}{vary}plots: {plot}")
    assert [panel.title for panel in found.panels] == ["cluster.workers: 4", "cluster.workers: 2"]
    assert found.legend == ["all", "most"]
    assert [dot.x for dot in found.panels[0].lines[1].dots] == [500, 20_000]


@pytest.mark.slow
def test_the_files_keep_every_word_and_are_the_same_each_time(capsys):
    name = "_$a^b$ <i>&" + " and a long name" * 8
    variants = f"variants: {{'{name}': {{}}, 日本: {{}}}}\nmeasures: m.time\n"
    published = "{source: Author 2014, variant: 日本, mean: 7, p90: 9}"
    more = f"measure: m.time, published: {published}, y: {{log: true}}"
    kinds = ("cdf", "ccdf", "mean", "percentiles")
    plots = "plots:" + "".join(f"\n- {{kind: {kind}, {more}}}" for kind in kinds)
    swept(variants + plots, out="x")
    assert "cdf.pdf lacks 日本" in capsys.readouterr().err
    for kind in kinds:
        said = words_of(f"x/{kind}.svg")
        assert [each for each in (name, "Author 2014", "2 of 10", "m.time (s)") if each not in said] == []
        assert "mathdefault" not in said
        assert Path(f"x/{kind}.pdf").read_bytes().startswith(b"%PDF")
    assert (Path("x/sweep.html").read_text().count("<img"), "<i>" in Path("x/sweep.html").read_text()) == (5, False)
    swept(variants + plots, out="y")
    assert contents("x") == contents("y")
    assert b"Date" not in contents()["cdf.pdf"] + contents()["cdf.svg"]


@pytest.mark.slow
@pytest.mark.parametrize("seeds", ["0:1", "8:10"])
@pytest.mark.parametrize("log", ["true", "false"])
def test_a_plot_of_one_zero_or_of_nothing_is_drawn(seeds, log):
    plots = [f"{{kind: {kind}, variants: most, y: {{log: {log}}}}}" for kind in ("mean", "percentiles")]
    plots += [f"{{kind: {kind}, variants: most, x: {{log: {log}}}, y: {{log: {log}}}}}" for kind in ("cdf", "ccdf")]
    Path("f.yaml").write_text(f"{HEAD}{VARIANTS}measures: m.time\nplots: [{', '.join(plots)}]")
    assert main(["sweep", "f.yaml", "--seeds", seeds, "--out", "x"]) == 0
    assert ("No run lacks" if seeds == "0:1" else "2 of 2") in words_of("x/cdf.svg")


@pytest.mark.slow
def test_flags_draw_one_scenario_and_the_terminal_compares(capsys):
    assert main("run s.yaml --seeds 10 --measure m.time --plot mean --unit ms --y-title Wait --out x".split()) == 0
    assert "Wait (ms)" in words_of("x/mean.svg")
    assert "0.002334 to 0.006666" in capsys.readouterr().out
    plot = "{kind: cdf, measure: m.time, x: {unit: ms}, published: {source: S, mean: 5}}"
    Path("f.yaml").write_text(f"{HEAD}plots: {plot}")
    assert main(["sweep", "f.yaml"]) == 0
    assert re.search(r"cdf +mean \(ms\) +5 +4.5 +-10%", capsys.readouterr().out)


@pytest.mark.slow
def test_a_curve_of_means_is_compared_where_we_have_a_point(capsys):
    published = "{source: S, curve: [[1100, 4.99999], [1500, 7], [2000, 3.501], [3000, 9]]}"
    axes = "variants: [1.1s, 2s], x: {unit: ms}, y: {unit: ms}"
    plot = f"{{kind: mean, measure: m.time, {axes}, published: {published}}}"
    Path("f.yaml").write_text(f"{HEAD}vary: {{settle: [3s, 2s, 1.1s]}}\nplots: {plot}")
    assert main(["sweep", "f.yaml"]) == 0
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines() if "(ms)" in line]
    assert lines == ["mean 1.1s mean (ms) 4.99999 4.5 -10%", "mean 2s mean (ms) 3.501 3.5 0%"]


@pytest.mark.slow
def test_the_tail_has_the_share_above_each_value_and_keeps_the_runs_without_one():
    published = "[{source: S, variant: most, p90: 8}, {source: S, variant: all, curve: [[5, 1], [5, 30], [2, 70]]}]"
    axes = "x: {unit: ms}, y: {unit: '%', log: true}"
    found = chart(VARIANTS + f"plots: {{kind: ccdf, measure: m.time, {axes}, published: {published}}}")
    (panel,) = found.panels
    every, most, percentile, curve = ([dot.y for dot in line.dots] for line in panel.lines)
    assert (every, most) == (pytest.approx(range(90, -1, -10)), pytest.approx(range(90, 19, -10)))
    assert (percentile, curve) == (pytest.approx([10]), [70, 30, 1])
    assert "They count as above every value, so their curve ends above 0." in found.caption
    (axes,) = drawn(found)
    assert axes.get_yscale() == "log"
    assert axes.lines[0].get_ydata()[0] == 100


@pytest.mark.slow
def test_the_flag_of_a_unit_is_for_the_x_axis_of_a_tail():
    assert main("run s.yaml --seeds 3 --measure m.time --plot ccdf --unit ms --log y --out x".split()) == 0
    assert "m.time (ms)" in words_of("x/ccdf.svg")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("plot", "left_out"),
    [
        ("kind: cdf, x: {unit: ms, min: 0, max: 9}", ""),
        ("kind: cdf, x: {unit: ms, min: 2, max: 5}", "10 of our runs and 1 published point"),
        ("kind: cdf, x: {unit: ms, min: 4, log: true}", "8 of our runs and 1 of our means and 1 published point"),
        ("kind: ccdf, x: {unit: ms}, y: {min: 0.3, log: true}", "4 of our runs and 1 published point"),
        ("kind: cdf, x: {unit: ms}, y: {max: 0.9}", "1 of our runs"),
        ("kind: mean, y: {unit: ms, max: 4}", "1 of our points and 1 published point"),
        ("kind: mean, y: {unit: ms, min: 50}", "2 of our points and 2 published points"),
    ],
)
def test_the_caption_counts_what_the_limits_hide(plot, left_out, monkeypatch):
    monkeypatch.setattr(estimates, "steps", lambda ordered, runs: ((ordered[-1], len(ordered) / runs),))
    published = "{source: S, variant: most, mean: 3, p90: 8}"
    found = chart(VARIANTS + f"plots: {{{plot}, measure: m.time, published: {published}}}")
    said = [sentence for sentence in found.caption if "limits" in sentence]
    assert said == ([f"The limits of the axes leave out {left_out}."] if left_out else [])
    (axes,), (panel,) = drawn(found), found.panels
    for ruler, (low, high) in ((panel.x, axes.get_xlim()), (panel.y, axes.get_ylim())):
        assert low < high
        assert (ruler.least in (None, low), ruler.greatest in (None, high)) == (True, True)


def chart_of_runs(values, **fields):
    """`values` has the runs of each value of the field k, each as its measures."""
    runs = [
        sweep_data.SweepRun((index,), seed, "holds", "", {name: Measure(value) for name, value in measures.items()})
        for index, some in enumerate(values)
        for seed, measures in enumerate(some)
    ]
    field = varied.field_of("k", range(1, len(values) + 1))
    plots = read_plots([varied.part_of({"measure": "s", **fields}, "plots")], [field])
    axis = sweep_data.Axis("k", field.labels, field.numbers)
    return chart_of(sweep_data.SweepData("Rumors", "sim", (axis,), runs, (), plots), plots[0])


@pytest.mark.slow
def test_one_measure_is_drawn_against_another():
    values = [
        [{"m": 7, "s": 1}, {"m": 9, "s": 2}, {"m": 8, "s": 3}],
        [{"m": 2, "s": 5}, {"m": 2, "s": 5}, {"s": 5}],
        [{"s": 6}] * 3,
        [{"m": 1, "s": 7}] * 3,
    ]
    published = {"source": "S", "curve": [[8, 2], [1, 7]]}
    found = chart_of_runs(values, kind="mean", x={"measure": "m"}, published=published)
    lines = [[(dot.x, dot.y, dot.label, dot.note) for dot in line.dots] for line in found.panels[0].lines]
    assert lines == [[(8, 2, "1", ""), (2, 5, "2", "x: 2 of 3")], [(1, 7, "4", "")], [(8, 2, "", ""), (1, 7, "", "")]]
    assert "The plot leaves out 1 point without a value on the x axis." in found.caption
    (axes,), half = drawn(found), 4.3027 / 3**0.5
    bars = {line.get_marker(): line.get_xydata().ravel() for line in reversed(axes.lines)}
    assert bars["|"] == pytest.approx([8 - half, 2, 8 + half, 2], abs=1e-3)
    assert bars["_"] == pytest.approx([8, 2 - half, 8, 2 + half], abs=1e-3)
    assert axes.get_xlabel() == "m"
    found = chart_of_runs(values, kind="percentiles", percentiles=[25], x={"measure": "m"})
    assert [(dot.x, dot.y) for dot in found.panels[0].dots(published=False)] == [(7.5, 1.5), (2, 5), (1, 7)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("x", "status", "said"),
    [
        ("measure: m.tim", 2, "did you mean 'm.time'?"),
        ("measure: m.time, unit: MiB", 0, "shows m.time in its own unit, seconds, which cannot be turned into MiB"),
    ],
)
def test_a_mistake_about_the_measure_on_the_x_axis_is_noted(x, status, said, capsys):
    published = "{source: S, curve: [[1, 1]]}"
    Path("f.yaml").write_text(
        f"{HEAD}{VARIANTS}plots: {{kind: mean, measure: m.up, x: {{{x}}}, published: {published}}}"
    )
    assert main("sweep f.yaml --out x".split()) == status
    assert said in capsys.readouterr().out
    assert Path("x/mean.svg").exists() == (status == 0)


@pytest.mark.slow
def test_each_published_mean_has_a_row_with_ours_and_no_labels_overprint():
    published = "[{source: S, variant: all, mean: 4, p90: 8}, {source: T, variant: most, mean: 4, p90: 8}]"
    found = chart(VARIANTS + f"plots: {{kind: cdf, measure: m.time, x: {{unit: ms}}, published: {published}}}")
    assert found.panels[0].means == [
        MeanPair(0, "mean [1]", 4, pytest.approx(4.5)),
        MeanPair(1, "mean (8 of 10) [2]", 4, pytest.approx(3.5)),
    ]
    (axes,) = drawn(found)
    (rows,) = axes.child_axes
    assert [line.get_xydata()[0].round(6).tolist() for line in rows.lines] == [[4.5, 0], [4, 0], [3.5, 1], [4, 1]]
    first, second = (label.get_window_extent() for label in axes.texts)
    assert not first.overlaps(second)


@pytest.mark.slow
def test_a_field_gets_a_title_at_no_cost_of_runs(pool):
    text = VARIANTS + "vary: {duration: [9s], cluster.workers: [2]}\nplots: {kind: mean, x: {field: duration}}\n"
    swept(text, out="x")
    before, made = contents(), pool.made
    text += "titles: {variant: Delay, duration: Length, cluster.workers: Nodes}"
    swept(text, out="x", titles={"variant": "Link"})
    assert (pool.made, contents()["summary.csv"]) == (made, before["summary.csv"])
    for file in ("x/mean.svg", "x/plot.svg"):
        assert [word for word in ("Link", "Length", "Nodes: 2") if word not in words_of(file)] == []
        assert "cluster.workers" not in words_of(file)


@pytest.mark.slow
@pytest.mark.parametrize("is_shared", [True, False])
def test_panels_share_their_scale_unless_the_plot_says_otherwise(is_shared):
    found = chart_of_runs([[{"s": 1}], [{"s": 100}]], kind="mean", panels="k", y={"shared": is_shared})
    tops = [axes.get_ylim()[1] for axes in drawn(found)]
    assert tops == pytest.approx([105 if is_shared else 1.05, 105])
    assert ("Each panel has its own scale on the y axis." in found.caption) != is_shared


@pytest.mark.slow
def test_a_single_percentile_is_named_once():
    text = VARIANTS + "vary: {duration: [9s]}\nplots: {kind: percentiles, x: {field: duration}, percentiles: "
    found = chart(text + "[50]}")
    assert (found.legend, found.caption[1]) == (["all", "most"], "A point is the percentile p50 of its runs.")
    assert chart(text + "[50, 90]}").legend[:2] == ["all, p50", "all, p90"]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["cdf", "ccdf"])
def test_a_distribution_with_one_finished_run_is_a_line_with_one_marker(kind):
    (axes,) = drawn(chart_of_runs([[{"s": 5}, *[{}] * 99]], kind=kind))
    curve, markers = axes.lines
    left, _ = axes.get_xlim()
    assert left < 5
    assert (list(curve.get_xdata()), list(markers.get_xdata())) == ([left, 5, 5], [5])


@pytest.mark.slow
@pytest.mark.parametrize(("other", "scale"), [(1, "log"), (0, "symlog")])
def test_an_interval_below_zero_is_cut_at_the_end_of_a_logarithmic_axis(other, scale):
    found = chart_of_runs([[{"s": 1}, {"s": 9}], [{"s": other}] * 2], kind="mean", y={"log": True})
    assert "The end of an axis cuts off 1 bar; summary.csv has the whole intervals." in found.caption
    (axes,) = drawn(found)
    bar = next(line for line in axes.lines if line.get_marker() == "_")
    assert (axes.get_yscale(), bar.get_ydata()[0], bar.get_markevery()) == (scale, axes.get_ylim()[0], [False, True])
    assert axes.get_ylim()[0] > other - 0.5


def test_a_share_with_fractions_in_another_variant_is_no_share_of_runs():
    shares = {0: [1.0, 1.0, 1.0], 1: [0.9, 0.95, 1.0]}
    runs = [
        sweep_data.SweepRun((variant,), seed, "holds", "", {"answered": Measure(share, unit="share")})
        for variant in shares
        for seed, share in enumerate(shares[variant])
    ]
    data = sweep_data.SweepData("Shares", "sim", (sweep_data.Axis("variant", ("all", "most")),), runs)
    assert data.spreads["answered"][0].interval == (1, 1)


def test_without_matplotlib_a_plot_is_refused_before_the_first_run(pool, monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "matplotlib", None)
    Path("f.yaml").write_text(HEAD + "plots: [cdf]")
    assert main("sweep f.yaml --out x".split()) == 2
    assert re.search("f.yaml:4: plots need matplotlib.*--no-plots.*install.*matplotlib", capsys.readouterr().err)
    assert (pool.made, Path("x").exists()) == (0, False)
    assert main("sweep f.yaml --out x --no-plots".split()) == 0
    assert {"plot.svg", "sweep.html", "runs.csv", "summary.csv"} < contents().keys()


# ── the file ─────────────────────────────────────────────────────────────────────────────────────────────────


def test_variants_bring_scenarios_and_timelines_and_are_crossed():
    Path("other.yaml").write_text(SCENARIO.replace("Mine", "Other"))
    faults = "{a: {scenario: other.yaml}, b: {timeline: [{loss: 1%}, {delay: 9ms}]}}"
    stores = "{one: , three: {cluster.masters: 3}}"
    sweep = swept(f"vary: {{timeline.delay.by: [2ms], fault: {faults}, store: {stores}}}", out="x", seeds=1)
    assert [(row["fault"], row["store"]) for row in sweep.rows("runs")][1:3] == [("a", "three"), ("b", "one")]
    second, third = (Path(f"x/variant-{number}.yaml").read_text() for number in (2, 3))
    assert [word in second for word in ("Other", "masters: 3", "delay: 2ms", "loss")] == [True, True, True, False]
    assert [word in third for word in ("Other", "masters: 3", "delay: 2ms", "loss")] == [False, False, True, True]
    assert pickle.loads(pickle.dumps(sweep)).rows("summary") == sweep.rows("summary")


PLOT = VARIANTS + "plots:\n- kind: mean\n  measure: m.time\n  "


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("plot: []", "f.yaml:4: plot: unknown field 'plot'; did you mean 'plots'?"),
        ("variants:\n a:\n  settle: 1s\n  cluster.masters: 99\n  duration: 9s", "f.yaml:7: variant 'a': cluster.mas"),
        ("variants:\n a: {timeline.dely.by: 1s}", "f.yaml:5: timeline has no item 'dely'"),
        ("variants:\n a: {scenario: absent.yaml}", "f.yaml:5: variants.a.scenario: there is no file"),
        ("variants:\n a: {seed: 1}", "the same seeds"),
        ("vary:\n settle:\n - 1s\n - soon", "f.yaml:7: settle: 'soon' is not a duration"),
        ("vary: {settle: 1s}", "where a list of values is meant"),
        ("vary: {mean: {a: {}}}", "a column 'mean' already"),
        ("vary: {a: {b: {scenario: s.yaml}}, c: {d: {scenario: s.yaml}}}", "both name a scenario"),
        (VARIANTS + "vary: {settle: [2s]}", "f.yaml:7: settle of the variant 'most' and settle set the same field"),
        ("plots: [cdf, cdf]", "another plot is written to cdf.svg"),
        ("plots: {kind: cdf, name: Plot}", "another plot is written"),
        ("plots: {kind: cdf, name: ../a}", "cannot name a file"),
        ("plots: {kind: cdf, y: {unit: ms}}", "is a share of the runs"),
        ("plots: {kind: cdf, published: {source: S, mean: 1}}", "are of one measure"),
        (f"vary: {{settle: {list(range(21))}}}\nplots: cdf", "21 lines are too many for one plot"),
        (
            PLOT + "variants: [mots]",
            "f.yaml:10: plots[0].variants[0]: there is no variant 'mots'; did you mean 'most'?",
        ),
        (PLOT + "panels: size", "varies no field 'size'"),
        (PLOT + "percentiles: [5]", "has no percentiles"),
        (PLOT + "published: {source: S, mean: 1}", "to which value of variant"),
        (PLOT + "published: {variant: all, mean: 1}", "'source' is missing"),
        (PLOT + "published: {source: S, variant: all, mean: 1ms}", "write it without a unit"),
        (PLOT + "published: {source: S, curve: [[1, 2]]}", "needs numbers on the x axis"),
        (PLOT + "x: {max: 1}", "has no numbers, so it has no max"),
        (PLOT + "y: {min: 2, max: 2}", "f.yaml:10: plots[0].y.max: the axis would end before it begins"),
        (PLOT + "y: {min: 0, log: true}", "a logarithmic axis cannot end at 0"),
        (PLOT + "y: {max: 5ms}", "write it without a unit"),
        ("plots: {kind: ccdf, y: {max: 100}}", "lies between 0 and 1"),
        ("plots: {kind: ccdf, y: {min: 1}}", "lies between 0 and 1"),
        (PLOT + "y: {shared: false}", "no field of this plot has panels"),
        (PLOT + "panels: variant\n  y: {shared: false, min: 0, max: 1}", "give all panels the same scale"),
        ("plots: {kind: cdf, x: {measure: m.up}}", "unknown field 'measure'"),
        ("plots: {kind: mean, x: {measure: m.up}}", "give the plot a `measure` too"),
        (PLOT + "x: {measure: m.*}", "no pattern"),
        (PLOT + "x: {measure: m.up}\n  published: {source: S, variant: all, mean: 1}", "give a `curve`"),
        (VARIANTS + "titles: {varient: A}", "f.yaml:7: titles.varient: unknown field 'varient'; did you mean"),
        ("titles: {settle: A}", "varies no field"),
    ],
)
def test_a_mistake_in_the_file_is_refused_with_its_line(text, said, capsys):
    Path("f.yaml").write_text(HEAD + text)
    assert main("sweep f.yaml --out x".split()) == 2
    assert said in capsys.readouterr().err
    assert not Path("x").exists()


def test_a_file_of_another_sort_or_version_is_named(capsys):
    Path("f.yaml").write_text(HEAD)
    Path("new.yaml").write_text("sweep: 2\nnovelty: 1")
    for words, said in (("run f.yaml", "sweep f.yaml"), ("sweep s.yaml", "`run`"), ("sweep new.yaml", "a newer Cap")):
        assert main(words.split()) == 2
        assert said in capsys.readouterr().err


def test_a_shipped_sweep_is_found_by_its_name(monkeypatch, tmp_path):
    Path("papers").mkdir()
    Path("papers/mine.sweep.yaml").write_text(HEAD.replace("s.yaml", "../s.yaml"))
    Path("papers/scenario.yaml").write_text(SCENARIO)
    monkeypatch.setattr(sweep_file, "SHIPPED", tmp_path)
    assert list(sweep_file.shipped()) == ["papers/mine"]
    assert len(capstan.sweep("papers/mine").rows("runs")) == 10


# ── the folder ───────────────────────────────────────────────────────────────────────────────────────────────


def test_a_sweep_goes_on_after_a_torn_row_and_with_more_seeds(pool, capsys):
    main(RUN)
    whole = contents()
    lines = whole["rows.jsonl"].splitlines(keepends=True)
    Path("x/rows.jsonl").write_bytes(b"".join([*lines[:3], b"\0\0\n", b"[]\n", lines[5], lines[6][:-9]]))
    assert (main(RUN), pool.made) == (0, 16)
    assert "x has 4 of the 10 runs already" in capsys.readouterr().err
    assert contents() | {"rows.jsonl": b""} == whole | {"rows.jsonl": b""}
    assert (main([*RUN, "--seeds", "7"]), pool.made) == (0, 20)
    assert (main([*RUN, "--seeds", "2:4", "--measure", "m.up", "-o", "json"]), pool.made) == (0, 20)
    assert [row["seed"] for row in csv.DictReader(Path("x/runs.csv").read_text().splitlines())] == ["2", "3"] * 2


def test_a_run_whose_worker_was_killed_is_made_again(pool):
    pool.lost = {3}
    assert main(RUN) == 2
    pool.lost = set()
    assert (main(RUN), pool.made) == (0, 12)


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ("map.yaml", "its manifests"),
        ("check.py", "a file that its scenario names"),
        ("helpers/more.py", "a file that its scenario names"),
        ("--vary=duration=9s", "its variants"),
        ("--schedule=pct:3", "another --schedule"),
        ("release", "another release"),
        ("format", "use a newer Capstan"),
    ],
)
def test_another_sweep_is_refused_and_its_folder_left_alone(change, said, monkeypatch, capsys):
    main(RUN)
    if Path(change).is_file():
        Path(change).write_text(Path(change).read_text().replace("old", "new"))
    elif change == "release":
        monkeypatch.setattr(sweep_identity, "version", lambda: "9")
    elif change == "format":
        Path("x/sweep.json").write_text('{"format": 2}')
    before = contents()
    assert main([*RUN, change] if change.startswith("--") else RUN) != 0
    assert said in capsys.readouterr().err
    assert contents() == before


@pytest.mark.parametrize("name", ["sweep.json", "rows.jsonl", "plot.svg"])
def test_a_file_of_the_user_is_never_replaced(name):
    Path("x").mkdir()
    Path("x", name).write_text("{}")
    assert (main(RUN), contents()) == (2, {name: b"{}"})


def test_a_file_of_the_user_is_not_replaced_when_the_sweep_goes_on(capsys):
    main([*RUN, "--no-report"])
    Path("x/plot.svg").write_text("mine")
    assert (main(RUN), contents()["plot.svg"]) == (2, b"mine")
    assert "error: x/plot.svg: " in capsys.readouterr().err


def test_a_second_command_is_kept_out(pool, capsys):
    statuses = []
    pool.on_take = lambda: statuses.append(main(RUN)) if pool.made == 3 else None
    assert (main(RUN), statuses, pool.made) == (0, [2], 10)
    assert "another command is at work" in capsys.readouterr().err


@pytest.mark.parametrize("runs", [3, 10])
def test_a_full_disk_loses_neither_the_summary_nor_the_rows(runs, pool, monkeypatch, capsys):
    def refuse(*arguments):
        raise OSError(errno.ENOSPC, "No space left on device")

    def fill():
        if pool.made == runs - 1:
            full.setattr(os, "fsync", refuse)
        if pool.made == 3 == runs:
            full.setattr(os, "pwrite", refuse)

    with monkeypatch.context() as full:
        pool.on_take = fill
        assert main([*RUN, "-o", "json"]) == 2
    said = capsys.readouterr()
    assert [row["outcome"] for row in json.loads(said.out)["runs"]].count("holds") == min(runs + 1, 10)
    assert "No space left on device" in said.err
    pool.on_take, pool.made = lambda: None, 0
    assert (main(RUN), pool.made) == (0, 10 - runs)


@pytest.mark.slow
def test_a_further_run_takes_a_few_bytes_of_memory(monkeypatch):
    monkeypatch.setattr(estimates, "_PIECE", 100)
    monkeypatch.setattr(sweep_data, "_VALUES", 500)

    def peak(seeds):
        tracemalloc.start()
        try:
            capstan.sweep("s.yaml", seeds=seeds, out=f"x{seeds}")
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    peak(1)
    # At 50 bytes for each run, 90,000 more runs take less than a tenth of the interpreter with its imports.
    assert peak(6000) - peak(600) < 50 * 5400
