"""Labs whose trials are scenarios: how a teacher makes one, what earns points, and what a student gets."""

import csv
import json
import os
import re
import subprocess  # noqa: TID251
import sys
import webbrowser
import zipfile
from pathlib import Path

import pytest

from capstan.cli.main import main
from capstan.course.labs.definition import load_lab
from capstan.course.labs.package import _course
from capstan.course.labs.scenarios.handed_out import runs_marked_lines
from capstan.course.labs.scenarios.marks import abridged
from cluster.base.errors import UsageError
from tests.capstan.course.labs.folders import change, write
from tests.capstan.course.labs.scenario_lab import FORGETS, REFERENCE, SECRET, SERVER, doing, hand_in, write_lab
from tests.lanes import ROOT

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def mine(lab):
    write_lab()


def points_in(text):
    return {name: int(points) for name, points in re.findall(r"(?m)^(?:ok|FAIL|\?) +(\S+) +(\d+)/", text)}


def test_the_example_of_the_guide_becomes_a_lab_that_is_fair(lab):
    guide = (ROOT / "docs/course/writing-a-lab.md").read_text()
    python, scenario = (re.search(rf"```{kind}\n(.*?)```", guide, re.DOTALL)[1] for kind in ("python", "yaml"))
    write({"counter.py": python, "crashes.yaml": scenario, "unrelated.py": ""})
    lab("new my-lab --scenario crashes.yaml")
    assert sorted(path.name for path in Path("my-lab/reference").iterdir()) == ["counter.py", "crashes.yaml"]
    text = lab("verify my-lab --seeds 20 --mutant-seeds 10")
    assert "ok   reference: full points on 20 seeds" in text
    assert re.findall(r"survived: .* -> `(.*)`", text) == ['total = int(host.disk.read("total") or False)']


def test_a_new_lab_has_points_for_each_check_and_is_refused_until_something_is_marked(lab):
    write({f"files/{name}": re.sub(r".*SOLUTION\n", "", text) for name, text in REFERENCE.items()})
    text = lab("new made --scenario files/calm.yaml --scenario files/crashes.yaml --given auditor")
    assert "First mend this: " in text
    made = load_lab(Path("made"))
    assert (sum(check.points for check in made.checks.values()), len(made.checks)) == (100, 5)
    assert (made.requires, made.scenarios.trials["crashes"].search) == ("calm/linearizable", 500)
    for command in ("start made ada", "pack made", "verify made"):
        assert "or in what it uses, so students would get the solution" in lab(command, 2)
    assert "there are no hosts 'clerk'" in lab("new other --scenario files/calm.yaml --given clerk", 2)
    assert not Path("other").exists()


def test_the_reference_has_all_points_and_the_skeleton_none(lab):
    lab("start mine empty")
    assert "0 of 80 points" in lab("check empty", 1)
    hand_in(lab, "ada")
    text = lab("check ada")
    assert "search: no rule is broken within 20 runs of crashes." in text
    assert "only your teacher plays, have 20 further points\nada: 80 of 80" in text
    assert "ada: 100 of 100" in lab("grade ada --lab mine --key key")


def test_a_failure_is_a_finding_that_its_command_repeats_and_opens(lab, monkeypatch, capsys):
    hand_in(lab, "ada", FORGETS)
    text = lab("check ada", 1)
    assert text == lab("check ada --jobs 1", 1)
    findings = re.findall(r"(?ms)^Before the first step.*?^again: .*?$", text)
    assert ["--order" in finding for finding in findings] == [False, True]
    opened = []
    monkeypatch.setattr(webbrowser, "open", opened.append)
    for finding in findings:
        assert len(re.findall("FAULT|CHOICE", finding)) == 1
        assert finding in lab(finding.partition(" lab ")[2], 1)
        assert f"when:   at {float(opened.pop().partition('report.html#t=')[2]):.3f} s of crashes" in finding
        assert "server-0 gets write" in Path("ada/trace.txt").read_text()
        assert main(["run", "ada/finding.yaml"]) == 1
        assert "is not linearizable" in capsys.readouterr().out
    Path("ada/server.py").write_text(SERVER.replace("zebra_disk", "disk"))
    assert "no rule is broken in this order" in lab(findings[1].partition(" lab ")[2])


def test_what_a_solution_says_of_itself_earns_nothing_alone(lab):
    hand_in(lab, "ada", ('host.send("auditor-0", "served")', 'host.decide("served"); host.send("server-0", "x")'))
    change("mine/reference/calm.yaml", "to: auditor, ", "to: server, ")
    text = lab("check ada --search 0", 1)
    assert "few_keys" in text.partition("it counts only when calm/audited has its points")[0].splitlines()[-1]
    calm = {"calm/linearizable": 10, "calm/audited": 0, "calm/few_keys": 0, "calm/messages": 0}
    assert points_in(text) == calm | {"crashes/linearizable": 40}
    change("mine/lab.yaml", "audited: 10", "audited: {points: 10, self_reported: true}")
    assert "ada: 80 of 80" in lab("check ada --search 0")


def test_a_broken_invariant_neither_hides_another_failure_nor_costs_its_points(lab):
    lies = ("keys=len(values)", "keys=3")
    hand_in(lab, "ada", lies)
    assert {name for name, n in points_in(lab("check ada --search 0", 1)).items() if not n} == {"calm/few_keys"}
    hand_in(lab, "bob", lies, ("values[key] = value", "values[key] = 7"))
    assert "FAIL calm/linearizable" in lab("check bob --search 0", 1)


def test_given_hosts_and_checks_run_the_labs_own_files(lab):
    hand_in(lab, "ada", FORGETS, ('host.decide("served", message.sender)', "1 / 0"))
    change("ada/crashes.yaml", "[linearizable]", "[faults-hit]")
    text = lab("check ada --search 0", 1)
    assert "the trials have used the lab's own crashes.yaml" in text
    assert (points_in(text)["calm/audited"], points_in(text)["crashes/linearizable"]) == (10, 0)


def test_no_student_gets_a_word_of_a_hidden_trial_or_of_the_reference(lab):
    lab("start mine empty")
    given = [f"{path.name} {path.read_text()}" for path in Path("empty").iterdir()]
    package = _course([load_lab(Path("mine"))], "")
    given += [f"{name} {data.decode()}" for name, data in package.items()]
    hand_in(lab, "ada", FORGETS)
    spying = 'if spied := await host.receive("ze" "bra", timeout=0.01): raise KeyError(spied.kind)'
    hand_in(lab, "bob", doing(spying))
    for student, status, remark in (("ada", 1, "hidden-1 (zebra): "), ("bob", 2, "KeyError: 'zebra'")):
        printed = lab(f"grade {student} --lab mine --key key --gradescope results.json --junit all.xml", status)
        results = json.loads(Path("results.json").read_text())
        for_teacher = "\n".join(results["extra_data"]["remarks"])
        assert remark in for_teacher
        given += [printed.partition("Solutions run")[0], Path("all.xml").read_text(), results["output"]]
        given += [str(test) for test in results["tests"]]
        assert SECRET in lab(for_teacher.rpartition(" lab ")[2].removesuffix(")").replace(" --open", ""), status)
        given += [f"{path.name} {path.read_text()}" for path in Path(student).iterdir()]
    assert [text for text in given if SECRET in text] == []

    write({name.removeprefix("cluster/labs/"): data for name, data in package.items()})
    assert "| hidden trials | 20 |" in Path("empty/README.md").read_text()
    lab("start course/mine packed")
    assert Path("packed/README.md").read_text() == Path("empty/README.md").read_text()
    assert lab("check ada --lab course/mine", 1).split("again")[0] == lab("check ada", 1).split("again")[0]
    assert "lacks its hidden trials" in lab("grade ada --lab course/mine --key key", 2)


def test_a_hidden_trial_whose_faults_hit_nothing_says_so_and_the_teacher_learns_why(lab):
    change("mine/reference/zebra.yaml", "restart: server-0}", "loss: 100%, kinds: zebra-news, for: 1s}")
    hand_in(lab, "ada")
    student, _, teacher = lab("grade ada --lab mine --key key", 1).partition("Solutions run")
    assert "0/10  unknown, since no seed has put it to the test; your teacher sees why" in student
    assert (SECRET in student, "For the teacher: hidden-1 (zebra): " in teacher) == (False, True)


def test_an_error_in_a_given_host_does_not_name_a_line_of_the_students_file(lab):
    change(
        "mine/reference/server.py", '"served", message.sender)', '"served", message.sender, n=len(message.body or ""))'
    )
    hand_in(lab, "ada", ('"auditor-0", "served")', '"auditor-0", "served", 7)'))
    assert "auditor-0 ended by itself: the lab's original server.py:13: TypeError" in lab("check ada --search 0", 2)


def test_a_check_without_its_grounds_gives_only_that_reason(lab):
    hand_in(lab, "ada", doing('while True: (await host.receive()).reply({"type": "fail", "error": "no"})'))
    text = lab("check ada --search 0", 1)
    assert "your hosts answered no " in text
    assert "seen:" not in text


def test_verify_refuses_a_question_about_a_figure_that_no_run_has(lab):
    change("mine/lab.yaml", "trials:", "questions: {calm/own.m: How many?}\ntrials:")
    assert "FAIL figure calm/own.m, of 0 runs: no run has it" in lab("verify mine --seeds 1 --no-mutants", 1)


def test_parameters_reach_scenarios_and_constants_and_figures_answer_questions(lab):
    change("mine/lab.yaml", "trials:", "parameters: {limit: [0.5]}\nquestions: {calm/own.n: How many?}\ntrials:")
    change("mine/reference/calm.yaml", "atMost: 1.5", "atMost: $limit")
    hand_in(lab, "ada")
    lab("start mine empty")
    assert "LIMIT = 0.5" in Path("empty/server.py").read_text()
    change("ada/answers.yaml", "own.n:", "own.n: 999")
    assert "but at most 0.5 messages are allowed" in lab("check ada --search 0", 1)
    change("mine/lab.yaml", "[0.5]", "[2]")
    assert "you said 999, the run says " in lab("check ada --search 0", 1)


def test_the_rubric_safety_heeds_the_checks_of_safety(lab):
    hand_in(lab, "ada", FORGETS)
    assert "ada: 30 of 100 points" in lab("grade ada --lab mine --key key --rubric safety", 1)


@pytest.mark.parametrize("zebra", ["10", "{points: 10, safety: true}"])
def test_the_handout_warns_of_hidden_rules_of_safety_only_if_there_are_some(lab, zebra):
    change("mine/lab.yaml", "zebra: 10", f"zebra: {zebra}")
    lab("start mine ada --rubric safety")
    assert ("rules of safety in the hidden trials" in Path("ada/README.md").read_text()) == ("safety" in zebra)


def test_the_limit_of_the_rubric_safety_is_a_share_of_the_points_that_were_played(lab):
    hand_in(lab, "ada", FORGETS)
    assert "has at most 24 points, which is 30 % of 80" in lab("check ada --search 0", 1)


def test_a_second_grading_says_that_nothing_has_changed(lab):
    hand_in(lab, "ada")
    lab("grade ada --lab mine --key key --csv first.csv")
    assert "No points have changed since first.csv." in lab("grade ada --lab mine --key key --again first.csv")


def test_marks_count_for_a_function_only_in_what_it_uses():
    marked = "    # BEGIN SOLUTION\n    pass\n    # END SOLUTION\n"
    main = "import a\nclass B:\n" + marked + "def near():\n    B()\ndef far():\n    a.f()\ndef alone():\n    pass\n"
    files = {"main.py": main, "a.py": "from b import f\n", "b.py": "def f():\n" + marked}
    assert [runs_marked_lines("main.py", name, files) for name in ("near", "far", "alone")] == [True, True, False]


def test_verify_tells_of_a_reference_that_loses_and_of_points_for_nothing(lab):
    change("mine/reference/checks.py", "heard >= answered - 3", "heard < 1")
    change("mine/reference/calm.yaml", "workload: {type: register, client: {hosts: server, within: 1s}}\n", "")
    change("mine/reference/calm.yaml", "- linearizable\n", "")
    change("mine/reference/calm.yaml", "per: operation, atMost: 1.5", "atMost: 5")
    change("mine/reference/server.py", "async def auditor(host):\n", "async def auditor(host):\n    host.show(up_=1)\n")
    change("mine/lab.yaml", "{linearizable: 10, audited", "{audited")
    change("mine/lab.yaml", "requires: calm/linearizable", "requires: calm/audited")
    text = lab("verify mine --seeds 4 --no-mutants", 1)
    assert "FAIL reference: calm/messages unknown, since no seed has put it to the test: under seed 0, none of" in text
    assert "FAIL skeleton: 10 points, for calm/audited" in text
    assert "FAIL hosts that do nothing: 10 points" in text


def test_verify_tells_why_an_own_check_misses_the_records_of_a_kind_that_is_not_given(lab):
    change("mine/lab.yaml", "given: [auditor]\n", "")
    change("mine/reference/server.py", "auditor(host):\n", "auditor(host):\n    # BEGIN SOLUTION\n    # END SOLUTION\n")
    assert "calm/audited gets no decisions and no states of the student's" in lab(
        "verify mine --seeds 1 --no-mutants", 1
    )


def test_a_generator_and_a_whole_cluster_run_in_a_lab(lab):
    write({"mine/reference/checks.py": GENERATOR, "mine/reference/calm.yaml": IN_A_CLUSTER})
    write({"mine/reference/server.py": ON_THE_STORE, "mine/reference/web.yaml": MANIFEST})
    head = "format: 2\ntitle: On the store\npublic: 2\nrequires: calm/echoed\n"
    write({"mine/lab.yaml": head + "trials: [{scenario: calm.yaml, points: {echoed: 1}}]"})
    lab("start mine ada")
    assert Path("ada/web.yaml").read_text() == MANIFEST
    write({"ada/server.py": ON_THE_STORE})
    assert "1 of 1 points" in lab("check ada")


GENERATOR = """
import random

def words(given):
    while True:
        yield {"f": "echo", "key": "k", "value": random.randrange(1000)}

def echoed(run):
    right = [each for each in run["history"] if each["result"] == f"hello {each['value']}"]
    return {"verdict": "ok" if len({each["value"] for each in right}) > 3 else "violated", "reason": "echoes"}
"""
ON_THE_STORE = """
import capstan

async def run(host: capstan.Host):
    # BEGIN SOLUTION
    while True:
        message = await host.receive("echo")
        greeting = (await host.api.get("ConfigMap", "greeting"))["data"]["text"]
        message.reply({"type": "ok", "value": f"{greeting} {message.body['value']}"})
    # END SOLUTION
"""
MANIFEST = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: greeting}\ndata: {text: hello}\n"
IN_A_CLUSTER = """
capstan: 1
title: Hosts beside a cluster
cluster: {profile: fast, masters: 1, workers: 1, objects: [web.yaml], add: {server: server.py:run}}
workload: {type: custom, generator: checks.py:words, client: {hosts: server}}
duration: 1s
settle: 0s
checks: [{own: {run: checks.py:echoed}}]
"""

BAD = {
    "loops": ("while True: pass", "server.py:11: this loop never lets time pass"),
    "computes": ("sum(range(10**15))", "server.py:11: one call does not return"),
    "blocks": ("import queue; queue.Queue().get()", "server.py:11: waits, which holds up all hosts"),
    "sleeps": ("import time; time.sleep(1000)", "server.py:11: `time.sleep` stops the whole host"),
    "floods": ('while True: host.send("auditor-0", "x"); await asyncio.sleep(1e-4 / 3)', "sent over 20,000 messages"),
    "wakes": ("while True: await asyncio.sleep(1e-7)", "too slow: one run has taken 10 s of CPU"),
    "prints": ('while True: print("x" * 2000)', "server.py:11: "),
    "hoards": ("kept = [bytes(2**26) for _ in range(99)]", "server.py:11: MemoryError"),
    "writes": ('open("{here}/written", "w")', "server.py:11: writes to the file system: use host.disk"),
    "defers": ('import os; asyncio.get_running_loop().call_soon(os.remove, "{here}/key")', "writes to the file system"),
    "reads": ('print(open("{here}/key").read())', "server.py:11: reads a file"),
    "peeks": ('import linecache; print(linecache.getline("{here}/key", 1))', "server.py:11: reads a file"),
    "lists": ('import os; os.listdir("{here}")', "server.py:11: reads a file"),
    "copies": ('open("{here}/mine/reference/server.py")', "server.py:11: reads a file"),
    "guesses": ("import random; random.random()", "chance from `random.random` does not repeat: use host.random"),
    "forges": ('host._host.note("crash", {})', "a host answers nonsense"),
    "imports": ("import cluster", "cluster is not available"),
    "mistypes": ("if values", "server.py:11: SyntaxError: expected ':'"),
    "exits": ("raise SystemExit", "server.py:11: SystemExit"),
}


def test_each_bad_hand_in_gets_its_reason_and_the_others_their_points(lab, tmp_path):
    for name, (code, _) in BAD.items():
        hand_in(lab, name, doing(code.format(here=tmp_path) if "{here}" in code else code))
    hand_in(lab, "right")
    lab(f"grade {' '.join(BAD)} right --lab mine --key key --csv all.csv", 2)
    with Path("all.csv").open() as table:
        rows = {row["student"]: row for row in csv.DictReader(table)}
    assert {name: row["points"] for name, row in rows.items()} == dict.fromkeys(BAD, "0") | {"right": "100"}
    assert {name: rows[name]["remark"] for name, (_, said) in BAD.items() if said not in rows[name]["remark"]} == {}
    assert "right" in rows["right"]["folder"]
    assert "equals the reference of lab mine" in rows["right"]["remark"]
    assert (Path("key").exists(), Path("written").exists()) == (True, False)


@pytest.mark.parametrize(
    ("file", "old", "new", "said"),
    [
        ("lab.yaml", "few_keys: 10, ", "", "the check few_keys of calm.yaml has no points"),
        ("lab.yaml", "few_keys:", "few:", "calm.yaml has no check 'few'; it has linearizable, audited, few_keys"),
        ("lab.yaml", "scenario: calm.yaml", "scenario: ../calm.yaml", "is no name of a scenario"),
        ("lab.yaml", "scenario: crashes.yaml", "scenario: gone.yaml", "there is no gone.yaml"),
        ("lab.yaml", "[auditor]", "[auditor, server]", "all its kinds of hosts are given"),
        ("lab.yaml", "[auditor]", "[auditor, clerk]", "no trial has hosts 'clerk'"),
        ("lab.yaml", "requires: calm/linearizable", "requires: calm/few_keys", "that earns points by itself"),
        ("lab.yaml", "messages: 10}", "messages: 10}\n  search: 5", "a search needs to know which faults"),
        ("lab.yaml", "public: 3", "checks: {}", "a lab of scenarios has no `checks`"),
        ("lab.yaml", "hidden: true", "hiden: true", "trial 3: unknown field 'hiden'"),
        (
            "lab.yaml",
            "public: 3",
            "questions: {calm/mesages.count: N}",
            "begins with one of calm/linearizable. calm/own.",
        ),
        ("reference/calm.yaml", "atMost: 1.5", "atMost: $most", "lab.yaml has no parameter for $most"),
        ("lab.yaml", "given: [auditor]\n", "", "server.py: nothing is marked in `auditor` or in what it uses"),
        ("lab.yaml", "format: 2", "format: 3", "has format 3"),
        ("reference/server.py", "    # END SOLUTION\n", "", "server.py:7: this mark has no end"),
        ("reference/server.py", "    # BEGIN SOLUTION\n    import", "    import", "this mark is out of turn"),
        ("reference/server.py", "LIMIT = 0", "# START SOLUTON", "server.py:3: this looks like a mark, and is none"),
        ("reference/zebra.yaml", "server.py:run", "server.py:other", "only a hidden trial asks students for other"),
        ("reference/calm.yaml", "checks.py:audited", "[./judge]", "a trial starts no program"),
    ],
)
def test_a_mistake_in_a_lab_is_named_before_anything_is_handed_out(lab, file, old, new, said):
    change(f"mine/{file}", old, new)
    if "judge" in new:
        change("mine/reference/calm.yaml", "run: [./judge]", "name: audited, run: [./judge]")
    assert said in lab("start mine ada", 2)
    assert not Path("ada").exists()


def test_marks_leave_python_that_runs_and_anything_like_a_mark_counts():
    text = "a = 1\n### begin solution\nb = 2\n#END_SOLUTION\ndef f():\n# BEGIN SOLUTION\n    return 1\n# END SOLUTION\n"
    assert abridged(text, "x.py") == "a = 1\n# Your code goes here.\ndef f():\n    pass  # Your code goes here.\n"
    with pytest.raises(UsageError, match=r"x\.py:1: a mark follows code"):
        abridged("b = 2  # BEGIN SOLUTION\n", "x.py")


def test_the_zip_for_gradescope_grades_a_lab_of_scenarios(lab):
    lab("gradescope mine --key key")
    with zipfile.ZipFile("autograder.zip") as archive:
        archive.extractall("source")
    hand_in(lab, "submission", FORGETS, ("import asyncio", "import capstan"))
    write({"submission_metadata.json": '{"users": [{"email": "ada@example.org"}]}', "results/.keep": ""})
    variables = {"AUTOGRADER": ".", "PYTHON": sys.executable, "WRAP": ""}
    subprocess.run(["bash", "source/run_autograder"], env=os.environ | variables, check=True)
    result = json.loads(Path("results/results.json").read_text())
    assert result["score"] == 30
    assert "FAULT: " in result["tests"][4]["output"]
    assert "again:  capstan lab check . --student ada@example.org --seed" in result["tests"][4]["output"]


def test_a_check_reads_the_tables_without_what_a_solution_says_of_itself(lab):
    [file] = (path for path in Path("mine/reference").glob("*.py") if "def audited" in path.read_text())
    change(str(file), 'for each in run["decisions"]', 'for each in run.rows("decisions")')
    hand_in(lab, "ada")
    assert "ada: 80 of 80" in lab("check ada --search 0")
    hand_in(lab, "bob", ('host.send("auditor-0", "served")', 'host.decide("served"); host.send("server-0", "x")'))
    assert points_in(lab("check bob --search 0", 1))["calm/audited"] == 0
