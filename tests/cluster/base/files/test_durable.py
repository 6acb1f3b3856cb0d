"""What is synced, and in which order, so that a loss of power keeps keys and the names of new folders."""

import asyncio
import os

import pytest

from cluster.base.files.durable import make_folder, replace_file
from cluster.pki.certificate_store import CertificateStore
from cluster.proc.disk.disk import ProcDisk


@pytest.fixture
def synced(tmp_path, monkeypatch):
    found = []
    monkeypatch.setattr(
        os, "fsync", lambda fd: found.append(os.path.relpath(os.readlink(f"/proc/self/fd/{fd}"), tmp_path))
    )
    return found


def test_a_new_encryption_key_is_synced_before_it_gets_its_name_and_the_name_after(tmp_path, synced):
    store = CertificateStore(tmp_path)
    for change in (store.ensure_keys, store.add_encryption_key):
        synced.clear()
        change()
        assert synced[-2:] == ["encryption.yaml.aside", "."]


def test_each_new_folder_is_synced_into_its_parent(tmp_path, synced):
    make_folder(tmp_path / "a" / "b")
    assert synced == [".", "a"]


def test_a_new_folder_on_a_disk_that_was_synced_before(tmp_path, synced):
    async def folders_synced(disk, name):
        synced.clear()
        await disk.replace(name, b"x")
        return [path for path in synced if (tmp_path / path).is_dir()]

    async def scenario():
        disk = ProcDisk(tmp_path / "m")
        assert await folders_synced(disk, "wal/1") == ["m/wal", "m", "."]
        assert await folders_synced(disk, "snapshot/1") == ["m/snapshot", "m"]
        assert await folders_synced(disk, "snapshot/2") == ["m/snapshot"]
        disk.close()

    asyncio.run(scenario())


def test_a_failed_write_keeps_the_old_file_and_names_it(tmp_path, monkeypatch):
    def full(fd):
        raise OSError(28, "No space left on device")

    replace_file(tmp_path / "key", b"old")
    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match="/key'"):
        replace_file(tmp_path / "key", b"new")
    assert [(path.name, path.read_bytes()) for path in tmp_path.iterdir()] == [("key", b"old")]
