"""A damaged image is found by `doctor`, and mended by loading or building it again."""

import hashlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from capstan.doctor.shared_folders import check_images
from cluster.base.files import trees
from nodes.images.layer_store import checksum
from nodes.images.stack import OPAQUE
from nodes.runtime.image_pull import ImageSource, NodeImages
from tests.debian_images import Layer, docker_archive
from tests.nodes.images.test_load import build, load, stored, tree


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def archive(name="app:1"):
    base = Layer().file("d/run", "right", 0o755).symlink("link", "d/run").folder("shut", 0).file("shut/a", "a", 0)
    return docker_archive(name, [base, Layer().file("name", name).file("shut/.wh.a")])


def problems():
    return [finding.problem for finding in check_images(Path(".capstan/dev").absolute())]


def as_an_earlier_release_left_it():
    shutil.rmtree(local_registry().root / "checksums")
    (local_registry().root / "VERSION").unlink()


def relink(path, target):
    path.unlink()
    path.symlink_to(target)


DAMAGES = {
    "truncated": lambda layer: (layer / "d/run").write_text(""),
    "same size": lambda layer: (layer / "d/run").write_text("wrong"),
    "removed": lambda layer: (layer / "d/run").unlink(),
    "added": lambda layer: (layer / "d/more").touch(),
    "mode": lambda layer: (layer / "d/run").chmod(0o644),
    "closed": lambda layer: layer.chmod(0),
    "link": lambda layer: relink(layer / "link", "name"),
    "opaque": lambda layer: os.setxattr(layer / "d", OPAQUE, b"y"),
    "gone": shutil.rmtree,
}


@pytest.mark.slow
@pytest.mark.parametrize("damage", DAMAGES.values(), ids=DAMAGES)
def test_a_load_mends_a_layer_for_all_images_that_share_it(damage):
    assert load(archive("other:1")) == load(archive()) == 0
    before = tree(stored()), tree(stored("other:1"))
    assert problems() == []
    damage(stored().layers[0])
    assert [problem.partition(" of 2 ")[0] for problem in problems()] == [
        f"the image {name} is damaged: layer 1" for name in ("app:1", "other:1")
    ]
    assert load(archive()) == 0
    assert (problems(), tree(stored()), tree(stored("other:1"))) == ([], *before)
    assert list(local_registry().root.glob("replaced/*")) == []


def test_a_layer_that_a_node_may_have_mounted_is_kept_until_the_node_is_gone(tmp_path):
    load(archive())
    NodeImages(ImageSource(str(local_registry().root)), tmp_path / "node").pull("app:1", "Never")
    (stored().layers[0] / "d/run").write_text("wrong")
    mounted = os.open(stored().layers[0], os.O_RDONLY)
    try:
        assert load(archive()) == 0
        assert (tree(stored())["d/run"], os.listdir(f"/proc/self/fd/{mounted}/d")) == ("right", ["run"])
        shutil.rmtree(tmp_path / "node")
        assert main(["image", "prune"]) == 0
        assert os.listdir(mounted) == []
    finally:
        os.close(mounted)


def test_layers_without_checksums_open_and_a_load_verifies_them():
    load(archive())
    as_an_earlier_release_left_it()
    assert (problems(), build("FROM app:1\nCOPY Dockerfile /")) == ([], 0)
    lower, upper = stored().layers
    untouched = upper.stat().st_ino
    (lower / "d/run").write_text("")
    assert "the image app:1 is damaged: its files are smaller than they were" in problems()
    (lower / "d/run").write_text("wrong")
    assert load(archive()) == 0
    assert (tree(stored())["d/run"], upper.stat().st_ino, problems()) == ("right", untouched, [])
    (upper / "name").write_text("app:2")
    assert "the image app:1 is damaged: layer 2 of 2 has changed" in problems()


@pytest.mark.parametrize("record", ["ids/*/image.json", "checksums/*"])
@pytest.mark.parametrize("text", ["", "[]"])
def test_a_damaged_record_is_found_and_written_again(record, text):
    load(archive())
    next(local_registry().root.glob(record)).write_text(text)
    assert len(problems()) == 1
    assert (load(archive()), problems()) == (0, [])


def test_a_build_refuses_a_damaged_base(capsys):
    load(archive())
    DAMAGES["same size"](stored().layers[0])
    assert build("FROM app:1") == 2
    assert "app:1 is damaged: layer 1 of 2 has changed; load, pull or build" in capsys.readouterr().err


def test_an_image_on_a_built_in_base_is_mended_by_building_it_again():
    text = "FROM nginx\nCOPY Dockerfile /"
    build(text)
    (stored("new").files / "Dockerfile").write_text("")
    assert problems() == ["the image new:latest is damaged: its files have changed"]
    assert build("FROM new") == 2
    assert (build(text), problems(), (stored("new").files / "Dockerfile").read_text()) == (0, [], text)


def test_a_copy_of_the_store_is_whole(monkeypatch):
    load(archive())
    Path("copy").mkdir()
    subprocess.run(["cp", "-a", ".capstan", "copy"], check=True)
    shutil.rmtree(".capstan")
    monkeypatch.chdir("copy")
    assert (tree(stored())["d/run"], problems()) == ("right", [])


@pytest.mark.parametrize("count", [1, 2 * trees.FEW])
@pytest.mark.parametrize("is_real", [True, False])
def test_everything_is_synced_before_it_gets_its_name(count, is_real, monkeypatch):
    synced, unsynced_when_named, changed_folders = set(), [], set()
    fsync, sync_file_system, rename = os.fsync, trees._sync_file_system, os.rename
    root = local_registry().root

    def inodes(top):
        return {path: status.st_ino for path, status in trees.walk(top) if not os.path.islink(path)}

    def syncing(fd):
        fsync(fd)
        synced.add(os.fstat(fd).st_ino)
        changed_folders.discard(os.fstat(fd).st_ino)

    def syncing_all(path):
        sync_file_system(path)
        synced.update(inodes(root).values())

    def renaming(source, target):
        unsynced_when_named.extend(path for path, inode in inodes(source).items() if inode not in synced)
        assert Path(target).parent.name != "tags" or not changed_folders, "the tag comes last"
        rename(source, target)
        changed_folders.add(Path(target).parent.stat().st_ino)

    Path("src").mkdir()
    layer = Layer()
    for number in range(count):
        layer.file(f"src/{number}", "x")
        Path(f"src/{number}").write_text("x")
    monkeypatch.setattr(os, "fsync", syncing)
    monkeypatch.setattr(os, "rename", renaming)
    monkeypatch.setattr(os, "replace", renaming)
    monkeypatch.setattr(trees, "_sync_file_system", syncing_all)
    assert (load(docker_archive("new", [layer])) if is_real else build("FROM nginx\nCOPY src /src")) == 0
    assert (unsynced_when_named, changed_folders) == ([], set())
    assert inodes(stored("new").folder)[f"{stored('new').folder}/image.json"] in synced


@pytest.mark.parametrize("words", ["image ls", "image load app.tar", "image rm app:1", "image prune"])
def test_a_newer_format_is_refused_and_left_alone(words, capsys):
    load(archive())
    root = local_registry().root
    assert (root / "VERSION").read_text() == "1\n"
    (root / "VERSION").write_text("2\n")
    before = sorted(root.rglob("*"))
    assert main(words.split()) == 1
    assert "the image store has format 2, and this Capstan reads formats up to 1" in capsys.readouterr().err
    assert sorted(root.rglob("*")) == before


@pytest.mark.proc
def test_doctor_reports_images_without_a_cluster(capsys):
    load(archive())
    DAMAGES["truncated"](stored().layers[0])
    assert main(["doctor"]) == 1
    assert "error (images): the image app:1 is damaged" in capsys.readouterr().out


def test_a_file_with_many_names_is_read_once_and_has_the_checksum_of_its_copies(tmp_path, monkeypatch):
    linked = tmp_path / "linked"
    linked.mkdir()
    (linked / "busybox").write_text("program")
    (linked / "passwd").write_text("root")
    for name in ("ls", "sh"):
        os.link(linked / "busybox", linked / name)
    of_copies = checksum(shutil.copytree(linked, tmp_path / "copied"))
    read, file_digest = [], hashlib.file_digest
    monkeypatch.setattr(hashlib, "file_digest", lambda file, name: read.append(file) or file_digest(file, name))
    assert (checksum(linked), len(read)) == (of_copies, 2)
