"""What a person waits for: whole commands on a running cluster, beside `kubectl get pods` on the same cluster."""

import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from bench.boot import LAUNCH, NAME, launch
from bench.rows import Options, Row, against, missing, row
from capstan.connection import cluster_folder
from cluster.base.errors import UsageError

_COMMANDS = ("get pods", "status", "isolate worker-0")
_SCENARIO = "master-lost"
_CALLS = 5
"""Each round has so many calls of each command, and counts their mean."""


def run(options: Options) -> list[Row]:
    rounds, kubectl = options.times(5), shutil.which("kubectl")
    capstan = [sys.executable, str(LAUNCH)]
    ours: dict[str, list[float]] = {words: [] for words in _COMMANDS}
    peer: list[float] = []
    try:
        with tempfile.TemporaryDirectory() as folder:
            runs = [_milliseconds([*capstan, "-C", folder, "run", _SCENARIO, "--world", "sim"]) for _ in range(rounds)]
        launch("up")
        launch("apply", "-f", str(LAUNCH.parent / "scenarios/manifests/deployment-nginx.yaml"))
        launch("rollout", "status", "deployment/nginx")
        with tempfile.TemporaryDirectory() as folder:
            asked = [
                "--kubeconfig",
                str(cluster_folder.folder(NAME) / "kubeconfig"),
                "--cache-dir",
                folder,
                "get",
                "pods",
            ]
            if kubectl:
                _milliseconds([kubectl, *asked])  # it keeps the API's list of kinds for its later calls
            for _ in range(rounds):
                if kubectl:
                    peer.append(sum(_milliseconds([kubectl, *asked]) for _ in range(_CALLS)) / _CALLS)
                for words, times in ours.items():
                    times.append(sum(_call([*capstan, *words.split()]) for _ in range(_CALLS)) / _CALLS)
    except subprocess.CalledProcessError as error:
        raise UsageError(error.stderr.strip(), place="bench commands", status=1) from None
    finally:
        with suppress(subprocess.CalledProcessError):
            launch("down", "--wipe")
    rows = [
        against("commands", words.removesuffix(" worker-0"), times, peer, "ms", "the peer is kubectl get pods")
        for words, times in ours.items()
    ]
    rows.append(row("commands", "run of a simulated scenario, with its report", runs, "ms", _SCENARIO))
    return rows if kubectl else [*rows, missing("kubectl", "there is no peer; kubectl is not on PATH")]


def _call(command: Sequence[str]) -> float:
    took = _milliseconds([*command, "--cluster", NAME])
    if "isolate" in command:
        launch("heal")
    return took


def _milliseconds(command: Sequence[str | Path]) -> float:
    began = time.perf_counter()
    subprocess.run(command, check=True, capture_output=True, text=True)
    return 1000 * (time.perf_counter() - began)
