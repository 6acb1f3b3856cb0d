"""Sweeps without their pools: paths, refusals, measures, and how results are summarized and drawn."""

import shlex
from dataclasses import replace
from itertools import product
from pathlib import Path
from xml.etree import ElementTree

import pytest

import capstan
from capstan.campaign.result import Result, result_from_data
from capstan.checkers.checker import CheckResult, Finding, Measure, Verdict
from capstan.checkers.measures import measures_of
from capstan.checkers.registry import CHECKS, ManualCheckRequest
from capstan.cli.main import main
from capstan.scenario import files, paths, varied
from capstan.scenario.actions import ACTIONS
from capstan.scenario.yaml_source import compose
from capstan.sweeps import runner as sweeps

FILE = """
capstan: 1
cluster: {profile: fast, masters: 1, workers: 2, objects: [deployment-nginx.yaml], add: {peer: "check.py:peer"}}
workload: register
steadyState: [deployment nginx ready = 2]
timeline:
- &first {wait: 1s}
- parallel: [{name: cut, isolate: worker-0, for: 2s}]
- delay: 5ms
- disk: {targets: store-0, way: slow, by: 1ms}
- {heal: {name: cut}}
- *first
checks: [availability, {own: {name: mine, run: "check.py:judge"}}]
controls: [{name: other, env: {TIMEOUT: "1", CLOCK: 1:30}}]
"""


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("mine").mkdir()
    Path("mine/s.yaml").write_text(FILE)
    Path("mine/check.py").write_text("async def peer(host, timeout=1): pass")


def variant(setting):
    base = files.load("mine/s.yaml", CHECKS)
    return varied.scenarios(base, [varied.parse_field(setting)], CHECKS, lambda scenario: None)[-1].scenario


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "read", "expected"),
    [
        ("cluster.workers=2,5", lambda s: s.shape.workers, 5),
        ("cluster.zones=[a],[a,b]", lambda s: s.shape.zones, ("a", "b")),
        ("cluster.options.snapshotEntries=50", lambda s: s.shape.options, {"snapshot_entries": 50}),
        ("cluster.add.peer.args.timeout=0.5", lambda s: s.shape.add["peer"].args, {"timeout": 0.5}),
        ("timeline.cut.for=7s", lambda s: s.timeline[1].steps[0].lasting, 7),
        ("timeline[1].parallel[0].for=7s", lambda s: s.timeline[1].steps[0].lasting, 7),
        ("timeline.0.wait=3s", lambda s: (s.timeline[0].args["for"], s.timeline[5].args["for"]), (3, 1)),
        ("timeline.delay=1s", lambda s: s.timeline[2].args["by"], 1),
        ("timeline.delay.by=1ms,1s", lambda s: s.timeline[2].args["by"], 1),
        ("timeline.2.delay.by=1s", lambda s: s.timeline[2].args["by"], 1),
        (
            "timeline.2.delay.jitter=1ms",
            lambda s: (s.timeline[2].args["by"], s.timeline[2].args["jitter"]),
            (0.005, 0.001),
        ),
        ("timeline.0.for=3s", lambda s: (s.timeline[0].args["for"], s.timeline[5].args["for"]), (3, 1)),
        ("timeline.cut.targets=worker-1", lambda s: "worker-1" in repr(s.timeline[1].steps[0].args), True),
        ("workload.type=append", lambda s: s.workloads[0].type, "append"),
        ("timeline.disk.by=1s", lambda s: s.timeline[3].args["by"], 1),
        ("workloads.rate=9", lambda s: [each.rate for each in s.workloads], [9]),
        ("checks.availability.atLeast=30%", lambda s: s.checks[0].options, {"atLeast": 0.3}),
        ("checks.mine.within=1s", lambda s: s.checks[1].options["within"], 1),
        ("steadyState.within=5s", lambda s: (s.steady.within, len(s.steady.conditions)), (5, 1)),
        ("cluster.objects.Deployment/nginx.spec.replicas=4", lambda s: s.shape.objects[0]["spec"]["replicas"], 4),
        ("controls.other.env[a.b]=x", lambda s: s.controls[0].env, {"TIMEOUT": "1", "CLOCK": "1:30", "a.b": "x"}),
        ("settle=1s", lambda s: (s.name, Path(s.folder)), None),
    ],
)
def test_a_path_sets_its_field(setting, read, expected):
    scenario = variant(setting)
    elsewhere = files.parse(scenario.text, "x.yaml", Path("/"), CHECKS)
    assert read(scenario) == read(elsewhere) == (expected or ("s", Path("mine").absolute()))


@pytest.mark.parametrize("value", ["new", "[new]", "{apiVersion: v1, kind: New}"])
@pytest.mark.parametrize("form", ["{ACTION: old}", "{ACTION: [old]}", "{ACTION: {FIELD: old}}", "{parallel: [ACTION]}"])
def test_a_path_sets_the_short_field_of_every_action(form, value):
    shorts = [(name, key) for name, action in ACTIONS.items() for key, spec in action.fields.items() if spec.short]
    assert len(shorts) > 20
    for (action, field), path in product(shorts, ("timeline.ACTION.FIELD", "timeline.ACTION.ACTION.FIELD")):
        text, words = (each.replace("ACTION", action).replace("FIELD", field) for each in (form, path))
        root, new = paths.long_form(compose(f"timeline: [{text}]", "f")), compose(value, "f")
        (entry,) = paths.with_value(root, paths.locate(root, paths.words_of(words)), new.node).data()["timeline"]
        (entry,) = entry.get("parallel", [entry])
        long = {action: {field: new.data()}}
        assert entry in ([long] if new.is_mapping else [long, {action: new.data()}])


def test_ranges_of_times_and_mappings_are_values():
    field = varied.parse_field("timeline.cut.at=1s..2s,1..3,{from: 1s..2s}")
    assert (field.labels, field.numbers) == (("1s..2s", "1..3", "{from: 1s..2s}"), ())


@pytest.mark.parametrize(
    ("values", "numbers"),
    [
        ("2,-3,1.5", (2, -3, 1.5)),
        ("500ms,1m,2", (0.5, 60, 2)),
        ("1015ms,1s", (1.015, 1)),
        ("10%,1", (0.1, 1)),
        ("1Ki,2KB", (1024, 2000)),
        ("500m,1", ()),
        ("raft,1", ()),
    ],
)
def test_values_are_numbers_if_their_unit_is_clear(values, numbers):
    assert varied.parse_field(f"a={values}").numbers == numbers


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("--vary cluster.wrkers=2", "did you mean 'workers'?"),
        ("--vary timeline.cutt.for=1s", "timeline has no item 'cutt'; did you mean 'cut'?"),
        ("--vary workload.rat=1", "did you mean 'rate'?"),
        ("--vary controls.other.env.TIMOUT=2", "did you mean 'TIMEOUT'?"),
        ("--vary cluster.objects.Deployment.spec.minReadySecond=2", 'did you mean "minReadySeconds"?'),
        ("--vary cluster.objects.nginx.spec.replicas=2", "one of Deployment/nginx, Service/nginx"),
        ("--vary timeline.wait=2s", "one of 0, 5"),
        ("--vary cluster.workers.x=2", "is a single value"),
        ("--vary cluster..workers=2", "is no path"),
        ("--vary cluster.masters=1,99", "--vary cluster.masters=99: cluster.masters: 99 masters are not possible"),
        ("--vary cluster.engine=raft,etcd", "--vary cluster.engine=etcd: the simulator cannot run etcd"),
        ("--vary checks.mine.run=check.py:a,absent.py:a", "there is no file absent.py"),
        ("--vary cluster.workers", "has no values"),
        ("--vary cluster.workers=1..5", "looks like a range"),
        ("--vary 'settle=1s 4s 2s'", "put commas between the values, as in 1s,4s,2s"),
        ("--vary 'settle=2s,1s 500ms'", "put commas between the values, as in 1s,500ms"),
        ("--vary 'settle=\"1s 4s\"'", "it is a list of them"),
        ("--vary cluster.workers=1,,2", "cannot be read"),
        ("--vary settle=1s,1000ms", "twice"),
        ("--vary timeline.cut.for=1s --vary timeline.isolate.for=2s", "set the same field"),
        ("--vary a=1 --vary b=1 --vary c=1 --vary d=1", "4 fields"),
        ("--vary seed=1,2", "use --seeds"),
        ("--vary settle=1s,2s --seeds 500000", "make 1,000,000 runs"),
        ("--vary settle=1s --shrink", "--shrink: does not go with --vary"),
        ("--vary settle=1s --cluster dev", "a cluster of its own"),
        ("--vary settle=1s --out mine", "is not empty"),
        ("--log x", "--log: is for a plot; add one"),
        ("--plot cfd", "did you mean 'cdf'?"),
        ("--plot mean --percentiles 50", "add --plot percentiles"),
        ("--plot percentiles --percentiles 50,101", "'101' is no percentile"),
        ("--vary cluster.zones=[a],[a,b] --plot mean --log x", "has no numbers, so it cannot be logarithmic"),
        ("--vary timeline.delay=1s --vary timeline.delay.by=2s", "set the same field"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_written(options, said, capsys):
    assert main(["run", "mine/s.yaml", *shlex.split(options)]) == 2
    assert said in capsys.readouterr().err
    assert [each.name for each in Path().iterdir()] == ["mine"]


@pytest.mark.parametrize(
    ("vary", "options", "said"),
    [
        ({"settle": range(10**12)}, {}, "too many values"),
        ({"settle": range(30), "duration": range(30)}, {}, "900 variants"),
        ({"settle": "1s"}, {}, "needs a list"),
        ({"settle": [object()]}, {}, "cannot stand in a scenario"),
        ({}, {"variants": {"a": 3}}, "where paths and their values are meant"),
        ({}, {"plots": [{"kind": "cdf", "titel": "a"}]}, "did you mean 'title'"),
        ("settle=1", {}, "vary="),
        ({"settle": [1]}, {"seeds": 2.5}, "seeds=2.5"),
        ({"settle": [1]}, {"jobs": -1}, "jobs=-1"),
    ],
)
def test_a_mistake_in_python_is_refused(vary, options, said):
    with pytest.raises(capstan.UsageError, match=said):
        capstan.sweep("mine/s.yaml", vary, **options)


def test_measures_are_named_apart_and_need_their_grounds():
    asked = [
        ("availability", {"site": "minority", "atLeast": 0.1}, {}),
        ("availability", {"site": "majority", "atLeast": 0.9}, {}),
        ("latency", {"percentile": 50}, {}),
        ("latency", {"percentile": 99}, {}),
        ("own", {"name": "mine"}, {}),
        ("staleness", {}, {"outcome": "unknown", "missing": "touch"}),
        ("failover", {}, {"outcome": "unknown"}),
        ("faults-hit", {}, {}),
    ]
    checks = [ManualCheckRequest(name, options) for name, options, _ in asked]
    findings = [replace(Finding(name, "ok", "", figures={"a b": 1}), **more) for name, _, more in asked]
    verdict = Verdict("unknown", "", tuple(map(CheckResult, findings)))
    labels = ["availability-minority", "availability-majority", "latency", "latency-2", "mine", "failover"]
    assert list(measures_of(verdict, checks)) == [f"{label}.a-b" for label in labels]
    assert "failover.a-b" not in measures_of(replace(verdict, missing="fault"), checks)


@pytest.mark.slow
def test_a_failover_has_its_prediction_from_the_timers():
    timers = "{node-monitor-grace-period: 3s}"
    result = capstan.run(f"""
        capstan: 1
        cluster: {{profile: fast, masters: 1, workers: 2, objects: [deployment-nginx.yaml], timers: {timers}}}
        steadyState: [deployment nginx ready = 2]
        timeline: [{{poweroff: "one of nodes-of:app=nginx"}}]
        duration: 20s
        settle: 0s
        checks: [{{failover: {{workload: nginx}}}}]
    """)
    measures = measures_of(Verdict(result.outcome, "", result.checks), [ManualCheckRequest("failover")])
    detected = measures["failover.detected"]
    assert 3 == detected.earliest < detected.value < detected.latest < measures["failover.running"].earliest
    sent = Result(0, "holds", "", measures=measures)
    assert result_from_data(sent.data()) == sent


@pytest.fixture
def planted(monkeypatch):
    """The first variant measures its seed. The second loses one run, and the third has no measure at all."""

    def simulate_each(scenarios, seeds, on_result, **options):
        for seed in reversed(seeds):
            measures = {"m.<t>": Measure(seed**2, "", 0.5, 5 + seed), "m.other": Measure(-1.0)}
            for index in range(len(scenarios)):
                if (index, seed) == (1, 2):
                    on_result(index, Result(seed, "unknown", "=its worker died with hunter2hunter2"))
                else:
                    on_result(index, Result(seed, "holds", "", measures={} if index == 2 else measures))

    monkeypatch.setattr(sweeps, "simulate_each", simulate_each)


def test_a_sweep_over_profiles_names_both(planted, capsys):
    main("run mine/s.yaml --vary cluster.profile=fast,kubernetes --seeds 1 --out x".split())
    assert capsys.readouterr().out.splitlines()[1].endswith("(profile fast and kubernetes)")


def test_runs_without_a_measure_are_counted_and_shown(planted, capsys):
    assert main("run mine/s.yaml --vary settle=1s,500ms,2s --seeds 3 --measure m.<* --out x".split()) == 2
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert lines[1:9] == [
        "9 runs: 8 holds, 0 violated, 1 unknown (profile fast)",
        "",
        "MEASURE settle RUNS MEDIAN MIN MAX PREDICTED",
        "m.<t> 1s 3 1 0 4 0.5 to 7",
        "500ms 2 of 3 0.5 0 1 0.5 to 6",
        "2s 0 of 3 - - -",
        "",
        "settle=500ms: 1 of 3 unknown; seed 2: =its worker died with hunter2hunter2",
    ]
    assert lines[9].endswith("x/variant-2.yaml --world sim --seed 2")
    assert (
        Path("x/runs.csv").read_text().splitlines()[6] == '0.5,2,"unknown","\'=its worker died with hunter2hunter2",,'
    )
    plot = ElementTree.parse("x/plot.svg")
    assert {"m.<t>", "2 of 3 runs", "0 of 3 runs"} <= {each.text for each in plot.iterfind(".//{*}text")}
    left, right = ({name: float(dot.get(name)) for name in ("cx", "cy")} for dot in plot.iterfind(".//{*}circle"))
    assert (left["cx"] < right["cx"], left["cy"] > right["cy"]) == (True, True)
    assert plot.find(".//{*}polygon").get("class") == "predicted"
    page = Path("x/sweep.html").read_text()
    assert ("m.&lt;t&gt;" in page, "<t>" in page, "<script" in page, "://" in page) == (True, False, False, False)


def test_a_misspelt_measure_shows_them_all_and_is_unknown(planted, capsys):
    sweep = capstan.sweep("mine/s.yaml", {"settle": [1], "cluster.engine": ["raft"]}, measures=["m.othr"])
    assert "did you mean 'm.other'?" in capsys.readouterr().err
    assert (bool(sweep), sweep.outcome, sweep.folder) == (False, "unknown", None)
    figures = {"runs": 1, "measured": 1, "median": -1, "min": -1, "max": -1, "earliest": None, "latest": None}
    figures |= {"lacking": 0, "mean": -1, "meanLow": None, "meanHigh": None, "unit": ""}
    figures |= {f"p{percent}": -1 for percent in (5, 25, 50, 75, 95, 99)} | {"tooFewRuns": "p5 p25 p75 p95 p99"}
    assert sweep.rows("summary")[1] == {"settle": 1, "cluster.engine": "raft", "measure": "m.other", **figures}
    ElementTree.fromstring(sweep._repr_svg_())


def test_a_secret_value_is_only_in_the_private_scenarios(planted):
    capstan.sweep("mine/s.yaml", {"controls.other.env.PASSWORD": ["swordfish", "hunter2hunter2"]}, seeds=3, out="x")
    showing = [file for file in Path("x").iterdir() if any(w in file.read_text() for w in ("swordfish", "hunter2"))]
    assert {(file.name, file.stat().st_mode & 0o77) for file in showing} == {(f"variant-{n}.yaml", 0) for n in (1, 2)}


def test_a_variant_that_no_seed_repeats_is_named_once(planted, capsys):
    Path("mine/clock.py").write_text("import time\nasync def peer(host): time.time()")
    files = ["check.py:peer", "clock.py:peer"]
    main(["run", "mine/s.yaml", "--vary", f"cluster.add.peer.run={','.join(files)}", "--vary", "settle=1,2"])
    capstan.sweep("mine/s.yaml", {"cluster.add.peer.run": files})
    assert capsys.readouterr().err.count("clock.py:2 calls time.time") == 2


@pytest.mark.parametrize(("wait", "is_said"), [("1s", True), ("1s..2s", False)])
def test_faults_at_fixed_times_among_added_hosts_are_named_as_a_false_precision(planted, capsys, wait, is_said):
    capstan.sweep("mine/s.yaml", {"timeline.0.for": [wait]}, seeds=2)
    assert ("meets your hosts' timers in the same phase" in capsys.readouterr().err) == is_said


@pytest.mark.proc
def test_a_sweep_on_real_processes_says_that_they_add_a_latency():
    scenario = files.parse(
        "capstan: 1\ncluster: {profile: fast, only: store, latency: 5ms}\nchecks: [steady-state]", "s.yaml"
    )
    for world, count in (("proc", 1), ("sim", 0)):
        notes = sweeps.SweepDriver(scenario, "", sweeps.SweepOptions([], range(1), world)).notes
        assert sum("real processes add" in note for note in notes) == count
