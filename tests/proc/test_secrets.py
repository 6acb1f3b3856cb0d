"""Secrets of real clusters: no file that the store writes has them, nor a backup; and the life of keys."""

import base64
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.proc.harness import SMALL, Shell
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

WORD = "correct-horse-battery-staple"
ENCODED = base64.b64encode(WORD.encode()).decode()


class Keeper(Shell):
    """Secrets, made and read."""

    def make(self, name: str) -> None:
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": {"word": ENCODED}}
        self.run("apply", "-f", self.file("secret.json", json.dumps(secret)))

    def word(self, name: str) -> str:
        return str(json.loads(self.run("get", "secret", name, "-o", "json"))["data"]["word"])

    @property
    def keys(self) -> Path:
        return self.home / "pki" / "encryption.yaml"


@pytest.fixture
def shell(tmp_path: Path) -> Iterator[Keeper]:
    shell = Keeper(tmp_path, "ops")
    with shell.up():
        yield shell


def holding(folder: Path, *words: str) -> list[str]:
    """Files under a folder in which one of the words stands."""
    found = [word.encode() for word in words]
    files = [path for path in folder.rglob("*") if path.is_file() and not path.is_symlink()]
    assert files
    return [str(path) for path in files if any(word in path.read_bytes() for word in found)]


def test_secrets_are_encrypted_on_disk_and_in_backups(shell: Keeper) -> None:
    shell.make("x")
    shell.run("create", "cm", "seen", "--from-literal=a=something-plain")
    assert shell.data("store", "backup", "saved")["keys_file"] == "saved.keys"
    assert shell.word("x") == ENCODED
    saved = (shell.folder / "saved").read_bytes()
    assert b"something-plain" in saved, "what is not encrypted is found so"
    assert WORD.encode() not in saved
    assert ENCODED.encode() not in saved
    assert holding(shell.home / "data", "something-plain"), "the log of the store has been written"
    (shell.folder / "secret.json").unlink()
    assert holding(shell.home, WORD, ENCODED) == []
    (shell.folder / "saved.keys").rename(shell.folder / "kept.yaml")
    shell.run("down", "--wipe")
    said = shell.run("store", "restore", "saved", "--subnet", str(SUBNET), "--masters", "1")
    assert "warning: 1 value cannot be read without key-" in said
    shell.run("down", "--wipe")
    said = shell.run("store", "restore", "saved", "--subnet", str(SUBNET), "--masters", "1", "--keys", "kept.yaml")
    assert "warning" not in said
    assert holding(shell.home / "data", "something-plain"), "a snapshot has been written"
    shell.run("up", *SMALL, "--subnet", SUBNET)
    assert shell.word("x") == ENCODED
    assert holding(shell.home, WORD, ENCODED) == []


@pytest.mark.parametrize("is_up_again", [False, True])
def test_a_default_backup_gives_its_secrets_back_after_a_wipe(shell: Keeper, is_up_again: bool) -> None:
    shell.make("x")
    shell.run("store", "backup", "saved")
    assert (shell.folder / "saved.keys").stat().st_mode & 0o777 == 0o600
    shell.run("down", "--wipe")
    if is_up_again:  # with a key of its own, which its apiserver has read
        shell.run("up", *SMALL, "--subnet", SUBNET)
    assert shell.data("store", "restore", "saved")["missing_keys"] == []
    if not is_up_again:
        shell.run("up")
    shell.shows(ENCODED, "get", "secret", "x", "-o", "json")


def test_key_rotation(shell: Keeper) -> None:
    shell.make("x")
    (before,) = json.loads(shell.run("secrets", "keys", "-o", "json"))
    assert (before["first"], before["values"], before["state"]) == (True, 1, "ok")
    old = shell.keys.read_bytes()
    assert "encrypts new values" in shell.run("secrets", "forget", before["key"], status=1)
    rotated = json.loads(shell.run("secrets", "rotate", "-o", "json"))
    assert (rotated["told"], rotated["silent"], rotated["resealed"]) == (["apiserver-0"], [], 1)
    rows = {row["key"]: (row["first"], row["values"]) for row in json.loads(shell.run("secrets", "keys", "-o", "json"))}
    assert rows == {rotated["key"]: (True, 1), before["key"]: (False, 0)}
    assert "is removed" in shell.run("secrets", "forget", before["key"])
    assert "no key" in shell.run("secrets", "forget", before["key"], status=2)
    shell.run("restart", "apiserver-0")
    assert shell.word("x") == ENCODED
    kept = shell.keys.read_bytes()
    shell.keys.write_bytes(old)  # a file from before the rotation
    shell.run("restart", "apiserver-0")
    said = shell.run("get", "secret", "x", status=1)
    assert f"is encrypted with the key '{rotated['key']}', which is not in {shell.keys}" in said
    shell.run("create", "cm", "goes-on", "--from-literal=a=1")
    assert "missing" in shell.run("secrets", "keys", status=1)
    shell.keys.write_bytes(kept)
    shell.run("restart", "apiserver-0")
    assert shell.word("x") == ENCODED
