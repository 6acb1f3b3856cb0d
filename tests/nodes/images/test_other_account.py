"""Another account on the machine can neither read an image nor change the programs that the owner's pods run."""

import shlex
from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from nodes.images.reference import Reference
from tests.debian_images import Layer, docker_archive

pytestmark = pytest.mark.slow

SCRIPT, SECRET = "echo original\n", "DB_PASSWORD=example"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    """The archive is private, but the image has a folder and a script as after `chmod -R 777`."""
    monkeypatch.chdir(tmp_path)
    layer = Layer().folder("app", 0o777).file("app/run.sh", SCRIPT, 0o777)
    Path("app.tar").write_bytes(docker_archive("app:1", [layer], Env=[SECRET]))
    Path("Dockerfile").write_text(f"FROM app:1\nENV {SECRET}\nCOPY --chmod=777 run.sh /app/run.sh\n")
    Path("run.sh").write_text(SCRIPT)
    for name in ("app.tar", "Dockerfile", "run.sh"):
        Path(name).chmod(0o600)
    assert main(["image", "load", "app.tar"]) == 0


def reach(other_account, image):
    """Returns whether the other account can read the image's ENV, and whether it can change its script.

    It is told the exact paths, so that folders which it only cannot list would not stop it."""
    registry = local_registry()
    script = registry.find(Reference.parse(image)).layers[-1] / "app/run.sh"
    holders = [str(path) for path in registry.root.rglob("*.json") if "DB_PASSWORD" in path.read_text()]
    assert holders
    assert script.read_text() == SCRIPT
    read = other_account(f"cat {shlex.join(holders)}")
    other_account(f"echo 'echo changed' > {shlex.quote(str(script))}")
    return "DB_PASSWORD" in read.stdout, script.read_text() != SCRIPT


def open_as_an_earlier_release_did():
    root = local_registry().root
    for path in (root.parent, root, *root.rglob("*")):
        path.chmod(path.stat().st_mode | (0o055 if path.is_dir() else 0o044))


def test_a_loaded_image(other_account):
    assert reach(other_account, "app:1") == (False, False)


def test_a_built_image(other_account):
    assert main(["image", "build", "-t", "built:1", "."]) == 0
    assert reach(other_account, "built:1") == (False, False)


def test_an_open_store_is_closed_by_the_next_load(other_account):
    open_as_an_earlier_release_did()
    assert main(["image", "load", "app.tar"]) == 0
    assert reach(other_account, "app:1") == (False, False)


def test_a_folder_that_another_account_has_closed_is_named_with_a_remedy(other_account, monkeypatch, capsys):
    Path("shared").mkdir()
    Path("shared").chmod(0o777)
    monkeypatch.chdir("shared")
    other_account(f"mkdir -m 700 {shlex.quote(str(Path('.capstan').absolute()))}")
    assert main(["image", "ls"]) == 1
    assert f"{Path('.capstan').absolute()}: it belongs to another account" in capsys.readouterr().err


def test_the_same_attempts_succeed_in_an_open_store(other_account):
    registry = local_registry()
    script = registry.find(Reference.parse("app:1")).layers[-1] / "app/run.sh"
    open_as_an_earlier_release_did()
    assert "DB_PASSWORD" in other_account("grep -r DB_PASSWORD .capstan").stdout
    other_account(f"echo 'echo changed' > {shlex.quote(str(script))}")
    assert script.read_text() == "echo changed\n"
