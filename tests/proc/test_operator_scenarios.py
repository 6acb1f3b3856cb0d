"""The shipped experiments on an operator, which the real helm installs, each with a twin whose verdict differs."""

import shutil

import pytest

from capstan.scenario.parse_context import SHIPPED
from cluster.proc.sandbox import support
from tests.proc.harness import Shell

pytestmark = [
    pytest.mark.proc,
    pytest.mark.skipif(not shutil.which("helm"), reason="no helm on PATH"),
    pytest.mark.skipif(bool(support.unavailable()), reason="namespaces are forbidden"),
]


def play(folder, name, old="", new="", *options, status=0):
    shutil.copytree(SHIPPED / "operator", folder, dirs_exist_ok=True)
    shell = Shell(folder)
    file = shell.file("s.yaml", (folder / f"{name}.yaml").read_text().replace(old, new))
    return shell.run("run", file, "--out", "run", "--details", *options, status=status)


@pytest.mark.soak
def test_a_second_replica_takes_over_from_a_paused_leader(tmp_path):
    assert "pause pod/notes/notes-" in play(tmp_path, "leader-paused")
    assert "s after the fault began" in (tmp_path / "run/report.html").read_text()


@pytest.mark.soak
def test_nothing_is_reconciled_while_the_only_replica_is_paused(tmp_path):
    said = play(tmp_path, "leader-paused", "{replicas: 2}", "{replicas: 1}", status=1)
    assert ".status.words is 2" in said
    assert "No other pod took the Lease." in said


@pytest.mark.soak(network="private")
@pytest.mark.parametrize("network", ["loopback", "private"])
def test_a_webhook_that_is_cut_off_blocks_writes(tmp_path, network):
    said = play(tmp_path, "webhook-cut-off", "", "", "--pod-network", network)
    assert "The validating webhook no-passwords.example.com failed from" in said
    assert "as `failurePolicy: Fail` says" in said
    assert "No client asked" not in said


@pytest.mark.soak
def test_a_webhook_that_fails_open_blocks_nothing(tmp_path):
    said = play(tmp_path, "webhook-cut-off", "{failurePolicy: Fail}", "{failurePolicy: Ignore}", status=1)
    assert "pass unchecked" in said


def test_a_chart_that_is_refused_ends_the_run_with_the_words_of_helm(tmp_path):
    said = play(tmp_path, "webhook-cut-off", "{failurePolicy: Fail}", "{failurePolicy: Maybe}", status=2)
    assert "s.yaml:13: helm could not install notes" in said
    assert 'Unsupported value: "Maybe"' in said
