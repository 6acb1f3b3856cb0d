"""An ordinary mistake is answered with the way on. The answer runs nothing, and suggests nothing unrelated."""

import re
import shlex

import pytest

from capstan.cli.command_table import COMMANDS
from capstan.cli.main import cli, main
from capstan.cli.mistakes import intentions
from capstan.cli.mistakes.spelling import meant
from capstan.cli.mistakes.wrong_files import Sort
from capstan.cli.typed_line import read_line
from capstan.manifests.kinds import targets
from capstan.scenario.targets.target import or_pod, parse
from cluster.base.errors import StatusError, UsageError
from cluster.base.program import called_as

POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: web, image: nginx}]}\n"
FILES = {
    "web.yaml": POD,
    "two {a}.yaml": f"{POD}---\n{POD}",
    "mine.yaml": "capstan: 1\nname: mine\n",
    "broken.yaml": "name: mine\n",
    "compose.yaml": "services: {web: {image: nginx}}\n",
    "kind.yaml": "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\n",
    "Dockerfile": "FROM nginx\n",
    "chart/Chart.yaml": "apiVersion: v2\nname: shop\n",
    "base/kustomization.yaml": "resources: []\n",
}


@pytest.fixture
def answer(tmp_path, monkeypatch, capsys):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)

    def run(line):
        before = sorted(tmp_path.rglob("*"))
        assert main(shlex.split(line)) in (1, 2)
        out, err = capsys.readouterr()
        assert (out, sorted(tmp_path.rglob("*"))) == ("", before)
        return err.replace(str(tmp_path), "HERE")

    called_as("capstan")
    yield run
    called_as("")


@pytest.mark.parametrize(
    ("line", "way_on"),
    [
        # the words of other tools
        ("stop", "`capstan down` stops"),
        ("start", "`capstan up` starts"),
        ("ps", "`capstan get pods`"),
        ("create cluster", "`capstan up`"),
        ("get clusters", "`capstan ls`"),
        ("down --all", "each with the command that stops it"),
        ("gym --calm 0 --sed 7", "did you mean --seed?"),
        ("up 3", "`capstan up --masters 1 --workers 3`"),
        ("up --ui --no-open", "then `capstan ui` with that option"),
        ("run mine.yaml --sim", "use --world sim"),
        ("image load nginx:1.27", "`image pull`"),
        ("load docker-image web", "| capstan image load -"),
        ("pods", "`capstan get pods`"),
        ("node list", "`capstan get nodes`"),
        ("container ls", "`capstan container ps`"),
        ("help stop", "`capstan down`"),
        (
            "drain worker-0 --cluster b --force",
            "`kubectl --kubeconfig HERE/.capstan/b/kubeconfig drain worker-0 --force`",
        ),
        ("kubectl get 'a b'", "kubeconfig get 'a b'`"),
        ("export kubeconfig", "export KUBECONFIG=HERE/.capstan/dev/kubeconfig"),
        ("config", "export KUBECONFIG=HERE/.capstan/dev/kubeconfig"),
        # an answer is about the cluster that was named
        ("delete cluster --name old", "`capstan down --wipe --cluster old`"),
        ("delete cluster old", "`capstan down --wipe --cluster old`"),
        ("-C chart ssh --cluster old", "`capstan -C HERE/chart exec POD --cluster old -- COMMAND`"),
        ("list --cluster old", "`capstan ls` lists"),
        # spelling
        ("stauts", "did you mean 'status'"),
        ("store bakup", "did you mean 'backup'?"),
        ("get pods --namspace x", "did you mean --namespace?"),
        ("up -workers 3", "did you mean --workers?"),
        ("frobnicate", "`capstan help --all`"),
        ("image frobnicate", "`image` has build, inspect"),
        # options
        ("-n store get pods", "`capstan get pods -n store`"),
        ("--cluster b exec web -- ls", "`capstan exec web --cluster b -- ls`"),
        ("store --cluster b status", "`capstan store status --cluster b`"),
        ("up --nodes 3", "--workers N"),
        ("get pods --context b", "use --cluster NAME"),
        ("isolate worker-0 --duration 5s", "use --for DURATION"),
        ("get pods --sort-by=x", "kubeconfig get pods --sort-by=x`"),
        ("get pods -o jsonpath=x", "kubectl has more formats"),
        ("run mine.yaml --junit out.xml", "junit.xml is always written"),
        ("survive web.yaml --junit out.xml", "junit.xml is always written"),
        ("run web --image=nginx", "`capstan container run IMAGE`"),
        ("delete pod web --wait=false", "write --no-wait alone"),
        ("apply -f web.yaml --dry-run", "none, client or server"),
        ("exec web ls -l", "`capstan exec POD -- COMMAND`"),
        # arguments
        ("up mine", "--cluster mine"),
        ("down wipe", "--wipe"),
        ("down worker-0", "`capstan poweroff worker-0`"),
        ("partition master-0 master-1", "'master-0 | master-1, master-2'"),
        ("delay worker-0 100ms", "delay 100ms --from worker-0"),
        ("loss worker-0", "targets follow --from"),
        ("scale web 3", "`scale deployment/web --replicas=3`"),
        ("isolate", "`isolate TARGET... [OPTIONS]`"),
        ("delete web", "a kind and a name"),
        ("create deployment web nginx", "an image follows --image"),
        # files
        ("apply web.yaml -n shop", "`capstan apply -f web.yaml -n shop`"),
        ("delete web.yaml", "`capstan delete -f web.yaml`"),
        ("run web.yaml", "`capstan apply -f web.yaml`"),
        ("run 'two {a}.yaml'", "`capstan survive 'two {a}.yaml'`"),
        ("scenario check web.yaml", "`capstan survive web.yaml`"),
        ("run -f mine.yaml", "`capstan run mine.yaml`"),
        ("apply -f mine.yaml", "`capstan run mine.yaml`"),
        ("survive mine.yaml", "`capstan run mine.yaml`"),
        ("replay mine.yaml", "`capstan run mine.yaml`"),
        ("mine.yaml", "`capstan run mine.yaml`"),
        ("survive compose.yaml", "kompose convert"),
        ("apply -f kind.yaml", "`capstan up --masters"),
        ("apply -f Dockerfile", "`capstan image build"),
        ("apply -f chart", "helm template chart |"),
        ("apply -f base", "kubectl kustomize base |"),
        ("run broken.yaml", "begin with `capstan: 1`"),
        ("run no-such -f chart", "there is no such scenario"),
    ],
)
def test_the_way_on_is_named(line, way_on, answer):
    assert way_on in answer(line)


@pytest.mark.parametrize("line", ["cat", "host", "lose-it", "up --nodez 3", "run x --for 5s", "status --nam x"])
def test_nothing_unrelated_or_hidden_is_suggested(line, answer):
    assert "did you mean" not in answer(line).lower()


@pytest.mark.parametrize("word", ["ls", "ps", "stop", "start", "drain", "help", "cp", "tap", "skill"])
def test_a_word_of_its_own_is_no_misspelling(word):
    assert meant(word, COMMANDS.keys() - {word}) == []


@pytest.mark.parametrize(
    ("word", "command"),
    [("gte", "get"), ("log", "logs"), ("Status", "status"), ("aply", "apply"), ("partiton", "partition")],
)
def test_a_slip_is_recognized(word, command):
    assert meant(word, COMMANDS) == [command]


@pytest.mark.parametrize(
    ("line", "error", "hint"),
    [
        ("logs web", StatusError("NotFound", 'pods "web" not found'), "also takes deployment/NAME"),
        ("kill pod:web", UsageError("no pod", place="pod:web", status=1), "get pods -A --show-labels"),
        ("restart deployment web", UsageError("no host"), "rollout restart deployment/NAME"),
        ("get clusters -w", UsageError("no leader", status=1), "`capstan ls`"),
    ],
)
def test_an_error_of_the_cluster_stays_and_gets_a_hint(line, error, hint, answer, tmp_path, monkeypatch):
    def fail(**arguments):
        raise error

    (tmp_path / ".capstan/dev").mkdir(parents=True)
    (tmp_path / ".capstan/dev/cluster.json").touch()
    monkeypatch.setattr(cli, "main", fail)
    (said,) = answer(line).splitlines()
    assert error.args[0] in said
    assert hint in said


def test_every_suggested_command_exists():
    tables = (intentions.COMMANDS, intentions.PHRASES, intentions.OPTIONS, intentions.ARGUMENTS)
    texts = [*(text for table in tables for text in table.values()), *(sort.value[1] for sort in Sort)]
    for suggested in set(re.findall(r"\{(.+?)\}", " ".join(texts))) - {"kubectl", "kubeconfig"}:
        line = read_line(cli, shlex.split(suggested))
        assert line.path, suggested
        assert not line.unknown_options, suggested
        assert all(line.argument_at(at) for at in range(len(line.arguments))), suggested


def test_no_answer_is_for_something_that_exists():
    assert [words for words in intentions.COMMANDS if not read_line(cli, words.split()).arguments] == []
    assert [words for words in intentions.OPTIONS if not read_line(cli, words.split()).unknown_options] == []


@pytest.mark.parametrize(
    ("target", "way_on"),
    [
        ("app=nginx", "write pods:app=nginx"),
        ("node/worker-0", "write just worker-0"),
        ("node:worker-0", "write just worker-0"),
        ("Worker-0", "lower case"),
    ],
)
def test_a_target_in_other_words(target, way_on):
    with pytest.raises(UsageError, match=way_on):
        parse(target)


@pytest.mark.parametrize(
    ("name", "way_on"),
    [
        ("nginx", "pods:app=nginx"),
        ("5s", "--for 5s"),
        ("leader", "leader:store"),
        ("etcd", "kind:store"),
        ("kube-apiserver", "apiserver-0"),
        ("deployment", "by their labels"),
        ("node", "worker-0"),
        ("1234", "not by a number"),
    ],
)
def test_a_name_that_is_no_host(name, way_on):
    assert way_on in or_pod("one of master-0", name, [])


def test_a_name_in_the_place_of_a_kind():
    with pytest.raises(UsageError, match="put its kind before it, as in deployment/nginx"):
        targets(["nginx"])


@pytest.mark.slow
def test_a_scenario_whose_objects_lack_their_namespace_says_what_to_add(tmp_path, capsys):
    config_map = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: prod}}"
    (file := tmp_path / "s.yaml").write_text(
        f"capstan: 1\ncluster: {{profile: fast, objects: [{config_map}]}}\nchecks: [bound-once]"
    )
    assert main(["-C", str(tmp_path), "run", str(file), "--world", "sim", "--no-report"]) == 2
    assert 'namespaces "prod" not found; put that Namespace first among the objects' in capsys.readouterr().out
