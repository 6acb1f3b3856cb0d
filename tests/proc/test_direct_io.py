"""Appends to a log past the page cache: the same bytes, durable in one write; and the fallback where that is
impossible."""

import asyncio
import errno
import os
from pathlib import Path
from random import Random

import pytest

from cluster.proc.disk import disk as disk_module
from cluster.proc.disk.direct_io import BLOCK, MOST, SECTOR, DirectFile
from cluster.proc.disk.disk import ProcDisk

ROOM = 1 << 20


@pytest.fixture(autouse=True)
def what_is_brief(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(disk_module, "BRIEF", 1000.0)


async def reserved(disk: ProcDisk) -> DirectFile:
    disk.append("log", b"head")
    disk.reserve("log", ROOM)
    await disk.sync("log")
    direct = disk._files["log"].direct
    if direct is None:
        pytest.skip("this file system knows no O_DIRECT")
    return direct


def appended(disk: ProcDisk, rng: Random, count: int) -> bytes:
    """What was appended and synced, in pieces of all sizes."""
    whole = b"head"
    for _ in range(count):
        data = rng.randbytes(rng.choice((1, 7, 300, BLOCK - 1, BLOCK, BLOCK + 1, 9000)))
        disk.append("log", data)
        assert disk.try_sync("log")
        whole += data
    return whole


def test_the_same_bytes_as_through_the_page_cache(tmp_path: Path, seed: int) -> None:
    async def body() -> None:
        disk = ProcDisk(tmp_path / "p")
        await reserved(disk)
        whole = appended(disk, Random(seed), 60)
        assert disk.read("log") == whole
        path = tmp_path / "p" / "log"
        assert path.read_bytes() == whole + bytes(ROOM - len(whole)), "behind it stand the zeros that were reserved"
        disk.close()

    asyncio.run(body())


def test_direct_writes_need_no_sync(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def body() -> None:
        disk = ProcDisk(tmp_path / "p")
        await reserved(disk)
        calls: list[int] = []
        monkeypatch.setattr(disk_module, "_fdatasync", calls.append)
        appended(disk, Random(1), 20)
        assert calls == []
        disk.append("log", bytes(MOST + 1))
        assert disk.try_sync("log")
        assert len(calls) == 1, "too much for one direct write"
        whole = disk.read("log")
        disk.append("log", b"after it, in a block that the page cache has written")
        assert disk.try_sync("log")
        assert len(calls) == 1
        assert (tmp_path / "p" / "log").read_bytes()[: len(whole) + 5] == whole + b"after"
        disk.close()

    asyncio.run(body())


def test_writes_beyond_the_reserved_room_go_through_the_page_cache(tmp_path: Path) -> None:
    async def body() -> None:
        disk = ProcDisk(tmp_path / "p")
        direct = await reserved(disk)
        direct.room = 3 * BLOCK
        whole = b"head"
        for _ in range(8):
            disk.append("log", bytes(BLOCK // 2))
            assert disk.try_sync("log")
            whole += bytes(BLOCK // 2)
        assert disk.read("log") == whole
        disk.close()

    asyncio.run(body())


def test_an_unsupported_alignment_does_not_fail_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def body() -> None:
        disk = ProcDisk(tmp_path / "p")
        direct = await reserved(disk)

        def refuse(*_: object) -> int:
            raise OSError(errno.EINVAL, "alignment")

        monkeypatch.setattr(os, "pwritev", refuse)
        disk.append("log", b"body")
        assert disk.try_sync("log")
        assert disk.read("log") == b"headbody"
        assert disk._files["log"].direct is not direct
        disk.close()

    asyncio.run(body())


@pytest.mark.parametrize("unit", [SECTOR, BLOCK])
def test_a_rare_write_is_as_small_as_the_device_allows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, unit: int
) -> None:
    sizes = []

    def write(fd: int, buffers: tuple[memoryview], offset: int) -> int:
        if len(buffers[0]) % unit or offset % unit:
            raise OSError(errno.EINVAL, "alignment")
        sizes.append(len(buffers[0]))
        return os.pwrite(fd, buffers[0], offset)

    monkeypatch.setattr(os, "pwritev", write)
    log = tmp_path / "log"
    log.write_bytes((b"h" * 600).ljust(BLOCK, b"\0"))
    direct = DirectFile(os.open(log, os.O_RDWR))
    direct.write(600, b"body", direct.fd)
    direct.close()
    assert sizes == [unit]
    assert log.read_bytes() == (b"h" * 600 + b"body").ljust(BLOCK, b"\0")


def test_an_error_fails_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def body() -> None:
        disk = ProcDisk(tmp_path / "p")
        await reserved(disk)

        def fail(*_: object) -> int:
            raise OSError(errno.EIO, "broken")

        monkeypatch.setattr(os, "pwritev", fail)
        disk.append("log", b"body")
        with pytest.raises(OSError, match="broken"):
            disk.try_sync("log")
        with pytest.raises(OSError, match="earlier"):
            disk.append("log", b"more")

    asyncio.run(body())
