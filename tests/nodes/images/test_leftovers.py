"""What a killed load leaves is reported and removed, and the files of a running one are left alone."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from capstan.doctor.shared_folders import check_images
from nodes.images.staging import staging
from tests.nodes.images.test_damage import archive, problems
from tests.nodes.images.test_load import load
from tests.proc.harness import LAUNCH, until


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def staged():
    return list(local_registry().root.glob("staging/*/*"))


@pytest.mark.proc
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGHUP])
def test_a_killed_load_is_reported_by_doctor_and_by_prune(number, capsys):
    def restore_hangup():
        signal.signal(signal.SIGHUP, signal.SIG_DFL)  # the tests may run under nohup

    words = [sys.executable, LAUNCH, "image", "load", "-"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, preexec_fn=restore_hangup) as process:
        process.stdin.write(archive() + bytes(4_000_000))
        process.stdin.flush()
        until(lambda: staged() and staged()[0].stat().st_size > 2_000_000)
        assert problems() == []
        process.send_signal(number)
        process.wait()
    (problem,) = problems()
    assert problem.startswith("an unfinished load, pull or build has left")
    assert main(["image", "prune"]) == main(["image", "prune"]) == 0
    first, second = capsys.readouterr().out.splitlines()
    assert (first.partition(" (")[0], first[-3:]) == ("removed 1 unfinished change", "MB)")
    assert (second, staged(), problems()) == ("nothing to remove", [], [])


def test_the_next_change_removes_leftovers_even_if_it_fails_and_spares_a_running_load():
    root = local_registry().root
    with staging(local_registry()) as running:
        (running.folder / "mine").touch()
        for left in ("staging/killed/shut", "work/shut"):
            (root / left).mkdir(parents=True)
            (root / left / "file").touch()
            (root / left).chmod(0)
        assert len(problems()) == 1
        assert load(b"no archive") == 1
        assert (staged(), problems()) == ([running.folder / "mine"], [])


def test_doctor_removes_leftovers_and_keeps_an_image_without_a_tag():
    load(archive())
    root = local_registry().root
    os.unlink(root / "tags/app:1")
    stored = sorted([*root.glob("ids/*"), *root.glob("layers/*")])
    for left in ("downloads", "staging/killed", "work"):
        (root / left).mkdir(parents=True)
        (root / left / "file").touch()
    (finding,) = check_images(root.parent / "default")
    finding.fix()
    assert problems() == []
    assert len(stored) == 3
    assert sorted([*root.glob("ids/*"), *root.glob("layers/*")]) == stored


def test_prune_counts_images_layers_and_downloads(capsys):
    load(archive())
    root = local_registry().root
    os.unlink(root / "tags/app:1")
    (root / "downloads").mkdir()
    Path(root, "downloads/abc").write_bytes(bytes(10**6))
    assert problems() == [f"an unfinished load, pull or build has left 1 MB in {root}"]
    assert main(["image", "prune"]) == 0
    assert capsys.readouterr().out.splitlines()[-1] == "removed 1 image, 2 layers, 1 unfinished change (1.0MB)"
    assert list(root.glob("*/*")) == []
