"""No mutant of an experiment with an own client holds, unless its details say how it differs. A sample of the mutants
runs; with more than one seed, all do."""

import json
import shutil
import threading
from contextlib import ExitStack

import pytest

from capstan.execution.recording import run_directory
from cluster.proc.network import seccomp
from cluster.proc.volumes.servers import unavailable
from tests.proc.harness import Shell, until
from tests.scenarios.mutants import registers, rule
from tests.scenarios.mutants.experiments import EXPERIMENTS, LOCALHOST, MANIFEST, SYNCING, manifest
from tests.scenarios.mutants.operators import mutants

pytestmark = [
    pytest.mark.proc,
    pytest.mark.soak,
    pytest.mark.skipif(bool(seccomp.unavailable()), reason="seccomp is forbidden"),
]


@pytest.fixture(scope="module")
def localhost():
    """Yields the address of a database outside of the cluster, as a developer has one."""
    with registers.Server(("127.0.0.1", 0)) as server:
        threading.Thread(target=server.serve_forever).start()
        yield "{}/{}".format(*server.server_address)
        server.shutdown()


@pytest.fixture(scope="module")
def play(tmp_path_factory, localhost):
    """Yields a function that returns a document's run and verdict, or None if it is refused.

    A document with `worlds` gets a cluster of its own. The others share one, which is up only while they need it."""
    shell, shared = Shell(tmp_path_factory.mktemp("mutants")), ExitStack()
    is_up = False

    def choose_cluster(document):
        nonlocal is_up
        if "worlds" in document:
            if why := unavailable():
                pytest.skip(f"volumes cannot be tracked here: {why}")
            shared.close()
            is_up = False
            return ()
        if not is_up:
            shutil.rmtree(shell.home, ignore_errors=True)
            shared.enter_context(shell.up("--dns", "--workers", "2"))
            is_up = True
            shell.run("apply", "-f", shell.file(MANIFEST, json.dumps(manifest("proc"))))
        until(lambda: is_fresh(shell))
        return "--cluster", "dev"

    def played(document):
        options = choose_cluster(document)
        shutil.rmtree(shell.folder / "run", ignore_errors=True)
        file = shell.file("experiment.yaml", json.dumps(document).replace(LOCALHOST, localhost))
        done = shell.attempt("run", file, *options, "--no-report", "--out", "run")
        assert "Traceback" not in done.error, done.error
        if not (shell.folder / "run/verdict.json").exists():
            assert done.status == 2, done.text
            return None
        run, verdict = run_directory.load(shell.folder / "run")
        assert done.status == verdict.status
        return run, verdict

    with shared:
        yield played


def is_fresh(shell):
    """Returns whether all databases are ready. It replaces pods that were restarted, whose back-off would grow."""
    ready = 0
    for pod in shell.data("get", "pods", "-A")["items"]:
        name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        for status in () if "deletionTimestamp" in pod["metadata"] else pod["status"].get("containerStatuses", ()):
            if status["restartCount"]:
                shell.run("delete", "pod", name, "-n", namespace)
            if status["restartCount"] or not status["ready"]:
                return False
            ready += namespace != "kube-system"
    return ready == sum(each["kind"] == "StatefulSet" for each in manifest("proc")["items"])


@pytest.fixture(scope="module")
def original(play):
    verdicts = {}

    def verdict_of(experiment):
        if experiment.name not in verdicts:
            run, verdict = play(experiment.document)
            rule.assert_right(run, verdict)
            verdicts[experiment.name] = verdict
        return verdicts[experiment.name]

    return verdict_of


@pytest.mark.parametrize("experiment", [each for each in EXPERIMENTS if each.world != "sim"], ids=lambda e: e.name)
def test_an_experiment_is_violated(original, experiment):
    assert original(experiment).outcome == "violated"


def test_a_database_that_syncs_holds_and_says_what_was_at_risk(play):
    _, verdict = play(SYNCING.document)
    assert (verdict.outcome, verdict.details) == ("holds", ())
    assert verdict.risk.writes > 0
    assert (verdict.risk.pods_read, verdict.risk.struck_serving_clients, verdict.risk.struck_idle) == (1, 1, 0)
    assert verdict.risk.unsynced_bytes is not None


@pytest.mark.parametrize("mutant", [*mutants("proc"), *mutants("containers")], ids=str)
def test_a_mutant_gives_no_false_green(play, original, mutant):
    played = play(mutant.document)
    if mutant.is_equivalent:
        rule.assert_same(played[1], original(mutant.experiment))
    if played:
        rule.assert_no_false_green(*played)
