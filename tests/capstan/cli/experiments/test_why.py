"""`why` on runs and on simulated clusters, from the command line and from Python. tests/proc has real processes."""

import json
import re
import shlex
from dataclasses import replace

import pytest

import capstan
from capstan.cli.completion.offers import offer_for
from capstan.cli.main import cli, main
from capstan.execution.recording import run_directory
from tests.capstan.report.test_reasons import lost_node, new_pods, without_reasons

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    where = tmp_path_factory.mktemp("run")
    run_directory.write(lost_node(), None, where)
    return where


@pytest.fixture
def why(folder, capsys):
    def typed(line, status=0, run=folder):
        ended = main(["why", *shlex.split(line), "--run", str(run)])
        out, error = capsys.readouterr()
        assert ended == status, out + error
        return error if status else out

    return typed


def test_every_spelling_and_python_give_the_same_answer(why):
    pod = new_pods()[-1]
    answer = capstan.Result("holds", "", None, (), lost_node()).why(f"pod/{pod}")
    assert "because worker-1 lost power" in answer.headline
    for line in (f"pod/{pod}", f"pod {pod}", f"po {pod} -n default", f"pods/default/{pod}"):
        assert why(line) == f"{answer}\n"
    assert json.loads(why(f"pod/{pod} -o json")) == answer.data()
    assert why(f"pod/{pod} -o mermaid") == answer.mermaid() + "\n"
    assert why("node worker-1 -n shop") == why("node/worker-1")
    assert pod in why(f"pod/{pod} -n shop", 2)


@pytest.mark.fast
def test_each_suggested_question_gets_the_suggested_answer(why):
    rows = [re.split(r"   +", line) for line in why("").splitlines()[1:]]
    assert {"node/worker-1", f"pod/{new_pods()[-1]}"} <= {words.split()[0] for words, _ in rows}
    for words, headline in rows:
        assert why(words).splitlines()[0] == headline
    assert len(json.loads(why("-o json"))) == len(rows)


def test_a_time_without_a_subject_lists_what_was_worth_asking_then(why):
    since = lost_node().strikes[0].since
    assert "lost power" not in why(f"--at {since - 0.1:.3f}s")
    rows = [re.split(r"   +", line) for line in why(f"--at {since + 2.9:.3f}s").splitlines()[1:]]
    assert any(headline.startswith("worker-1 is NotReady") for _, headline in rows)
    assert not any(new_pods()[-1] in words for words, _ in rows)
    for words, headline in rows:
        assert why(words).splitlines()[0] == headline


@pytest.mark.fast
def test_a_time_counts_from_the_start_or_back_from_the_end(why):
    since = lost_node().strikes[0].since
    assert "lost power" not in why(f"node/worker-1 --at {since - 0.1:.3f}s")
    assert "lost power" in (during := why(f"node/worker-1 --at {since + 3:.3f}s"))
    assert why(f"node/worker-1 --at {since + 3 - lost_node().meta.seconds:.3f}s") == during


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("node/wroker-1", "worker-1"),
        ("leader:stor", "leader:store"),
        ("op/99", "op"),
        ("''", "is not a subject"),
        ("pod/a pod/b", "name one subject"),
        ("-o mermaid", "need a subject"),
        ("node/worker-1 -o yaml", "json or mermaid"),
        ("node/worker-1 --at soon", "is not a duration"),
        ("node/worker-1 --at 9:99", "is not a time"),
        ("node/worker-1 --at 1h", "nothing is recorded at 1h"),
        ("node/worker-1 --cluster east", "only one cluster"),
        ("'pod/\x1b[2J'", r"\x1b"),
    ],
)
def test_a_mistake_gets_one_line(why, line, said):
    (error,) = why(line, 2).splitlines()
    assert said in error


@pytest.mark.fast
def test_a_run_of_an_earlier_release_says_that_it_has_no_reasons(why, tmp_path):
    run_directory.write(replace(without_reasons(lost_node()), events=()), None, tmp_path)
    assert json.loads(why("pod/any -o json", run=tmp_path))["origin"] == "no reasons"
    assert why("", run=tmp_path).startswith("No reasons")


@pytest.mark.fast
def test_completion_offers_kinds_and_then_names(folder):
    def offered(*words):
        return [word for word, _ in offer_for(cli, ["why", "--run", str(folder), *words[:-1]], words[-1]).words]

    assert {"pod/", "node/", "leader:store"} <= set(offered(""))
    assert offered("node/") == ["node/worker-0", "node/worker-1"]
    assert offered("node", "") == ["worker-0", "worker-1"]
    assert offered("-o", "") == ["json", "mermaid"]


def test_each_cluster_of_a_simulated_federation_answers_for_itself():
    with capstan.Federation.simulated(members=["east", "west"], masters=1, workers=1) as federation:
        federation.poweroff("east.worker-0")
        federation.sleep(4)
        assert federation["east"].why("node/worker-0").origin == "fault"
        assert federation["west"].why("node/worker-0").faults == ()


@pytest.mark.fast
def test_heal_takes_the_faults_of_an_answer():
    with capstan.Cluster.simulated(masters=1, workers=3) as cluster:
        cluster.poweroff("worker-0")
        cluster.isolate("worker-1")
        cluster.partition("worker-2", "master-0", "worker-0")
        cluster.sleep(4)
        for id in {id for number in range(3) for id in cluster.why(f"node/worker-{number}").faults}:
            cluster.heal(id)
        assert not cluster.faults()
