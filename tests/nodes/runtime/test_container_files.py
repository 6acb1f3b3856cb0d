"""A container's folder, paths that lead out of it, and the tail of its log."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.bus.wire import pack
from nodes.runtime.container_files import ContainerFiles
from nodes.runtime.interface import ContainerKey, ContainerSpec, Mount, RuntimeFailure, Volume
from nodes.runtime.kept import Kept
from nodes.runtime.logfile import tail_start
from nodes.runtime.volume_folders import path_inside

KEY = ContainerKey("u-1", "main", 0)


def spec(*volumes: Volume, mounts: tuple[Mount, ...] = (), work: str = "") -> ContainerSpec:
    return ContainerSpec(KEY, "default", "web", "nginx", working_dir=work, volumes=volumes, mounts=mounts)


def test_volumes_are_links_below_home(tmp_path: Path) -> None:
    folders = ContainerFiles(str(tmp_path))
    volumes = (Volume("conf", {"a/b": b"1"}), Volume("data", claim="default_data"), Volume("tmp"))
    mounts = (Mount("conf", "/etc/app"), Mount("data", "/data"), Mount("tmp", "/t", sub_path="x"))
    work = folders.prepare(spec(*volumes, mounts=mounts, work="/srv")).work
    home = folders.home(KEY)
    assert work == home / "srv"
    assert (home / "etc/app/a/b").read_bytes() == b"1"
    (home / "data/kept").write_text("1")
    (home / "t/made").write_text("1")
    folders.keep(KEY, Kept("nginx", env={"A": "1"}, stop=3))
    assert folders.kept(KEY) == Kept("nginx", env={"A": "1"}, stop=3)
    folders.prepare(spec(*volumes, mounts=mounts))  # a second start finds it all there
    assert folders.pods() == ["u-1"]
    folders.remove_pod("u-1")
    assert folders.pods() == []
    assert (tmp_path / ".claims/default_data/kept").exists()


@pytest.mark.parametrize("path", ["../x", "/a/../../x", ".."])
def test_paths_that_lead_out_of_the_folder_are_refused(tmp_path: Path, path: str) -> None:
    with pytest.raises(RuntimeFailure, match="leads out"):
        path_inside(tmp_path, path)
    with pytest.raises(RuntimeFailure, match="leads out"):
        ContainerFiles(str(tmp_path)).prepare(spec(Volume("v"), mounts=(Mount("v", path),)))


@pytest.mark.parametrize("path", ["a\0b", "/x/\0"])
def test_a_path_with_a_zero_byte_is_refused(tmp_path: Path, path: str) -> None:
    for wanted in (
        spec(Volume("v"), mounts=(Mount("v", path),)),
        spec(Volume("v"), mounts=(Mount("v", "/x", path),)),
        spec(work=path),
        spec(Volume("v", {path: b""}), mounts=(Mount("v", "/x"),)),
    ):
        with pytest.raises(RuntimeFailure, match="zero byte"):
            ContainerFiles(str(tmp_path)).prepare(wanted)


@given(st.lists(st.text(alphabet="abc", max_size=5), max_size=20), st.booleans(), st.integers(0, 25))
def test_the_tail_equals_the_last_lines(
    tmp_path_factory: pytest.TempPathFactory, lines: list[str], end: bool, n: int
) -> None:
    path = tmp_path_factory.getbasetemp() / "log"
    text = "\n".join(lines) + ("\n" if end and lines else "")
    path.write_text(text)
    kept = text.splitlines(keepends=True)
    assert text[tail_start(path, n) :] == "".join(kept[len(kept) - min(n, len(kept)) :])


def test_what_an_earlier_release_has_kept_is_read(tmp_path):
    files = ContainerFiles(str(tmp_path))
    files.prepare(spec())
    written = {"image": "nginx", "id": "sha256:1", "ip": "127.9.0.7", "env": {"A": "1"}, "work": "/srv", "typed": True}
    written |= {"tty": True, "once": True, "room": 5, "stop": 3, "message_from_log": True}
    (files.of(KEY) / "spec").write_bytes(pack(written))
    assert files.kept(KEY).to_data() == written
    (files.of(KEY) / "spec").write_bytes(pack({"image": "nginx", "unknown": 1}))
    assert files.kept(KEY) == Kept("nginx")
    (files.of(KEY) / "spec").write_bytes(pack(written)[:20])
    assert files.kept(KEY) == Kept()
