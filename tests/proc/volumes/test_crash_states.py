"""A record of a pod's volume gives states from which its own container has to recover, and a bundle for each cause."""

import json
import shutil
import tarfile
from pathlib import Path

import pytest

from capstan.execution.recording import run_directory
from capstan.history.crash_states import AFTER_READS, sweeps_in
from cluster.proc.volumes.servers import unavailable
from tests.proc.harness import Shell

pytestmark = pytest.mark.proc
PROGRAM = Path(__file__).with_name("small_stores.py")
BUGS = {
    "no-sync": ("set: ", "the write of", True),
    "late-sync": ("set: ", "the write of", True),
    "range-sync": ("header counts a record", "the write of", True),
    "header-first": ("header counts a record", "the write of", True),
    "commit-mark": ("a committed record is corrupt", "of /data/log", False),
    "checkpoint": ("set: ", "of /data/table", True),
    "in-place": ("the checksum of the block is wrong", "loses the bytes", True),
    "truncates": ("set: ", "the resize of /data/db to 0 bytes and no call is lost", True),
    "two-renames": ("set: ", "no call is lost", True),
    "no-folder-sync": ("set: ", "the rename of /data/new to /data/db", True),
    "segments": ("set: ", "the creation of /data/segment-", False),
    "rewrites": ("set: ", "again in the recovery", True),
    "leftover": ("another write is under way", "/data/new", True),
    "keeps-tail": ("after a restart", "of /data/log", True),
}
"""For each store, words of its harm and of its cause, and whether ext4 can leave that state."""


@pytest.fixture(autouse=True)
def _tracking():
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")


def scenario(*words, in_pod=False, command=None, **entry):
    """The store is a server behind a Service, or with `in_pod` a client in a container that only sleeps."""
    program = ["python3", "-S", "/app/store.py", *words]
    mounts = [{"name": "data", "mountPath": "/data"}, {"name": "program", "mountPath": "/app"}]
    container = {"name": "db", "image": "python:3.12-slim", "volumeMounts": mounts, "command": ["sleep", "infinity"]}
    client = {"pod": "pod:db", "command": program}
    if not in_pod:
        container |= {"command": command or program, "env": [{"name": "PORT", "value": "7000"}]}
        container["readinessProbe"] = {"tcpSocket": {"port": 7000}, "periodSeconds": 1}
        client = {"command": ["python3", "-S", str(PROGRAM)], "env": {"HOST": "db"}}
    volumes = [{"name": "data", "emptyDir": {}}, {"name": "program", "configMap": {"name": "program"}}]
    objects = [
        {"kind": "ConfigMap", "metadata": {"name": "program"}, "data": {"store.py": PROGRAM.read_text()}},
        {"kind": "Service", "metadata": {"name": "db"}, "spec": {"selector": {"a": "db"}, "ports": [{"port": 7000}]}},
        {"kind": "Pod", "metadata": {"name": "db", "labels": {"a": "db"}}},
    ]
    objects[-1]["spec"] = {"containers": [container], "volumes": volumes}
    return {
        "capstan": 1,
        "worlds": ["proc"],
        "cluster": {
            "profile": "fast",
            "masters": 1,
            "workers": 1,
            "objects": [{"apiVersion": "v1", **each} for each in objects],
        },
        "steadyState": ["pod db is Ready"],
        "workload": {"type": "set", "clients": 1, "keys": 1, "rate": 40, "timeout": "10s", "client": client},
        "timeline": [
            {"await": "operations ok >= 20"},
            {"crashPoint": "pods:a=db", "record": "1s", "within": "10s", "states": 150, **entry},
        ],
        "duration": "0s",
        "settle": "0s",
        "checks": ["set"],
    }


def play(folder, document, status):
    """Returns the verdict as data, and the sweep."""
    (folder / "store.yaml").write_text(json.dumps(document))
    done = Shell(folder).attempt("run", "store.yaml", "--no-report", "--out", "run", "-o", "json")
    assert done.status == status, done.text
    [sweep] = sweeps_in(run_directory.load(folder / "run")[0].finals)
    return json.loads(done.out), sweep


def test_a_finding_has_a_bundle_whose_state_is_replayed_on_the_mended_program(tmp_path):
    verdict, sweep = play(tmp_path, scenario("header-first", order="ext4", states=16), 1)
    assert verdict["reason"].startswith("crash-states: after a power cut, pod default/db no longer starts")
    assert sweep.findings[0].ext4
    bundle = shutil.move(tmp_path / "run" / sweep.findings[0].bundle, tmp_path / "sent")
    [cut] = json.loads((bundle / "finding.json").read_text())["cuts"]
    [harmed] = [each for each in cut["calls"] if each["fate"] != "kept"]
    assert (harmed["call"], harmed["path"], cut["calls"][-1]["offset"]) == ("write", "/data/db", 0)
    with tarfile.open(bundle / "before.tar.gz") as before, tarfile.open(bundle / "after.tar.gz") as after:
        whole, damaged = (each.extractfile("data/db").read() for each in (before, after))
    assert len(whole) == harmed["offset"] + harmed["length"]
    assert (whole != damaged, harmed["size_left"]) == (True, len(damaged))
    assert whole[: harmed["offset"]] == damaged[: harmed["offset"]]
    for name in ("output.log", "README.txt", "index.html"):
        assert "the header counts a record that is not there" in (bundle / name).read_text()
    for name in ("README.txt", "index.html"):
        text = (bundle / name).read_text()
        assert "After a power cut, the program no longer starts." in text
        assert "the image python:3.12-slim, and runs `python3 -S /app/store.py header-first`" in text

    shell, replay = Shell(tmp_path), bundle / "replay.yaml"
    assert "pods:a=db" in replay.read_text()
    assert "no longer starts" in shell.run("run", "sent/replay.yaml", "--no-report", status=1)
    mended = replay.read_text().replace('sys.exit("error: the header counts', 'self.end = PAGE + length; print("', 1)
    replay.write_text(mended)
    assert "recovered from the bundle's state" in shell.run("run", "sent/replay.yaml", "--no-report", "--details")


def test_a_bundle_of_an_earlier_release_is_replayed(tmp_path):
    """That release wrote these files for `header-first`. Only two paths were replaced."""
    bundle = shutil.copytree(Path(__file__).parents[2] / "releases/bundle-4ea8d34f", tmp_path / "sent")
    replay = bundle / "replay.yaml"
    text = replay.read_text().replace("FOLDER_OF_THE_RUN", str(tmp_path))
    replay.write_text(text.replace("PATH_OF_THE_CLIENT", str(PROGRAM)))
    screen = Shell(tmp_path).run("run", "sent/replay.yaml", "--no-report", status=1)
    assert 'no longer starts: "error: the header counts a record that is not there"' in screen
    assert "still do harm" in screen


@pytest.mark.soak
@pytest.mark.parametrize("name", BUGS)
def test_each_bug_is_found_with_its_cause(name, tmp_path):
    harm, cause, is_of_ext4 = BUGS[name]
    _, sweep = play(tmp_path, scenario(name), 1)
    first = sweep.findings[0]
    assert (harm in first.harm, cause in first.cause, first.ext4) == (True, True, is_of_ext4), sweep.findings
    bundle = tmp_path / "run" / first.bundle
    archives = {path.name for path in bundle.glob("*.tar.gz")}
    assert ("first-cut.tar.gz" in archives) == (name == "rewrites")
    assert all(each in (bundle / "README.txt").read_text() for each in archives)
    if first.kind in AFTER_READS:
        assert first.harm in Shell(tmp_path).run("run", str(bundle / "replay.yaml"), "--no-report", status=1)


@pytest.mark.soak
@pytest.mark.parametrize("name", BUGS)
def test_no_twin_is_blamed(name, tmp_path):
    verdict, sweep = play(tmp_path, scenario(name, "mended"), 0)
    assert sweep.pairs_tried == sweep.pairs
    assert verdict["risk"]["states"] == sweep.written == sweep.states >= 10
    if name in ("no-sync", "two-renames"):
        assert bool(sweep.removals) == (name == "two-renames")


@pytest.mark.soak
def test_a_client_in_the_pod_recovers_there_and_ext4_forgives_an_unsynced_name(tmp_path):
    _, sweep = play(tmp_path, scenario("segments", in_pod=True, order="ext4", states=40), 0)
    assert sweep.states >= 10


ONLY_ONCE = (
    "test -e /data/lock && echo 'error: it is locked' && exit 1; touch /data/lock; exec python3 /app/store.py no-sync"
)


@pytest.mark.soak
@pytest.mark.parametrize(
    ("change", "why"),
    [
        (
            {"command": ["sh", "-c", ONLY_ONCE]},
            'even on undamaged files, pod default/db no longer starts: "error: it is',
        ),
        ({"command": ["sh", "-c", "DATA=/tmp exec python3 /app/store.py no-sync"]}, "compare the `mountPath`"),
    ],
    ids=["never-ready", "wrong-folder"],
)
def test_what_cannot_be_judged_is_unknown_with_its_cause(change, why, tmp_path):
    verdict, _ = play(tmp_path, scenario("no-sync", **change), 2)
    assert why in verdict["reason"]
