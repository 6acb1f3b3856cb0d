"""The user's own checks and generators, as real child processes of simulated runs."""

import json
import os
import subprocess
import sys
from dataclasses import replace

import jsonschema
import pytest
import yaml

from capstan.campaign.scenario_job import summarize_run
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.execution.user_programs.own_checks import with_answers
from capstan.scenario.generated.json_schema import schema
from capstan.scenario.model import OwnClient, Workload
from capstan.scenario.reader import read
from capstan.scenario.workloads.own_client import program_words
from capstan.scenario.writer import dump
from capstan.workloads import generator
from capstan.workloads.generated import LineReader
from capstan.workloads.own.values import ProtocolError
from cluster.base.errors import UsageError

pytestmark = pytest.mark.slow

MINE = """\
import itertools, random
def crash(run):
    return run["absent"]
def nothing(run):
    print("a print is no answer")
def kept(run):
    written = {(o["key"], o["value"]) for o in run["history"] if o["f"] == "write"}
    return {"verdict": "ok" if written & run["final"]["keys"].items() else "violated", "reason": "it is there"}
def never(run):
    return {"verdict": "violated", "reason": "not\\x1b this", "operations": [1]}
def nodes(run):
    return {"verdict": "ok", "reason": " ".join(each["metadata"]["name"] for each in run["final"]["objects"])}
def pairs(given):
    for value in itertools.count():
        key = random.choice("abc")
        yield [{"f": "write", "key": key, "value": value}, {"f": "read", "key": key}]
def few(given):
    return itertools.islice(pairs(given), 2)
def breaks(given):
    yield from few(given)
    raise ValueError("no more")
"""


@pytest.fixture
def scenario(tmp_path):
    (tmp_path / "mine.py").write_text(MINE)

    def scenario(checks, workload="register", cluster="only: store"):
        text = (
            f"capstan: 1\nchecks: [{checks}]\nworkload: {workload}\ncluster: {{profile: fast, masters: 1, {cluster}}}\n"
        )
        return read(text + "duration: 2s\nsettle: 0s", "s.yaml", tmp_path, CHECKS)

    return scenario


def judged(scenario):
    return evaluate(simulate(scenario, 1), scenario.checks)


@pytest.mark.fast
def test_checks_have_names_and_a_folder_is_judged_without_them(scenario, tmp_path):
    checks = "own: {run: mine.py:kept}, own: {run: mine.py:never, name: strict, workload: b}"
    both = scenario(checks, "[{type: register, options: {swaps: 0}}, {type: append, name: b}]")
    run = simulate(both, 1)
    verdict = evaluate(run, both.checks)
    kept, never = (each.finding for each in verdict.results)
    assert (kept.outcome, kept.sentence) == ("ok", "Capstan's store: mine.py:kept: it is there")
    assert (verdict.outcome, verdict.reason) == ("violated", "own: strict: not? this")
    assert summarize_run(run, verdict).findings[0] == "own strict"
    assert never.evidence["operations"] == [n for n, o in enumerate(run.operations) if o.workload == "b"][1:2]
    run_directory.write(run, verdict, tmp_path / "run")
    run_directory.write_reports(run, verdict, tmp_path / "run")
    (tmp_path / "mine.py").unlink()
    loaded = run_directory.load(tmp_path / "run")[0]
    assert evaluate(loaded, both.checks) == verdict
    assert evaluate(loaded, scenario("own: {run: [touch, ran]}").checks).outcome == "unknown"
    assert not (tmp_path / "ran").exists()


def test_a_check_of_objects_judges_the_cluster(scenario):
    verdict = judged(scenario("own: {run: mine.py:nodes, objects: [Node]}", "[]", "workers: 1"))
    assert (verdict.outcome, verdict.about) == ("holds", "cluster")
    assert "worker-0" in verdict.reason


def saying(answer, then=""):
    return json.dumps(["sh", "-c", f"echo '{json.dumps(answer)}'; {then}"])


OK = {"verdict": "ok", "reason": "fine"}


@pytest.mark.parametrize(
    ("program", "said"),
    [
        ("mine.py:crash", "mine.py:3: KeyError: 'absent'"),
        ("mine.py:absent", "mine.py has no function absent"),
        ("mine.py:nothing", "`null`, is not an object"),
        ("[mine.py]", "without writing an answer"),
        ("[sleep, 1000], within: 50ms", "did not end within 0.05 s"),
        ("[yes]", "line 2 of its output"),
        ("[cat, /dev/zero]", "longer than the limit"),
        (saying(OK, "exit 3"), "exited with status 3"),
        (saying({"verdict": True}), 'needs a "verdict"'),
        (saying({"verdict": "ok"}), '"reason"'),
        (saying({**OK, "operations": [10**6]}), "indexes below"),
        (saying({**OK, "valid": False}), "only the fields"),
        (saying({**OK, "units": {"wait": "seconds"}}), "texts by the names of its measures"),
        (saying({**OK, "measures": {"wait": 1}, "units": {"wait": 1}}), "as the unit of its measure 'wait'"),
        (saying({**OK, "measures": [1]}), "numbers by name"),
        (saying({**OK, "measures": {"": 1}}), "a name of 1 to 60"),
        (saying({**OK, "measures": {"late": True}}), "a finite number as its measure 'late'"),
    ],
)
def test_a_bad_check_is_unknown(program, said, scenario):
    verdict = judged(scenario(f"own: {{run: {program}}}"))
    assert verdict.outcome == "unknown"
    assert said in verdict.reason.partition("the check at s.yaml:2 gave no verdict")[2]


@pytest.mark.fast
def test_the_measures_of_an_answer_are_the_figures_of_its_finding(scenario):
    verdict = judged(scenario(f"own: {{run: {saying({**OK, 'measures': {'seconds': 2, 'absent': None}})}}}"))
    assert verdict.results[0].finding.figures == {"seconds": 2.0}


@pytest.mark.fast
def test_an_ok_needs_its_grounds(scenario):
    content = scenario(f"own: {{run: {saying(OK, 'sleep 1000 &')}}}")
    run = simulate(content, 1)
    assert evaluate(run, content.checks).outcome == "holds"
    assert evaluate(with_answers(replace(run, operations=()), content), content.checks).missing == "data"
    own = replace(run, meta=replace(run.meta, asks_pods=True, own_clients={"register": "register"}))
    verdict = evaluate(own, content.checks)
    assert (verdict.about, verdict.missing) == ("application", "client")
    unread = replace(run.operations[0], mode="final", outcome="fail")
    assert evaluate(replace(own, operations=(*run.operations, unread)), content.checks).missing == "client"


def test_a_program_ends_when_the_run_is_killed(tmp_path):
    os.mkfifo(tmp_path / "alive")
    code = "from capstan.execution.user_programs.user_program import UserProgram as P; "
    code += f"P(('sh', '-c', 'sleep 100000 > alive'), {str(tmp_path)!r}, {{}}).line(100000)"
    with subprocess.Popen([sys.executable, "-c", code]) as run, open(tmp_path / "alive") as alive:
        run.kill()
        assert alive.read() == ""


def test_the_seed_decides_what_a_generator_draws(scenario):
    drawn = scenario("linearizable, availability: {atLeast: 99%}", "{type: register, generator: mine.py:pairs}")
    first, again, other = (simulate(drawn, seed) for seed in (1, 1, 2))
    assert evaluate(first, drawn.checks).outcome == "holds"
    assert (first.meta.digest, first.operations) == (again.meta.digest, again.operations)
    keys = [{o.value: o.key for o in run.operations if o.value in range(10)} for run in (first, other)]
    assert keys[0] != keys[1]
    assert {o.key for o in first.operations} == {"register-a", "register-b", "register-c"}


@pytest.mark.parametrize(
    ("program", "said"),
    [
        ("mine.py:crash", "could not start: "),
        ("mine.py:breaks", "s.yaml:3: generator: it exited with status 1: mine.py:21: ValueError: no more"),
        ("mine.py:few", "the generator of the workload register ended at"),
        ("[echo, hello]", "s.yaml:3: generator: line 1 of its output, `hello`, is not an object"),
        ("['true']", "ended without an operation"),
        ("[sleep, 1000]", "s.yaml:3: generator: it wrote no line for 0.05 s"),
    ],
)
def test_a_bad_generator_is_unknown(program, said, scenario, monkeypatch):
    monkeypatch.setattr(generator, "OwnClient", lambda: OwnClient(within=0.05 if "sleep" in program else 100))
    verdict = judged(scenario("availability: {atLeast: 99%}", f"{{type: register, generator: {program}}}"))
    assert verdict.outcome == "unknown"
    assert said in verdict.reason


def requests(type, data):
    return LineReader(Workload("", type), "run-{}".format).requests(json.dumps(data).encode())


@pytest.mark.fast
def test_the_keys_of_usual_operations_belong_to_the_run():
    assert requests("rw-register", {"f": "txn", "value": [["w", 1, 2]]}) == [("rw-txn", "", (("w", "run-1", 2),))]
    assert requests("log", {"f": "poll", "value": [["a", 0]]}) == [("poll", "", (("run-a", 0),))]
    assert requests("counter", [{"f": "add", "value": 1}] * 2) == [("add", "run-0", 1)] * 2
    assert requests("custom", {"f": "cas", "key": "K", "value": {"a": 1}}) == [("own", "K", ("cas", '{"a": 1}'))]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("type", "data", "said"),
    [
        ("set", [{"f": "add", "value": 1}] * 2, "each value to be unique"),
        ("set", {"f": "remove"}, "one of add, read"),
        ("set", {"f": "add", "value": "1"}, "a whole number"),
        ("set", {"f": "read", "key": "a b"}, "small letters"),
        ("set", {"f": "read", "client": 1}, "is not an object with"),
        ("set", [], "is not an object with"),
        ("bank", {"f": "read", "key": 2}, "from 0 to 1"),
        ("bank", {"f": "transfer", "value": [0, 5, 1]}, "accounts from 0 to 4"),
        ("lock", {"f": "release", "value": "a"}, "without its acquire"),
        ("append", {"f": "txn", "value": [["w", "k", 1]]}, '"append", KEY'),
        ("custom", {"f": "open"}, "is taken"),
    ],
)
def test_an_operation_that_would_mislead_the_checks_is_refused(type, data, said):
    with pytest.raises(ProtocolError, match=said):
        requests(type, data)


def test_programs_are_written_as_they_were_read_and_are_listed(scenario):
    custom = "{type: custom, client: {command: [c.py, x]}, generator: a/g.py:f, final: [./g, 007]}"
    workloads = f"[{custom}, {{type: set, client: {{command: [/inside], pod: 'pod:p'}}}}]"
    first = scenario("own: {run: mine.py:kept, within: 3s}, own: {run: [./j, yes], objects: [Pod]}", workloads, "")
    again = read(dump(first), "s.yaml", None, CHECKS)
    for one, other in zip((*first.checks, *first.workloads), (*again.checks, *again.workloads), strict=True):
        assert replace(one, place="") == replace(other, place="")
    jsonschema.validate(yaml.safe_load(dump(first)), schema(CHECKS))
    assert program_words(again) == ["c.py", "x", "a/g.py", "./g", "007", "mine.py", "./j", "yes"]


@pytest.mark.parametrize(
    ("checks", "workload", "said"),
    [
        ("own", "register", "needs `run`"),
        ("own: {run: python3 mine.py}", "register", "neither a function nor a command"),
        ("own: {run: other.py:f}", "register", "there is no file other.py"),
        ("own: {run: [./other]}", "register", "there is no program ./other"),
        ("own: {run: mine.py:kept, objects: [pod]}", "register", "did you mean 'Pod'"),
        ("own: {run: mine.py:kept}", "[]", "nothing to look at"),
        ("own: {run: [a], name: n}, own: {run: [b], name: n}", "register", "two own checks"),
        ("availability", "{type: custom, client: {command: [x]}}", "needs a generator"),
        ("availability", "{type: lease, generator: [x]}", "cannot perform a generator's operations"),
        ("availability", "{type: register, final: [x]}", "leave out `final`"),
        ("availability", "[register, {type: register, generator: [x]}]", "the same values"),
    ],
)
def test_a_mistake_is_refused_before_the_run(checks, workload, said, scenario):
    with pytest.raises(UsageError, match=f"s.yaml:[23].*{said}"):
        simulate(scenario(checks, workload, ""), 1)
