"""`down --wipe` leaves nothing, or says what it left; and it touches nothing outside the cluster's folder."""

import errno
import os
import tempfile

import pytest

from cluster.base.errors import UsageError
from cluster.proc.launch import down
from cluster.proc.layout import Layout


def prepared(root) -> Layout:
    (root / "containers").mkdir(parents=True)
    layout = Layout.of(root)
    layout.prepare()
    return layout


def test_what_containers_wrote_is_removed_and_what_they_linked_stays(tmp_path) -> None:
    mine, home = tmp_path / "mine", prepared(tmp_path / "dev").root / "containers"
    mine.mkdir()
    (mine / "notes").write_text("mine")
    mine.chmod(0o500)
    for mode in (0, 0o400, 0o500, 0o300):
        (home / str(mode) / "inner").mkdir(parents=True)
        (home / str(mode) / "link").symlink_to(mine)
        (home / str(mode)).chmod(mode)
    fd = os.open(home, os.O_RDONLY)
    for _ in range(1100):  # beyond Python's stack, PATH_MAX and the usual limit of descriptors
        os.mkdir("deep", dir_fd=fd)
        fd, above = os.open("deep", os.O_RDONLY, dir_fd=fd), fd
        os.close(above)
    os.close(fd)
    down(tmp_path / "dev", wipe=True)
    assert os.listdir(tmp_path) == ["mine"]
    assert (mine.stat().st_mode & 0o777, os.listdir(mine)) == (0o500, ["notes"])


def test_what_is_left_is_named_and_a_second_wipe_works(tmp_path, monkeypatch) -> None:
    layout, unlink = prepared(tmp_path / "dev"), os.unlink
    for name in ("stuck", "other"):
        (layout.root / "containers" / name).touch()

    def refusing(name, **where) -> None:
        if name == "stuck":
            raise OSError(errno.EPERM, "Operation not permitted")
        unlink(name, **where)

    monkeypatch.setattr(os, "unlink", refusing)
    with pytest.raises(UsageError) as caught:
        down(layout.root, wipe=True)
    monkeypatch.undo()
    assert caught.value.status == 1
    assert caught.value.args[0].endswith(f"Left: {layout.root}/containers/stuck (Operation not permitted)")
    assert sorted(path.name for path in layout.root.rglob("*")) == ["VERSION", "containers", "stuck"]
    with pytest.raises(UsageError, match="only a part"):
        layout.check_version()
    down(layout.root, wipe=True)
    assert not layout.root.exists()


def test_the_folder_of_the_sockets_goes_too_whatever_tmpdir_is_now(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    layout = prepared(tmp_path / ("long" * 25))
    (layout.sockets / "stray").touch()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "elsewhere"))
    down(layout.root, wipe=True)
    assert os.listdir(tmp_path) == []


def test_a_folder_that_is_a_link_is_not_followed(tmp_path) -> None:
    layout = prepared(tmp_path / "real")
    (tmp_path / "dev").symlink_to(layout.root)
    with pytest.raises(UsageError, match="is a link to"):
        down(tmp_path / "dev", wipe=True)
    layout.check_version()
    assert (layout.root / "containers").exists()
