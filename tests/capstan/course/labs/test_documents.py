"""The files that a trial's reader opens travel with the lab."""

import zipfile
from pathlib import Path

import pytest

from capstan.course.labs.definition import load_lab
from capstan.course.labs.package import _course
from capstan.course.labs.scenarios.preparing import prepared
from capstan.scenario import reader
from tests.capstan.course.labs.folders import change, write

pytestmark = pytest.mark.slow

COUNTER = """\
async def run(host):
    # BEGIN SOLUTION
    total = int(host.disk.read("total") or 0)
    while True:
        message = await host.receive("add", "read")
        if message.kind == "add":
            total += message.body["value"]
            await host.disk.replace("total", b"%d" % total)
        message.reply({"type": "ok", "value": total})
    # END SOLUTION
"""
SCENARIO = """\
capstan: 1
title: A counter
cluster: {only: hosts, add: {server: counter.py:run}, FIELD: {samples: FILE, unit: ms}}
workload: {type: counter, keys: 1, client: {hosts: server}}
duration: 1s
settle: 0.2s
checks: [counter]
"""
PING = "times/wan/ping.txt"


def scenario(field, file):
    return SCENARIO.replace("FIELD", field).replace("FILE", file)


def files_in(folder):
    return sorted(path.relative_to(folder).as_posix() for path in Path(folder).rglob("*") if path.is_file())


@pytest.fixture(autouse=True)
def mine(lab):
    write({"own/counter.py": COUNTER, "own/unrelated.txt": "1\n", f"own/{PING}": "0.5\n2\n"})
    write({"own/far.yaml": scenario("latency", PING), "own/zebra.yaml": scenario("syncTime", "zebra.txt")})
    Path("own/zebra.txt").write_text("1\n3\n", encoding="utf-16")
    lab("new mine --scenario own/far.yaml --scenario own/zebra.yaml")
    change("mine/lab.yaml", "- scenario: zebra.yaml\n", "- scenario: zebra.yaml\n  hidden: true\n")
    change("mine/lab.yaml", "trials:", "public: 2\nhidden: 2\ntrials:")


def test_samples_reach_the_student_and_the_graders_and_those_of_hidden_trials_no_student(lab):
    assert files_in("mine/reference") == ["counter.py", "far.yaml", PING, "zebra.txt", "zebra.yaml"]
    lab("start mine ada --student ada")
    assert files_in("ada") == ["README.md", "counter.py", "far.yaml", "student.yaml", PING]
    write({"ada/counter.py": COUNTER, f"ada/{PING}": "no time\n", "ada/zebra.txt": "no time\n"})
    assert "ada: 100 of 100" in lab("grade ada --lab mine --key key")

    write({name.removeprefix("cluster/labs/"): data for name, data in _course([load_lab(Path("mine"))], "").items()})
    assert files_in("course/mine/skeleton") == ["counter.py", "far.yaml", PING]
    assert "ada: 50 of 50" in lab("check ada --lab course/mine")

    lab("gradescope mine --key key")
    with zipfile.ZipFile("autograder.zip") as archive:
        assert {f"lab/mine/reference/{name}" for name in (PING, "zebra.txt")} <= set(archive.namelist())


def test_a_parameter_may_choose_the_samples(lab):
    write({"mine/reference/far.yaml": scenario("latency", "$site")})
    write({"mine/reference/a.txt": "1\n", "mine/reference/b.txt": "2\n"})
    change("mine/lab.yaml", "trials:", "parameters: {site: [a.txt, b.txt]}\ntrials:")
    lab("start mine ada --student ada")
    assert [path.name for path in Path("ada").glob("*.txt")] == [load_lab(Path("mine")).parameters_of("ada")["site"]]
    packed = [Path(name).name for name in _course([load_lab(Path("mine"))], "") if name.endswith(".txt")]
    assert sorted(packed) == ["a.txt", "b.txt"]


def test_a_file_from_outside_is_refused_before_the_lab_leaves_the_machine(lab):
    outside = scenario("latency", "../ping.txt")
    write({"ping.txt": "1\n", "own/far.yaml": outside, "mine/ping.txt": "1\n", "mine/reference/far.yaml": outside})
    for command in ("new other --scenario own/far.yaml", "verify mine", "pack mine", "gradescope mine --key key"):
        assert "ping.txt cannot travel with a lab; put it beside the scenario" in lab(command, 2)


def test_the_solutions_process_gets_each_kind_of_file_within_the_scenario(lab):
    cluster = (
        "{profile: fast, masters: 2, objects: [apps], scheduler: plan.json, add: {server: counter.py:run}, links: "
    )
    cluster += f"[{{between: master-0 | master-1, latency: {{samples: {PING}, unit: ms}}}}]}}"
    write({"own/far.yaml": f"capstan: 1\ntitle: Far\ncluster: {cluster}\n{SCENARIO.split('\n', 3)[3]}"})
    write({"own/apps/a.yml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"})
    write({"own/plan.json": '{"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}'})
    lab("new other --scenario own/far.yaml")
    assert files_in("other/reference") == ["apps/a.yml", "counter.py", "far.yaml", "plan.json", PING]
    trial = prepared(load_lab(Path("other")), "far")
    assert reader.read(trial.text, "far.yaml", "nowhere").shape == trial.scenario.shape
