"""`bench NAME` runs through for every name, made small, and its rows have figures. Nothing here says how fast."""

import importlib
import inspect
import json

import pytest

import bench._harness.hops
import bench.api
import bench.busy
import bench.check
import bench.commands
import bench.containers
import bench.dns
import bench.failover
import bench.federation
import bench.links
import bench.memory
import bench.scale
import bench.sim
import bench.store
import bench.store_turn
import bench.traffic
import bench.ui
import bench.volumes
import bench.why
import bench.workloads
from bench.boot import NAME
from capstan.cli.bench import NAMES
from capstan.cli.main import main
from cluster.proc.sandbox import support
from tests import debian_images
from tests.proc import harness
from tests.subnets import SUBNET

pytestmark = pytest.mark.slow

SMALL = {
    bench.why: {"SECONDS": 100},
    bench.api: {"PODS": 20, "WATCHERS": 5, "CONNECTIONS": 4, "KEYS": 5000, "SCHEMA_FIELDS": (200,)},
    bench.busy: {"LOOPS_PER_CORE": 1, "_REPLICAS": 1},
    bench.check: {"MANY": 400, "FEW": 100, "READ": 200},
    bench.commands: {"_CALLS": 1},
    bench._harness.hops: {"_PUTS": 20},
    bench.containers: {"_PODS": 3, "_REQUESTS": 500},
    bench.federation: {
        "MEMBERS": ("only",),
        "UP": ("--workers", "1", "--profile", "kubernetes", "--no-dns", "--subnet", str(SUBNET)),
        "CHANGES": 1,
        "SIMULATED_SECONDS": 3,
    },
    bench.memory: {"KEYS": 200, "MEMBER_OPTIONS": {"snapshot_entries": 100, "retain_entries": 10}},
    bench.workloads: {"SET_PODS": 4, "JOB_PODS": 6, "JOB_PARALLELISM": 3, "CRON_JOBS": 2},
    bench.ui: {"PODS": 4, "HISTORY_SECONDS": 30.0},
    bench.sim: {"VIRTUAL": 5.0, "RUNS": 2, "WORKERS": 4, "FAILING": 1, "REPLAYS": 2},
    bench.volumes: {"_READ_MB": 2, "_WRITTEN_MB": 4, "_REQUESTS": 200},
    bench.scale: {"PODS_PER_NODE": 2},
}
OPTIONS = {
    "api": ("--seconds", "0.2", "--only", ",".join(bench.api.NAMES)),  # test_api_comparison.py runs the other part
    "dns": ("--seconds", "0.1"),
    "store": ("--seconds", "0.2", "--clients", "2", "--only", "puts,hops,etcd"),
    "sim": ("--only", "cluster,compiled,large"),  # test_sim.py runs the other parts
    "traffic": ("--seconds", "0.05"),
    "volumes": ("--seconds", "1"),
    "ui": ("--only", "history"),
    "workloads": ("--only", "statefulset"),
    "scale": ("--only", "1x3,pods"),
    "soak": ("--minutes", "0.06"),
    "idle": ("--minutes", "0.02"),
    "busy": ("--minutes", "0.02"),
    "day": ("--minutes", "6"),
}
SMALL_UP = {
    bench.commands: ("--masters", "1", "--workers", "1", "--profile", "kubernetes", "--no-dns"),
    bench.busy: ("--masters", "1", "--workers", "1", "--profile", "kubernetes", "--no-dns"),
    bench.dns: ("--profile", "kubernetes"),
    bench.failover: ("--workers", "1", "--profile", "kubernetes", "--no-dns"),
    bench.links: ("--workers", "1", "--profile", "kubernetes", "--no-dns"),
    bench.containers: ("--workers", "2"),
    bench.scale: (),
    bench.why: ("--masters", "1", "--profile", "kubernetes"),
    bench.volumes: (),
    bench.traffic: ("--no-dns",),
    bench.workloads: ("--masters", "1", "--profile", "kubernetes"),
}
"""What is added to the `up` of each."""
IN_PROCESS = ("check", "day")
HERE = [name for name in NAMES if name not in ("boot", "hunt", "search", "survive")]
"""test_table.py runs `bench boot`, in its full size. test_hunt.py, test_search.py and test_survive.py run theirs."""


def forked_launch(shell, options):
    def forked(*words):
        done = shell.attempt(*words, *((*options, "--subnet", SUBNET) if words[0] == "up" else ()))
        assert done.status == 0, done.text
        return done.out

    return forked


@pytest.mark.soak(
    name=[
        "commands",
        "failover",
        "links",
        "traffic",
        "containers",
        "volumes",
        "sim",
        "store",
        "api",
        "workloads",
        "dns",
        "federation",
        "why",
        "soak",
        "idle",
        "busy",
    ]
)
@pytest.mark.parametrize("name", [n if n in IN_PROCESS else pytest.param(n, marks=pytest.mark.proc) for n in HERE])
def test_a_benchmark_gives_rows_with_figures(name, tmp_path, monkeypatch, capsys, few_keys):
    if name == "containers":
        debian_images.program("redis-server", "redis-server")
        if why := support.unavailable():
            pytest.skip(why)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(bench.store, "on_disk", lambda path: "a test's")
    monkeypatch.setattr(bench._harness.hops, "on_disk", lambda path: "a test's")
    monkeypatch.setattr(bench.api, "on_disk", lambda path: "a test's")
    for module, constants in SMALL.items():
        for constant, value in constants.items():
            monkeypatch.setattr(module, constant, value)
    for module, options in SMALL_UP.items():
        shell = harness.Shell(tmp_path, bench.dns.NAME if module is bench.dns else NAME)
        monkeypatch.setattr(module, "launch", forked_launch(shell, options))
    assert main(["bench", name, "--rounds", "1", *OPTIONS.get(name, ()), "-o", "json"]) in (0, 1)
    said = capsys.readouterr()
    assert said.out, said.err
    rows = json.loads(said.out)
    assert any(row["value"] is not None for row in rows)
    assert all(row["value"] is not None or row["detail"] for row in rows), rows


def test_a_benchmark_without_parts_refuses_to_choose_one(capsys):
    assert main(["bench", "links", "--only", "healed"]) == 2
    assert "--only: the benchmark links has no parts" in capsys.readouterr().err


@pytest.mark.parametrize("name", NAMES)
def test_a_benchmark_warns_of_exactly_the_options_that_it_does_not_read(name, monkeypatch, capsys):
    module = importlib.import_module(f"bench.{name}")
    monkeypatch.setattr(module, "run", lambda options: [])
    assert main(["bench", name, "--rounds", "1", "--clients", "1", "--seconds", "1", "--minutes", "1"]) == 0
    warned, source = capsys.readouterr().err, inspect.getsource(module).replace("options.times", "options.rounds")
    for option in ("rounds", "clients", "seconds", "minutes"):
        assert (f"warning: --{option} has no effect" in warned) == (f"options.{option}" not in source), option


@pytest.mark.parametrize("name", NAMES)
def test_a_benchmark_refuses_a_part_that_it_does_not_have(name, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert main(["bench", name, "--only", "misspelt"]) == 2
    assert "--only" in capsys.readouterr().err


@pytest.mark.plain
def test_what_a_write_costs_by_kind(monkeypatch):
    monkeypatch.setattr(bench.store_turn, "TURNS", 2)
    for kind in bench.store_turn.KINDS:
        assert min(bench.store_turn.measure(kind)) > 0
