"""A scenario can demand real images, and the simulator does not take your own image for the built-in one."""

import json
import shlex
import sys
from dataclasses import asdict
from pathlib import Path

import pytest
import yaml

import capstan
from capstan.cli.main import main
from capstan.runs.requirements import check_requirements
from capstan.scenario import files, writer
from capstan.scenario.images import required_images
from capstan.scenario.workloads import own_client
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.proc.sandbox import support
from tests.debian_images import Layer, docker_archive


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(support, "unavailable", lambda: "")


def pod(image, name="p", **spec):
    spec = {"containers": [{"name": "main", "image": image}], **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def write(*objects, shape=None, **fields):
    shape = {"masters": 1, "workers": 1, "objects": list(objects), **(shape or {})}
    data = {"capstan": 1, "realImages": True, "cluster": shape, "checks": ["bound-once"], **fields}
    Path("s.yaml").write_text(yaml.safe_dump(data))
    return files.load("s.yaml")


def load(image):
    Path("image.tar").write_bytes(docker_archive(image, [Layer().file("app")]))
    assert main(["image", "load", "image.tar"]) == 0


def running_cluster(name="dev", **spec):
    where = Path("elsewhere/.capstan", name)
    where.mkdir(parents=True)
    (where / "cluster.json").write_text(json.dumps(asdict(ClusterSpec(**spec))))
    return where


def test_images_are_found_in_manifests_and_in_actions():
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"image": "logo.png"}}
    timeline = [
        {"sequence": [{"apply": {"object": pod("c:1", "q")}}]},
        {"setImage": {"object": "pod/p", "image": "d:1"}},
        {"patch": {"object": "pod/p", "patch": {"spec": pod("e:1")["spec"]}}},
    ]
    first = pod("a:1", initContainers=[{"name": "init", "image": "b:1"}])
    scenario = write(first, pod("a:1", "r"), pod("busybox", "s"), settings, timeline=timeline, standIns=["busy*"])
    assert required_images(scenario) == ["a:1", "b:1", "c:1", "d:1", "e:1"]
    assert required_images(files.parse(writer.dump(scenario), "again")) == required_images(scenario)
    assert required_images(write(first, realImages=False)) == []


def test_a_run_without_its_images_starts_nothing_and_prints_the_commands(capsys):
    write(pod("redis:7"), pod("example.test/db:1", "q"), pod("postgres:16", "r"))
    load("docker.io/library/postgres:16")
    load("redis:6")
    assert main(["run", "s.yaml"]) == 2
    first, *commands = capsys.readouterr().err.splitlines()
    assert "needs the real images redis:7, example.test/db:1" in first
    assert [shlex.split(line)[-3:] for line in commands] == [
        ["image", "pull", "redis:7"],
        ["image", "pull", "example.test/db:1"],
    ]
    with pytest.raises(UsageError, match="image pull redis:7"):
        capstan.run("s.yaml", out="run")
    assert not Path("run").exists()
    assert not Path(".capstan/runs").exists()


def test_the_missing_library_of_a_client_is_named_with_the_missing_image(monkeypatch, capsys):
    monkeypatch.setattr(own_client, "find_spec", lambda name: None)
    assert main(["run", "real/etcd-leader-cut-off"]) == 2
    first, pull, install = capsys.readouterr().err.splitlines()
    assert "and the extra etcd-client" in first
    assert shlex.split(pull)[-2:] == ["pull", *required_images(files.load("real/etcd-leader-cut-off"))]
    assert shlex.split(install) == [sys.executable, "-m", "pip", "install", "etcd3gw>=2.8.0"]


def test_an_image_on_a_built_in_base_is_not_real():
    scenario = write(pod("redis:7"))
    Path("Dockerfile").write_text("FROM redis")
    assert main(["image", "build", "-t", "redis:7", "."]) == 0
    with pytest.raises(UsageError, match="image pull redis  # and then build redis:7 again"):
        check_requirements(scenario)
    load("redis:7")
    check_requirements(scenario)


@pytest.mark.parametrize(
    ("objects", "fields", "options", "why"),
    [
        ([pod("redis:7")], {}, ["--world", "sim"], "the simulator runs no real images; --world proc"),
        ([pod("redis:7")], {}, ["--seeds", "2"], "the simulator runs no real images"),
        ([pod("redis:7")], {"shape": {"pack": 2}}, [], "on packed workers; cluster: {pack: 0}"),
        ([pod("Redis 7")], {}, [], "'Redis 7' is no name of an image"),
        ([], {}, [], "the scenario names no image"),
    ],
)
def test_what_cannot_run_real_images_is_refused(objects, fields, options, why, capsys):
    write(*objects, **fields)
    load("redis:7")
    assert main(["run", "s.yaml", *options]) == 2
    assert why in capsys.readouterr().err


def test_a_scenario_for_the_simulator_alone_cannot_demand_them():
    with pytest.raises(UsageError, match="realImages: the simulator runs no real images"):
        write(pod("redis:7"), worlds=["sim"])


def test_a_machine_without_namespaces_is_refused(monkeypatch):
    monkeypatch.setattr(support, "unavailable", lambda: "a test says so")
    with pytest.raises(UsageError, match=r"namespaces are forbidden \(a test says so\)"):
        check_requirements(write(pod("redis:7")))


@pytest.mark.parametrize(
    ("spec", "why"),
    [({"runtime": "process"}, "with the runtime process"), ({"runtime": "container"}, "elsewhere image pull redis:7")],
)
def test_a_running_cluster_needs_the_runtime_and_images_of_its_own_folder(spec, why):
    load("redis:7")
    with pytest.raises(UsageError, match=why):
        check_requirements(write(pod("redis:7")), running_cluster(**spec))


def test_a_cluster_that_pulls_needs_no_image_beforehand():
    check_requirements(write(pod("redis:7")), running_cluster(runtime="container", pull=True))


def test_on_a_running_cluster_it_needs_to_name_no_image():
    check_requirements(write(), running_cluster(runtime="container"))
    with pytest.raises(UsageError, match="with the runtime process"):
        check_requirements(write(), running_cluster("other", runtime="process"))


def simulated(**fields):
    write(pod("nginx:1.25"), realImages=False, steadyState=["pod p is Running"], duration="1s", settle=0, **fields)


@pytest.mark.slow
def test_the_simulator_says_that_it_took_your_image_for_the_built_in_one(capsys):
    simulated()
    load("redis:7")
    assert capstan.run("s.yaml", world="sim").outcome == "holds"
    load("nginx:1.25")
    why = "the simulator took nginx:1.25 in pod default/p for the built-in image, though you have your own"
    result = capstan.run("s.yaml", world="sim")
    assert (result.outcome, why in result.reason) == ("unknown", True)
    for words in (["run", "s.yaml", "--world", "sim", "--out", "run", "--no-report"], ["check", "run"]):
        assert main(words) == 2
        assert why in capsys.readouterr().out
    assert main(["replay", "run"]) == 0
    assert main(["scenario", "check", "s.yaml"]) == 0
    assert "takes it for the built-in image" in capsys.readouterr().out
    simulated(standIns=["nginx:*"])
    assert capstan.run("s.yaml", world="sim").outcome == "holds"


@pytest.mark.slow
def test_a_campaign_says_so_too(capsys):
    simulated()
    load("nginx:1.25")
    assert main(["run", "s.yaml", "--seeds", "1", "--jobs", "1"]) == 2
    assert "for the built-in image" in capsys.readouterr().out
