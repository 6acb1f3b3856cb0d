"""One undo takes back one command, and going back says what it has done, also beside other commands."""

import http.client
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
from contextlib import closing

import pytest

import capstan
from capstan.scenario import files
from capstan.simulation import progress
from capstan.simulation.files import INPUTS, OTHER_OUTCOME, SETTINGS
from cluster.proc.platform import can_fork_safely
from tests.cluster.own_hosts import programs
from tests.proc.harness import PATIENCE, Shell, until
from tests.proc.test_simulated_cluster import kubectl, now, simulated
from tests.proc.test_ui import serving

pytestmark = pytest.mark.proc
COUNTER = """
    import os, threading

    async def run(host):
        n = 0
        while True:
            await asyncio.sleep(1)
            n += 1
            host.decide("tick", "counter", n=n)
            if os.path.exists(os.path.join(os.path.dirname(__file__), "slow")):
                threading.Event().wait(0.2)
"""
TWO_MAPS = "\n---\n".join(f"{{apiVersion: v1, kind: ConfigMap, metadata: {{name: NAME-{n}}}}}" for n in (1, 2))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    options = "--masters", "1", "--workers", "2", "--profile", "kubernetes"
    with simulated(tmp_path_factory.mktemp("back"), *options) as shell:
        yield shell


@pytest.fixture
def counter(tmp_path):
    programs.write(tmp_path, COUNTER)
    with simulated(tmp_path, "--only", "hosts", "--add", "node=node.py:run") as shell:
        yield shell


def texts(shell):
    return [each["text"] for each in shell.data("time", "log")]


def state(shell):
    objects = shell.data("get", "configmaps,secrets,deployments,nodes")  # just after a write, this moves the time
    status = shell.control("status")
    return status["now"], status["rules"], status["held"], shell.data("time", "log"), objects


def undo_each(shell, *commands):
    """Gives the commands, and expects each undo to lead to the state before one of them."""
    before = []
    for command in commands:
        before.append((state(shell), shell.control("time")["digest"]))
        shell.run(*command.split()) if isinstance(command, str) else command()
    while before:
        assert "undone: " in shell.run("time", "back")
        digest = shell.control("time")["digest"]
        assert (state(shell), digest) == before.pop()


def test_each_command_of_one_instant_is_undone_alone(cluster):
    undo_each(cluster, "poweroff worker-0", "isolate worker-1", "heal --all", "create configmap one", "kill proxy-0")


def test_what_was_refused_or_has_happened_by_itself_is_no_command(cluster):
    before = texts(cluster)
    cluster.run("time", "run", "1")
    with cluster.start("strike", "cordon: worker-0", "--for", "1h") as strike:
        assert "in force" in strike.stdout.readline()
    until(lambda: not cluster.control("status")["held"])  # the cluster ends the cordon of a killed command
    cluster.run("time", "stop")
    cluster.run("create", "configmap", "refused", "-n", "none", status=1)
    cluster.run("kill", "pods:default/app=none", status=1)
    cluster.run("time", "back")
    assert texts(cluster) == before


def test_a_run_of_kubectl_is_undone_as_a_whole(cluster):
    (cluster.folder / "maps.yaml").write_text(TWO_MAPS.replace("NAME", "map"))
    words = ("apply", "-f", cluster.folder / "maps.yaml"), ("drain", "worker-0", "--ignore-daemonsets")
    words += (("annotate", "node", "worker-1", "note=1"),)
    undo_each(cluster, *(lambda each=each: kubectl(cluster, *each).check_returncode() for each in words))


@pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on PATH")
def test_a_run_of_helm_is_undone_as_a_whole(cluster):
    (cluster.folder / "chart/templates").mkdir(parents=True)
    (cluster.folder / "chart/Chart.yaml").write_text("{apiVersion: v2, name: maps, version: 1.0.0}")
    (cluster.folder / "chart/templates/maps.yaml").write_text(TWO_MAPS.replace("NAME", "v{{ .Release.Revision }}"))

    def upgrade():
        homes = {f"HELM_{name}_HOME": str(cluster.folder / "helm") for name in ("CACHE", "CONFIG", "DATA")}
        words = "helm", "upgrade", "--install", "maps", "./chart", "--kubeconfig", cluster.home / "kubeconfig"
        subprocess.run(words, cwd=cluster.folder, env=os.environ | homes, check=True, timeout=PATIENCE)

    undo_each(cluster, upgrade, upgrade)


def test_each_call_in_python_is_undone_alone(cluster):
    before = texts(cluster)
    with capstan.Cluster.connect("dev", cluster.folder) as connected:
        connected.apply(TWO_MAPS.replace("NAME", "python"))
        connected.pause("proxy-0", lasting="1s")
        connected.kill("proxy-1")
        connected.sleep(2)  # the end of the pause is no command
        assert [event.split(" s  ")[1] for event in connected.go_back().events] == [
            "kill proxy-1",
            "end of: pause proxy-0",
        ]
        connected.go_back()
        assert (connected.faults(), len(texts(cluster))) == ([], len(before) + 2)
        assert connected.get("configmap", "python-2") is not None
        assert len(connected.go_back().events) == 2
    assert texts(cluster) == before


@pytest.mark.fast
def test_each_click_is_undone_alone(cluster):
    before = texts(cluster)
    with serving(cluster) as ui:
        ui.do("strike", entry={"pause": "proxy-0", "for": "1m"})
        ui.do("strike", entry={"isolate": "worker-1", "for": "1m"})
        ui.do("heal")
        for left in (2, 1, 0):
            assert "undone: " in ui.ask("time", id="back")["result"]["text"]
            assert (len(texts(cluster)), len(ui.broken())) == (len(before) + left, left)
            if left == 1:
                ui.do("clients", on=False)  # the page has connected again
                assert "saved as" in ui.ask("save", name="clicks")["result"]["text"]
                assert [step.action for step in files.load(cluster.folder / "clicks.yaml").timeline] == ["pause"]


@pytest.mark.parametrize("program", [Shell.attempt, kubectl])
def test_a_write_that_has_timed_out_is_a_command(cluster, program):
    cluster.run("pause", "store-0")
    program(cluster, "create", "configmap", "late")
    assert texts(cluster)[-1].endswith("(outcome unknown)")
    cluster.run("time", "back")
    assert texts(cluster)[-1] == "pause store-0"
    cluster.run("time", "back")


def test_going_back_by_a_step_keeps_what_came_before_it_and_names_a_write_that_it_cuts(cluster):
    began = now(cluster)
    cluster.run("create", "configmap", "kept")
    cluster.run("pause", "proxy-0")
    before = state(cluster)
    cluster.run("time", "step", "0.3s")
    assert "undone" not in cluster.run("time", "back", "0.3s")
    assert state(cluster)[1:] == before[1:]
    cluster.run("pause", "store-0", "--for", "1s")
    cluster.run("create", "configmap", "slow")
    cluster.run("time", "back", "0.5s")
    assert texts(cluster)[-1] == "create configmap/slow (cut off by going back)"
    cluster.run("time", "back", "--at", f"{began!r}s")


def post(connection, body):
    connection.request("POST", "/api/v1/namespaces/default/configmaps", body, {"Content-Type": "application/json"})
    with connection.getresponse() as response:
        response.read()
        return response.status


def connect(shell, user=None):
    endpoint = json.loads((shell.home / SETTINGS).read_text())["endpoints"][0]
    context = ssl.create_default_context(cafile=shell.home / "pki/ca.crt")
    if user:
        context.load_cert_chain(shell.home / f"pki/{user}.crt", shell.home / f"pki/{user}.key")
    return closing(http.client.HTTPSConnection(endpoint["address"], endpoint["port"], context=context))


@pytest.mark.fast
def test_another_programs_writes_are_one_command_until_a_user_does_something_else(cluster):
    before = texts(cluster)
    with connect(cluster, "admin") as operator:
        for name in ("a", "b", "", "c", "d"):
            if name:
                assert post(operator, json.dumps({"metadata": {"name": name}})) == 201
            else:
                cluster.run("pause", "proxy-0")
    for left in (3, 2, 0):
        cluster.run("time", "back")
        assert len(texts(cluster)) == len(before) + left


@pytest.mark.fast
def test_a_refused_request_is_not_kept(cluster):
    cluster.run("time")
    size = (cluster.home / INPUTS).stat().st_size
    with connect(cluster) as stranger:
        assert post(stranger, b" " * 1_000_000) == 403
        cluster.run("time")
        assert (cluster.home / INPUTS).stat().st_size == size
        stranger.request("GET", "/version", b" " * 100_000, {"Note": "x" * 50_000})
        assert stranger.getresponse().status == 200
    cluster.run("time")
    assert (cluster.home / INPUTS).stat().st_size < size + 1000


def test_of_two_undos_at_once_each_says_what_it_has_done(cluster):
    before = texts(cluster)
    cluster.run("pause", "proxy-0")
    cluster.run("pause", "proxy-1")
    with cluster.start("time", "back") as one, cluster.start("time", "back") as other:
        ends = [one.wait(), other.wait()]
    undone = sum(done.status == 0 for done in ends)
    assert len(texts(cluster)) == len(before) + 2 - undone < len(before) + 2
    for done in ends:
        assert done.out.count("undone: ") == 1 if done.status == 0 else "back" in done.error, done
        assert "Error" not in done.error
    if undone == 1:
        cluster.run("time", "back")


@pytest.mark.parametrize(
    ("words", "other", "says"),
    [
        ("until node worker-0 is NotReady --within 1000h", "stop", "another command has stopped the time at"),
        ("until node worker-0 is NotReady --within 1000h", "back --at BEGAN", "has stopped the time|was set back"),
        ("step 1000h", "stop", "another command has ended this step early"),
    ],
)
def test_a_command_that_moves_the_time_ends_when_another_takes_it_over(cluster, words, other, says):
    began = now(cluster)
    with cluster.start("time", *words.split()) as moving:
        until(lambda: now(cluster) > began + 1)
        cluster.run("time", *other.replace("BEGAN", f"{began!r}s").split())
        assert re.search(says, moving.end(status=1))


@pytest.mark.fast
def test_going_back_says_that_the_users_code_has_changed(counter):
    counter.run("time", "step", "200s")
    assert counter.data("time", "back", "1s")["problem"] == ""
    programs.write(counter.folder, COUNTER.replace("n += 1", "n += 2"))
    if can_fork_safely():
        assert "node.py has changed, but the cluster goes on with the code" in counter.run("time", "back", "5s")
    said = counter.run("time", "back", "--at", "20s")
    assert "node.py has changed, and the repetition has run its new code in the past too" in said
    assert "differs from the original since" in counter.run("time")


def test_a_long_repetition_says_how_far_it_is_and_can_be_interrupted(counter):
    counter.run("time", "step", "3000s")
    counter.run("kill", "node-0")
    last = counter.data("time")
    (counter.folder / "slow").touch()
    with counter.start("time", "back", "--at", "2500s") as back:
        until(lambda: progress.repetition_in(counter.home))
        others = [counter.start(words) for words in ("time", "status", "doctor")]
        for done in [each.wait() for each in others]:
            assert "of 2500.000 s (" in done.text
        back.send_signal(signal.SIGINT)
        said = back.end(status=130)
    assert "note: the cluster repeats its past, and has reached" in said
    assert "the repetition was interrupted at" in said
    assert now(counter) < 2500
    with counter.start("time", "redo") as redo:
        until(lambda: progress.repetition_in(counter.home))
        assert "it ends there" in counter.run("time", "stop")
        assert "the repetition was interrupted at" in redo.end(status=1)
    (counter.folder / "slow").unlink()
    assert counter.data("time", "redo") == last


def test_the_status_is_0_if_it_has_gone_back_and_cannot_keep_the_summary(counter):
    counter.run("time", "step", "5s")
    began = now(counter)
    (counter.home / OTHER_OUTCOME).mkdir()
    assert "`time compare` will lack the outcome" in counter.run("time", "back", "2s")
    assert now(counter) == pytest.approx(began - 2)
    assert "was not kept" in counter.run("time", "compare", status=1)


def test_time_without_a_verb_gives_the_real_error(tmp_path):
    assert "there is no cluster 'x'" in Shell(tmp_path).run("time", "--cluster", "x", status=1)


@pytest.mark.fast
def test_a_kill_after_is_saved_with_the_end_that_its_user_gave_it(cluster):
    with capstan.Cluster.connect("dev", cluster.folder) as connected:
        for messages, seconds in ((10**6, 1), (1, 3)):  # only the second one strikes
            with connected.fault("killAfter", targets="scheduler-0", kinds="*", n=messages, restart="0s"):
                connected.sleep(seconds)
            connected.sleep(1)
        cluster.run("time", "save", "kills.yaml")
        connected.go_back()
        connected.go_back()
    steps = files.load(cluster.folder / "kills.yaml").timeline
    assert [step.lasting for step in steps if step.action == "killAfter"] == [1, 3]
