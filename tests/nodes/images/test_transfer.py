"""An image reaches another store exactly, in bounded batches, and whole or not at all."""

import os
import random
import stat
import tracemalloc
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from cluster.base.errors import UsageError
from cluster.base.files.trees import walk
from nodes.images import transfer
from nodes.images.damage import damaged_images
from nodes.images.layer_store import checksum
from nodes.images.reference import Reference
from nodes.images.registry import ImageConfig, Registry
from nodes.images.streams import CHUNK
from nodes.images.tree_copy import BATCH_BYTES, Piece, TreeWriter, batches
from tests.debian_images import Layer, docker_archive
from tests.nodes.images.test_load import load, stored, tree


@pytest.fixture
def there(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return Registry(tmp_path / "there")


def load_app(name="app:1", text="new"):
    base = Layer().file("bin/run", "run", 0o555).hard_link("bin/same", "bin/run").symlink("link", "/bin/run")
    base.folder("tmp", 0o1777).file("gone", "x").file("etc/old", "x").file("empty")
    top = Layer().file(".wh.gone").file("etc/.wh..wh..opq").file("etc/new", text)
    assert load(docker_archive(name, [base, top], User="7", Cmd=["run"])) == 0


def copy(source, target, change=list):
    writer = TreeWriter(target)
    for batch in batches(source):
        writer.write(change(batch))
    writer.finish()


def send(there, name="app:1", change=list):
    """Returns how many trees had to be sent."""
    offer = transfer.offer(local_registry(), Reference.parse(name), stored(name))
    with there.staging_folder() as staged:
        lacking = transfer.lacking(there, offer)
        for each in lacking:
            copy(transfer.trees_of(stored(name))[each], staged / each, change)
        transfer.accept(there, offer, staged)
    return len(lacking)


def statuses(image):
    return [(s.st_mode, s.st_mtime_ns, s.st_nlink) for layer in image.layers for _, s in walk(layer)]


def test_a_real_image_keeps_its_whiteouts_modes_times_and_links(there):
    load_app()
    assert send(there) == 2
    image = there.find(Reference("app", "1"))
    assert (image.id, image.config, statuses(image)) == (stored().id, stored().config, statuses(stored()))
    assert tree(image) == tree(stored())
    assert {"gone", "etc/old", "etc/new"} & tree(image).keys() == {"etc/new"}
    assert list(damaged_images(there)) == []


def test_only_missing_and_damaged_layers_are_sent(there):
    load_app()
    load_app("app:2", "newer")
    assert [send(there), send(there), send(there, "app:2")] == [2, 0, 1]
    (there.find(Reference("app", "1")).layers[0] / "gone").write_text("y")
    assert (send(there), list(damaged_images(there))) == (1, [])


def test_an_image_on_a_built_in_base_keeps_its_id(there):
    Path("files").mkdir()
    Path("files/run").touch(0o755)
    image = local_registry().add(Reference("app", "1"), ImageConfig(base="python"), Path("files"))
    assert [send(there), send(there)] == [1, 0]
    assert there.find(Reference("app", "1")).id == image.id


@pytest.mark.parametrize("change", [lambda b: b[:-1], lambda b: [replace(p, data=p.data.upper()) for p in b]])
def test_nothing_is_kept_of_an_image_that_arrives_cut_or_changed(there, change):
    load_app()
    with pytest.raises(UsageError, match="the image app:1 has not arrived whole"):
        send(there, change=change)
    assert list(there.root.glob("*/*")) == []


def test_a_damaged_image_is_not_offered(there):
    load_app()
    (stored().layers[0] / "gone").unlink()
    with pytest.raises(UsageError, match="the image app:1 is damaged"):
        send(there)


def test_a_large_file_is_copied_in_bounded_memory(tmp_path):
    (tmp_path / "a").mkdir()
    with open(tmp_path / "a" / os.fsdecode(b"\xff"), "wb") as file:
        file.write(random.Random(0).randbytes(CHUNK + 1))
        file.truncate(10 * BATCH_BYTES + 1)
        os.fchmod(file.fileno(), 0o444)
    tracemalloc.start()
    try:
        copy(tmp_path / "a", tmp_path / "b")
        assert tracemalloc.get_traced_memory()[1] < 3 * BATCH_BYTES
    finally:
        tracemalloc.stop()
    assert checksum(tmp_path / "a") == checksum(tmp_path / "b")


@pytest.mark.parametrize("path", ["/../out", "/link/out", "out"])
def test_nothing_is_written_outside_of_the_copy(tmp_path, path):
    writer = TreeWriter(tmp_path / "copy")
    writer.write([Piece("", stat.S_IFDIR, 0), Piece("/link", stat.S_IFLNK, 0, link="..")])
    with pytest.raises(OSError, match="in no folder of the copy"):
        writer.write([Piece(path, stat.S_IFREG, 0)])
    assert os.listdir(tmp_path) == ["copy"]
