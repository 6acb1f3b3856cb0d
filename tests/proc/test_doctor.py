"""A cluster's folder is damaged: `doctor` and `up` say so, and the commands that they name mend it."""

import contextlib
import io
import json
import os
import resource
import shutil
import socket
import stat
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest

from capstan.cli.main import main
from cluster.base.files.state_folder import guard
from cluster.pki.certificate_store import CertificateStore
from cluster.proc.launch import down
from tests.proc.harness import LAUNCH, Shell, shows
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc


def attempt(line):
    done = Shell(Path.cwd()).attempt(*line.split())
    return done.status, done.text


def in_this_process(line):
    printed = io.StringIO()
    with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(printed):
        status = main(line.split())
    return status, printed.getvalue()


def run(line, status=0, call=attempt):
    found, text = call(line)
    assert found == status, f"{line}: {text}"
    return text


def until(line, wanted):
    shows(wanted, lambda: attempt(line)[1])


def findings(status, options=""):
    """But for those about the machine that runs the tests."""
    found = json.loads(run(f"doctor -o json {options}", status))["findings"]
    return [" | ".join(one.values()) for one in found if one["area"] not in ("machine", "disk", "runtime")]


@pytest.fixture(scope="module")
def healthy(tmp_path_factory):
    """A cluster that is down, which has run in a path beyond ASCII under the locale C."""
    folder = tmp_path_factory.mktemp("doctor") / "grüß"
    folder.mkdir()
    ascii_only = {**os.environ, "LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    with contextlib.chdir(folder):
        try:
            subprocess.run(
                [sys.executable, LAUNCH, "up", "--workers=0", "--profile=kubernetes", f"--subnet={SUBNET}"],
                env=ascii_only,
                check=True,
            )
            until("get namespace default", "Active")
            until("create namespace team", "exists")
            for namespace in ("default", "team"):
                until(f"create secret generic s -n {namespace} --from-literal=a=b", "exists")
            until("store hash -o json", '"same": true')
        finally:
            attempt("down")
    home = folder / ".capstan" / "dev"
    for path in home.glob("data/*/wal/*"):  # without the space that is reserved, copies are quick
        path.write_bytes(path.read_bytes().rstrip(b"\0"))
    return home


@pytest.fixture
def home(healthy, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    guard(tmp_path / ".capstan")
    home = shutil.copytree(healthy, tmp_path / ".capstan" / "dev")
    yield home
    down(home, wipe=True)


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def flip_bit(home, member):
    path = home / "data" / member / "wal" / "0000000000000001"
    data = bytearray(path.read_bytes())
    data[2000] ^= 1
    path.write_bytes(data)


def test_a_torn_tail_is_no_problem_and_looking_changes_nothing(home):
    with open(home / "data/store-0/wal/0000000000000001", "ab") as file:
        file.write(b"B\x01")
    before = contents(home)
    assert findings(0) == []
    assert "a majority of the disks is intact" in run("store recover --accept-data-loss", 1)
    assert contents(home) == before


@pytest.mark.parametrize("damage", [Path.unlink, lambda path: path.write_bytes(b"\xff?")], ids=["lost", "damaged"])
@pytest.mark.parametrize(
    ("name", "status", "remedy"),
    [
        ("cluster.json", 1, "doctor --fix"),
        ("pki/ca.key", 1, "certs renew"),
        ("pki/ca.crt", 1, "certs renew"),
        ("pki/apiserver-1.crt", 0, "certs renew"),
        ("pki/admin.key", 0, "certs renew"),
        ("kubeconfig", 0, "doctor --fix"),
    ],
)
def test_the_command_that_is_named_mends_a_file(home, damage, name, status, remedy):
    spec = (home / "cluster.json").read_text()
    damage(home / name)
    before = contents(home)
    (found,) = findings(status)
    assert f" {remedy}`" in found
    if status:
        assert f" {remedy}`" in run("up", 1)
    assert contents(home) == before
    run(remedy)
    assert findings(0) == []
    assert (home / "cluster.json").read_text() == spec


@pytest.mark.parametrize("name", ["pki/sa.key", "pki/encryption.yaml", "pki/bus/store-0.key", "VERSION"])
def test_a_damaged_file_is_named_before_anything_starts(home, name):
    (home / name).write_bytes(b"\xff?")
    (found,) = findings(1)
    assert name in found
    assert name in run("up", 1)


def test_without_the_copy_of_the_spec_the_options_are_read_from_other_files(home):
    for path in home.glob("cluster.json*"):
        path.unlink()
    assert f"up --masters 3 --workers 0 --subnet {SUBNET}`" in run("up", 1)


def test_wipe_takes_a_damaged_cluster_and_nothing_but_a_cluster(home):
    (home / "cluster.json").write_text("{")
    (home.parent / "runs" / "mine").mkdir(parents=True)
    run("down --wipe --cluster runs", 1)
    run("down --wipe")
    assert sorted(os.listdir(home.parent)) == [".gitignore", "runs"]


def test_expiry_permissions_and_leftovers(home):
    CertificateStore(home / "pki").renew(["admin"], datetime(2020, 1, 1, tzinfo=UTC), 1)
    (home / "pki/ca.key").chmod(0o644)
    (home / "run/rules.page").touch()
    assert [found.split(" | ")[1] for found in findings(0)] == ["folder", "certificates", "leftovers"]
    (left,) = findings(0, "--fix")
    assert "expired on 2020-01-02: admin" in left


def test_ports_space_and_limits_of_the_machine(home, monkeypatch):
    with socket.create_server((f"127.{SUBNET}.0.250", 6443)):
        assert f"(pid {os.getpid()})" in run("up", 1)
    monkeypatch.setattr(resource, "getrlimit", lambda which: (100, 100))
    assert "15 processes need about 124 open files, and may have 100" in run("doctor", 0, in_this_process)
    full = shutil.disk_usage(home)._replace(free=0)
    monkeypatch.setattr(shutil, "disk_usage", lambda path: full)
    assert "is full: 0 MB are free" in run("up", 1, in_this_process)
    run("doctor --fix", 1, in_this_process)
    assert os.listdir(home / "journal") == []


def test_a_process_that_ends_at_its_start_fails_the_command(home):
    flip_bit(home, "store-1")
    for line in ("up", "restart store-1"):
        assert "store-1 did not start: wal/0000000000000001: a record" in run(line, 1)
    assert "store-1 has ended by itself: wal/" in run("status")
    assert "store member remove store-1`, then" in findings(1)[0]
    until("store member remove store-1", "is no member")
    run("kill apiserver-0")
    with socket.create_server((f"127.{SUBNET}.0.1", 6443)):  # it still serves HTTPS after the change of members
        said = run("restart apiserver-0 scheduler-0", 1)
    assert said.startswith("scheduler-0 restarted\nerror: apiserver-0 did not start")
    assert "6443" in said
    assert "Traceback" not in (home / "log/apiserver-0.log").read_text()


def test_the_store_is_founded_anew_from_its_last_disk(home):
    shutil.rmtree(home / "data/store-0")
    flip_bit(home, "store-1")
    assert "store recover` founds the store anew from store-2" in run("up", 1)
    assert "store-2 has the newest data" in run("store backup b --from-disk --member store-1", 1)
    assert "it holds 2 values encrypted" in run("store backup b --from-disk")
    assert stat.S_IMODE(os.stat("b").st_mode) == 0o600
    before = contents(home / "data")
    assert "had not reached store-2 are lost" in run("store recover", 1)
    assert contents(home / "data") == before
    kept = json.loads(run("store recover --accept-data-loss -o json"))["kept"]
    assert sorted(os.listdir(kept)) == ["backup", "store-1", "store-2"]
    assert findings(0) == []
    run("up")
    until("get secret s -o yaml", "a: Yg==")


def test_without_its_key_a_secret_is_unreadable_and_all_else_goes_on(home):
    (key,) = CertificateStore(home / "pki").encryption_config().keys
    (home / "pki/encryption.yaml").rename("copy.yaml")
    assert "secrets/default/s, secrets/team/s cannot be read" in findings(1)[0]
    run("up")
    until("status", f"Secret default/s, Secret team/s cannot be read: the value is encrypted with the key '{key}'")
    until("create deployment web --image nginx", "exists")
    until("get pods", "web-")
    until("delete namespace team --no-wait", "NotFound")
    run("secrets import copy.yaml")
    assert "is not a missing key" in run(f"secrets discard {key}", 2)
    run("restart kind:apiserver")
    until("get secret s -o yaml", "a: Yg==")
