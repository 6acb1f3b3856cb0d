"""`doctor` says whether pods get containers, what is lost without them, and what would allow them."""

import itertools
import json

import pytest

from capstan.cli.main import main
from capstan.connection.cluster_folder import save_spec
from capstan.doctor.runtime import check_runtime
from capstan.lifecycle.options.runtime_choice import LOST, default_runtime
from cluster.config.spec import ClusterSpec
from cluster.proc.network import seccomp
from cluster.proc.sandbox import landlock, support

WHY, SWITCH = f"{support.APPARMOR} is 1", f"sudo sysctl {support.APPARMOR}=0"


@pytest.fixture(autouse=True)
def guarded(monkeypatch):
    for module in (landlock, seccomp):
        monkeypatch.setattr(module, "unavailable", lambda: "")


@pytest.fixture
def forbidden(monkeypatch):
    monkeypatch.setattr(support, "unavailable", lambda: WHY)
    monkeypatch.setattr(support, "_forbidding", lambda: [(support.APPARMOR, "1", "0")])


@pytest.fixture
def allowed(monkeypatch):
    monkeypatch.setattr(support, "unavailable", lambda: "")


def of_the_command(folder, capsys, area="runtime"):
    main(["-C", str(folder), "doctor", "-o", "json"])
    return [one for one in json.loads(capsys.readouterr().out)["findings"] if one["area"] == area]


def test_a_fallback_is_explained_with_the_setting_that_ends_it(forbidden, tmp_path):
    (found,) = check_runtime(tmp_path, ClusterSpec(runtime="process"))
    assert (found.level, found.lost, found.fix) == ("warning", LOST["process"], None)
    assert WHY in found.problem
    assert found.remedy.index(SWITCH) < found.remedy.index(" down") < found.remedy.index("up --runtime container")


def test_a_cluster_of_processes_gets_the_commands_that_give_it_containers(allowed, tmp_path, capsys):
    where = tmp_path / ".capstan" / "dev"
    where.mkdir(parents=True)
    save_spec(where, ClusterSpec(runtime="process"))
    (found,) = of_the_command(tmp_path, capsys)
    assert (found["level"], found["lost"]) == ("warning", LOST["process"])
    assert "this machine allows containers" in found["problem"]
    assert "up --runtime container" in found["remedy"]
    assert "sysctl" not in found["remedy"]


def test_containers_that_the_machine_no_longer_allows_are_an_error(forbidden, tmp_path):
    (found,) = check_runtime(tmp_path, ClusterSpec(runtime="container"))
    assert (found.level, found.fix) == ("error", None)
    assert SWITCH in found.remedy
    assert "up --runtime process" in found.remedy


def test_without_a_cluster_the_fallback_is_announced(forbidden, tmp_path, capsys):
    (found,) = of_the_command(tmp_path, capsys)
    assert (found["level"], found["lost"]) == ("warning", LOST["process"])
    assert SWITCH in found["remedy"]


@pytest.mark.parametrize("why", ["", "a seccomp filter is refused"])
@pytest.mark.parametrize("exists", [False, True])
def test_it_says_where_policies_would_not_be_enforced(allowed, tmp_path, capsys, monkeypatch, why, exists):
    monkeypatch.setattr(seccomp, "unavailable", lambda: why)
    if exists:
        (tmp_path / ".capstan" / "dev").mkdir(parents=True)
        save_spec(tmp_path / ".capstan" / "dev", ClusterSpec(runtime="process"))
    said = [one["problem"] for one in of_the_command(tmp_path, capsys, "network") if "Policies" in one["problem"]]
    assert said == [f"NetworkPolicies are not enforced on connections that pods open: {why}"] * bool(why)


@pytest.mark.parametrize("lacks", [*itertools.product((False, True), repeat=3)])
def test_programs_run_by_default_only_where_files_and_ports_are_safe(lacks, monkeypatch, tmp_path, capsys):
    for module, is_lacking in zip((support, landlock, seccomp), lacks, strict=True):
        monkeypatch.setattr(module, "unavailable", lambda why="no" * is_lacking: why)
    monkeypatch.setattr(support, "remedy", lambda: SWITCH)
    expected = "container" if not lacks[0] else "simulated" if any(lacks[1:]) else "process"
    assert default_runtime() == expected
    capsys.readouterr()
    assert [found["lost"] for found in of_the_command(tmp_path, capsys)] == [LOST.get(expected)] * lacks[0]


def test_nothing_is_said_where_containers_work(allowed, tmp_path, capsys):
    assert of_the_command(tmp_path, capsys) == []
    assert list(check_runtime(tmp_path, ClusterSpec(runtime="container"))) == []


@pytest.mark.parametrize("spec", [ClusterSpec(runtime="simulated"), ClusterSpec(runtime="process", workers=0)])
def test_nothing_is_said_of_a_cluster_that_runs_no_pods(forbidden, tmp_path, spec):
    assert list(check_runtime(tmp_path, spec)) == []


@pytest.mark.parametrize(("machine", "is_said"), [("allowed", True), ("forbidden", False)])
def test_without_a_cluster_it_says_whether_containers_work(machine, is_said, request, monkeypatch, tmp_path, capsys):
    request.getfixturevalue(machine)
    for check in ("check_limits", "check_interception"):
        monkeypatch.setattr(f"capstan.doctor.examine.{check}", lambda *_: [])
    main(["-C", str(tmp_path), "doctor"])
    assert ("this machine allows real containers" in capsys.readouterr().out) == is_said
