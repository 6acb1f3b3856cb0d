"""Compares a tracked volume with a plain folder under PostgreSQL, Redis, cached reads and large writes.

One pod runs this machine's programs, and has both on the same disk: its /tmp is a folder
that no file server stands before. `--only` takes postgres, redis, read and write.
"""

import asyncio
import csv
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from shutil import which
from statistics import median

from bench.boot import LAUNCH, NAME, launch
from bench.rows import Options, Row, against, missing, row
from capstan.connection.cluster_folder import folder
from capstan.connection.running_cluster import RunningCluster
from cluster.api import views
from cluster.base.errors import UsageError
from cluster.proc.volumes.servers import unavailable
from cluster.world.interface import eventually

_PARTS = ("postgres", "redis", "read", "write")
_POD = "disk"
_TRACKED, _PLAIN = "/tracked", "/tmp"
_READ_MB, _WRITTEN_MB, _REQUESTS = 256, 1024, 20_000


def _in_pod(place: str, script: str) -> str:
    command = [sys.executable, str(LAUNCH), "exec", "--cluster", NAME, _POD, "--", "sh", "-ec"]
    done = subprocess.run(
        [*command, f"cd {place}; export LC_ALL=C; {script}"], capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise UsageError(f"a load has failed in {place}: {done.stderr.strip()}", place="bench volumes")
    return done.stdout


def _postgres(place: str, seconds: float, programs: Path) -> float:
    said = _in_pod(
        place,
        f"""export PATH={programs}:$PATH PGDATA=$PWD/postgres PGHOST=/tmp PGUSER=bench PGDATABASE=postgres
        [ -d postgres ] || initdb --no-sync --username bench >/dev/null
        pg_ctl start --log /tmp/log --options '-k /tmp -c listen_addresses=' >/dev/null
        pgbench --initialize --scale 4 2>/dev/null
        pgbench --client 4 --time {max(1, round(seconds))} 2>/dev/null
        pg_ctl stop""",
    )
    return float(re.findall(r"^tps = ([\d.]+)", said, re.MULTILINE)[0])


def _redis(place: str) -> float:
    said = _in_pod(
        place,
        f"""redis-server --port 0 --unixsocket /tmp/redis --save '' --appendonly yes --appendfsync always >/dev/null &
        until redis-cli -s /tmp/redis ping 2>/dev/null | grep -q PONG; do kill -0 $!; sleep 0.05; done
        redis-benchmark -s /tmp/redis -t set -c 8 -n {_REQUESTS} --csv
        kill $!; wait; rm -r appendonly*""",
    )
    return next(float(cells[1]) for cells in csv.reader(said.splitlines()) if cells[:1] == ["SET"])


def _megabytes_per_second(said: str) -> float:
    copied = re.findall(r"^(\d+) bytes .* copied, ([\d.e-]+) s", said, re.MULTILINE)
    return sum(int(count) for count, _ in copied) / sum(float(seconds) for _, seconds in copied) / 1e6


def _read() -> list[float]:
    """Returns the rates for a tracked file, a plain one, and a plain one that was written page by page.

    Linux caches the files of FUSE in single pages. It does so for the third file too, while it may give the second
    larger folios, which it copies faster. The files take turns, so that other load slows them alike."""
    blocks = {f"{_TRACKED}/read": 1 << 20, f"{_PLAIN}/read": 1 << 20, f"{_PLAIN}/pages": 4096}
    fill = "".join(
        f"dd if=/dev/zero of={file} bs={size} count={(_READ_MB << 20) // size} conv=fsync 2>/dev/null; "
        for file, size in blocks.items()
    )
    files = " ".join(blocks)
    read = f"for _ in $(seq 10); do for f in {files}; do dd if=$f of=/dev/null bs=128k 2>&1 | tail -1; done; done"
    lines = _in_pod("/", f"{fill} cat {files} {files} >/dev/null; {read}; rm {files}").splitlines()
    return [median(map(_megabytes_per_second, lines[at :: len(blocks)])) for at in range(len(blocks))]


def _write(place: str, *, keeps: bool) -> float:
    """Returns the rate of writing a large file. One that it `keeps` is overwritten next, which costs a server most."""
    write = f"dd if=/dev/zero of=large bs=1M count={_WRITTEN_MB} conv=notrunc 2>&1"
    return _megabytes_per_second(_in_pod(place, f"{write}; {'sync large' if keeps else 'rm large; sync .'}"))


def _servers_peak() -> float:
    """Returns the most memory, in MB, that the cluster's file server has had."""
    for process in Path("/proc").glob("[0-9]*"):
        try:
            fields = dict(line.split(":\t", 1) for line in (process / "status").read_text().splitlines())
            if fields["Name"] == "volume-server" and (process / "cwd").resolve().is_relative_to(folder(NAME).resolve()):
                return int(fields["VmHWM"].split()[0]) * 1024 / 1e6
        except OSError:  # it has ended, or is another user's
            continue
    raise UsageError("the pod's volume has no file server", place="bench volumes")


async def _deploy() -> None:
    mounts = [{"name": _TRACKED[1:], "mountPath": _TRACKED}]
    volumes = [{"name": _TRACKED[1:], "emptyDir": {}}]
    container = {"name": "main", "image": "capstan-bench:absent", "command": ["sleep", "86400"], "volumeMounts": mounts}
    # PostgreSQL refuses root, and wants a user that has a name.
    spec = {"containers": [container], "volumes": volumes, "securityContext": {"runAsUser": 65534}}
    async with RunningCluster.named(NAME) as running:
        client = await running.client()
        metadata = {"name": _POD, "namespace": "default"}
        await client.create({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})

        async def ready() -> bool:
            return views.pod_ready(await client.get("Pod", _POD, "default"))

        await eventually(ready, within=90, every=0.1)


def _beside(what: str, pairs: list[tuple[float, float]], unit: str) -> Row:
    ours, peers = zip(*pairs, strict=True)
    return against("volumes", what, ours, peers, unit, "the peer is a plain folder")


def _compared(what: str, load: Callable[[str], float], rounds: int, unit: str) -> list[Row]:
    return [_beside(what, [(load(_TRACKED), load(_PLAIN)) for _ in range(rounds)], unit)]


def _reads(rounds: int) -> list[Row]:
    rates = [_read() for _ in range(rounds)]
    return [
        _beside("reading a cached file", [(ours, plain) for ours, plain, _ in rates], "MB/s"),
        _beside("the same beside a file in single pages", [(ours, paged) for ours, _, paged in rates], "MB/s"),
    ]


def _writes(rounds: int) -> list[Row]:
    new, over = [], []
    for _ in range(rounds):
        ours, peers = ([_write(place, keeps=keeps) for keeps in (True, False)] for place in (_TRACKED, _PLAIN))
        new.append((ours[0], peers[0]))
        over.append((ours[1], peers[1]))
    return [
        _beside("writing 1 GB", new, "MB/s"),
        _beside("overwriting 1 GB", over, "MB/s"),
        row("volumes", "memory of the file server", [_servers_peak()], "MB"),
    ]


def _measure(part: str, options: Options) -> list[Row]:
    rounds, seconds = options.times(3), options.seconds or 5.0
    if part == "postgres":
        found = [*Path("/usr/lib/postgresql").glob("*/bin/initdb"), *map(Path, filter(None, [which("initdb")]))]
        if not found:
            return [missing("pgbench", "PostgreSQL is not installed: apt-get install postgresql")]
        return _compared("pgbench", lambda place: _postgres(place, seconds, found[0].parent), rounds, "per s")
    if part == "redis":
        if not which("redis-server"):
            return [missing("Redis", "Redis is not installed: apt-get install redis-server")]
        return _compared("SETs of Redis with appendfsync always", _redis, rounds, "per s")
    return _reads(rounds) if part == "read" else _writes(rounds)


def run(options: Options) -> list[Row]:
    if unknown := set(options.only) - set(_PARTS):
        raise UsageError(f"no part {min(unknown)!r}", place="--only", remedy=f"some of {', '.join(_PARTS)}")
    if why := unavailable():
        return [missing("volumes", f"volumes cannot be tracked: {why}")]
    if folder(NAME).exists():
        launch("down", "--wipe")
    launch("up", "--masters", "1", "--workers", "1", "--profile", "kubernetes", "--no-dns", "--track-volumes")
    try:
        asyncio.run(_deploy())
        return [each for part in options.only or _PARTS for each in _measure(part, options)]
    finally:
        launch("down", "--wipe")
