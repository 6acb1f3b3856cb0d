"""`ls`, and how commands find a cluster from a subfolder, on folders of clusters that are down."""

import json
import os
import shlex
import shutil

import pytest

from capstan.cli.main import main
from capstan.connection.cluster_folder import save_spec
from capstan.lifecycle import whereabouts
from capstan.lifecycle.subfolders import prepare_for_new
from cluster.base import compiled
from cluster.base.files.state_search import ROOT_VARIABLE, find_cluster, find_images
from cluster.base.program import cluster_command, split_folder
from cluster.config.spec import ClusterSpec
from cluster.proc.layout import Layout


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A folder with a stopped cluster `dev`. The current folder is its `docs/deep`."""
    monkeypatch.setenv(ROOT_VARIABLE, str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    folder = tmp_path / "my project"
    stopped(folder)
    (folder / "docs/deep").mkdir(parents=True)
    monkeypatch.chdir(folder / "docs/deep")
    return folder


def stopped(folder, name="dev"):
    where = folder / ".capstan" / name
    Layout.of(where).make_folders()
    save_spec(where, ClusterSpec(masters=1, workers=2))
    return where


def test_the_nearest_cluster_of_that_name_is_found(project):
    (project / "docs/.capstan/runs").mkdir(parents=True)
    assert find_cluster("dev") == project / ".capstan/dev"
    other = stopped(project / "docs", "other")
    assert (find_cluster("dev"), find_cluster("other")) == (project / ".capstan/dev", other)
    nearer = stopped(project / "docs")
    assert find_cluster("dev") == nearer
    assert find_cluster("runs") == project / "docs/deep/.capstan/runs"


def test_the_search_stays_below_its_root(project, monkeypatch):
    monkeypatch.setenv(ROOT_VARIABLE, str(project / "docs"))
    assert find_cluster("dev") == project / "docs/deep/.capstan/dev"


def test_what_another_account_has_above_is_not_used(project, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
    own = project / "docs/deep/.capstan"
    assert (find_cluster("dev"), find_images()) == (own / "dev", own / ".images")


@pytest.mark.parametrize("words", [["down", "--wipe"], ["store", "recover", "--accept-data-loss"]])
def test_data_is_not_deleted_from_a_subfolder(project, capsys, words):
    assert main(words) == 1
    assert f"`{cluster_command(project / '.capstan/dev', *words)}`" in capsys.readouterr().err
    assert (project / ".capstan/dev/cluster.json").exists()


def test_the_suggested_wipe_works(project, capsys):
    main(["down", "--wipe"])
    words = shlex.split(capsys.readouterr().err.split("`")[1])
    assert main(words[words.index("-C") :]) == 0
    assert split_folder(words[words.index("-C") :])[0] == project
    assert not (project / ".capstan/dev").exists()


def test_an_image_goes_to_the_cluster_above_and_stays_with_a_new_one(project, capsys):
    here = project / "docs/deep"
    (here / "Dockerfile").write_text("FROM nginx\n")
    assert main(["image", "build", "-t", "mine", "."]) == 0
    assert f"the images of {project}" in capsys.readouterr().err
    assert not (here / ".capstan").exists()
    prepare_for_new(here / ".capstan/dev")
    assert f"hides that of {project}" in capsys.readouterr().err
    stopped(here)
    assert find_images() == here / ".capstan/.images"
    assert main(["image", "inspect", "mine"]) == 0
    shutil.rmtree(project / ".capstan")
    assert main(["image", "build", "-t", "mine", "."]) == 1
    assert "remove the link" in capsys.readouterr().err


def test_images_that_the_cluster_above_does_not_get_are_pointed_out(project, capsys):
    stopped(project / "docs", "other")
    assert main(["image", "prune"]) == 0
    assert "the cluster 'dev' above this folder has other images" in capsys.readouterr().err


def test_ls_lists_stopped_clusters_until_they_are_gone(project, tmp_path, capsys):
    far = stopped(tmp_path / "far", "test")
    whereabouts.remember(far)
    whereabouts.remember(project / ".capstan/dev")
    (far / "cluster.json").write_text("damaged")
    assert main(["ls", "-o", "json"]) == 0
    rows = [(r["name"], r["state"], r["folder"], r["workers"], r["stop"]) for r in json.loads(capsys.readouterr().out)]
    assert rows == [("dev", "down", str(project), 2, None), ("test", "down", str(tmp_path / "far"), None, None)]
    assert main(["-C", str(tmp_path / "far"), "down", "--wipe", "--cluster", "test"]) == 0
    capsys.readouterr()
    assert main(["ls"]) == 0
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()] == ["NAME", "dev"]
    assert len(list((tmp_path / "state/capstan/clusters").iterdir())) == 1


def test_a_reminder_of_many_clusters_is_short(tmp_path):
    lines = whereabouts.reminder([whereabouts.Running(tmp_path / f".capstan/c{n}", n, False) for n in range(20)])
    assert len(lines) == 4
    assert lines[-1].startswith("17 more run")


@pytest.mark.parametrize(("obstacle", "wish", "advised"), [("old", "", True), ("old", "plain", False), ("", "", False)])
def test_doctor_advises_to_compile_plain_cores(tmp_path, monkeypatch, capsys, obstacle, wish, advised):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(compiled, "obstacle", lambda: obstacle)
    monkeypatch.setenv(compiled.VARIABLE, wish)
    assert main(["doctor"]) == 0
    out, error = capsys.readouterr()
    assert (" compile`" in error, " compile`" in out) == (advised, False)
