"""Builds and drives `go_client.go`, which asks an apiserver through Go's own HTTP client."""

import base64
import json
import os
import shutil
import subprocess
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from bench._harness.api_client import PATIENCE
from bench._harness.api_loads import MARK, Batch, Request, Timing
from bench.api_load import ServerAddress
from cluster.base.errors import UsageError


def missing() -> str:
    """Returns why the client cannot be built and the remedy, or "" if it can."""
    return "" if shutil.which("go") else "not on PATH: go (install Debian's golang-go)"


def build(folder: Path) -> Path:
    program = folder / "go-client"
    if not program.exists():
        command = ["go", "build", "-o", str(program), str(Path(__file__).with_suffix(".go"))]
        environment = os.environ | {"CGO_ENABLED": "0", "GOTOOLCHAIN": "local"}
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        if done.returncode:
            raise UsageError(f"its Go client cannot be built: {done.stderr.strip()}", place="bench api", status=1)
    return program


class GoClient:
    """A process of the client, which runs until `stack` is closed. With `http2` it is set up as client-go is."""

    def __init__(self, program: Path, place: ServerAddress, callers: int, stack: ExitStack, *, http2: bool) -> None:
        pipe = subprocess.PIPE
        self._process = stack.enter_context(subprocess.Popen([program], stdin=pipe, stdout=pipe, stderr=pipe))
        stack.callback(self._process.kill)
        files = {"CA": place.ca, "Cert": place.cert, "Key": place.key, "Token": place.token}
        self._tell({"Server": f"https://{place.host}:{place.port}", "HTTP2": http2, "Patience": PATIENCE, **files})
        first = Batch([Request("GET", "/version")], 1)
        self.send(first)  # or each caller would open a connection of HTTP/2
        self.send(replace(first, requests=[*first.requests] * callers, callers=callers))

    def send(self, batch: Batch) -> Timing:
        """Returns when all requests are answered, and all watches have their events. Raises UsageError otherwise."""
        order: dict[str, Any] = {"Requests": [_data(each) for each in batch.requests], "Callers": batch.callers}
        if batch.watch is not None:
            order |= {"Watch": _data(batch.watch), "Watchers": batch.watchers, "Mark": MARK}
        self._tell(order)
        assert self._process.stdout is not None
        assert self._process.stderr is not None
        if not (line := self._process.stdout.readline()):
            raise UsageError(self._process.stderr.read().decode(errors="replace").strip(), place="bench api", status=1)
        result = json.loads(line)
        form = [result["Protocol"], result["Type"].rpartition("/")[2].rpartition(".")[2]]
        form += ["gzip"] * result["Compressed"] + [f"({result['Broken']} watches broke)"] * bool(result["Broken"])
        return Timing(result["Seconds"], result["CPU"], " ".join(form))

    def _tell(self, message: dict[str, Any]) -> None:
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):  # the next read finds the reason
            os.write(self._process.stdin.fileno(), json.dumps(message).encode() + b"\n")


def _data(request: Request) -> dict[str, str]:
    head = {"Method": request.method, "Path": request.path, "Type": request.content_type, "Accept": request.accept}
    return head | {"Body": base64.b64encode(request.body).decode()}
