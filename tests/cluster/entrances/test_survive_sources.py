"""What `survive` reads from files, folders, charts and exports, and what it says about the rest."""

import json
import os
from pathlib import Path

import pytest
import yaml

from cluster._entrances.admin.survive.sources import Sources
from tests.cluster.experiments.survival.applications import deployment


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, *objects):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(objects[0] if isinstance(objects[0], str) else yaml.safe_dump_all(objects))


def names(manifests):
    return sorted(manifest.object["metadata"]["name"] for manifest in manifests)


def test_a_folder_named_vendor_and_suffixes_in_capitals_are_read():
    write("k8s/vendor/app.yaml", deployment("vendor"))
    write("k8s/a.YML", deployment("a"))
    write("k8s/b.YAML", deployment("b"))
    write("k8s/c.JSON", json.dumps(deployment("c")))
    assert names(Sources(["k8s"]).read()) == ["a", "b", "c", "vendor"]


def test_links_are_followed_and_no_file_is_read_twice():
    write("k8s/web/app.yaml", deployment("web"))
    write("shared/app.yaml", deployment("shared"))
    write("beside.yaml", deployment("beside"))
    os.symlink("../shared", "k8s/linked")
    os.symlink("web", "k8s/again")
    os.symlink("web/app.yaml", "k8s/again.yaml")
    os.symlink("../k8s", "shared/circle")
    os.symlink("..", "k8s/up")
    os.symlink("itself", "k8s/itself")
    sources = Sources(["k8s"])
    assert [manifest.place_of("") for manifest in sources.read()] == ["k8s/web/app.yaml:1", "k8s/linked/app.yaml:1"]
    assert "k8s/up" in " ".join(sources.notes)
    assert "k8s/itself" in " ".join(sources.notes)


def test_what_is_not_entered_is_named_if_it_has_manifests():
    write("app.yaml", deployment())
    for hidden in (".deploy", "node_modules/chart", "tools/lib"):
        write(f"{hidden}/app.yaml", deployment("hidden"))
    write("tools/pyvenv.cfg", "home = /usr/bin")
    write(".github/workflows/ci.yaml", "on: push")
    sources = Sources(["."])
    assert names(sources.read()) == ["web"]
    (note,) = sources.notes
    assert ".deploy, node_modules and tools." in note
