"""Makes the site's bundles, and a smaller standard library. It is executed after `bundles.py`, with the same globals.

It starts the page once, and compiles the modules that this has imported. Those of the first picture go into the bundle
`start`, and those of the lessons and of the README's commands into `usual`. `rare` has the source of all others.
"""

import importlib.util
import itertools
import json
import marshal
import sys
import time
import zipfile
from collections.abc import Iterable, Mapping
from compression import zstd
from pathlib import Path
from typing import Any

_WARM_UP = (
    *("time stop", "create deployment web2 --image nginx", "rollout status deployment/web2", "get pods -o wide"),
    *("apply -f scenarios/manifests/daemonset-log-agent.yaml", "poweroff worker-1", "time step 3s", "status"),
    *("why deployment/web2", "poweron worker-1", "time back 1s", "time compare"),
)
_IN_A_LESSON = ("time step 4s", "time back 1s")
_KEPT_ENCODINGS = ("__init__", "aliases", "ascii", "idna", "latin_1", "cp437", "utf_", "unicode_", "raw_")
_HAVE_HELP = ("capstan/cli/", "capstan/lifecycle/options/", "click/")
"""The docstrings of these are shown to users. All others are left out."""


def _ask(worker: Any, answers: dict[int, str], operation: str, **body: Any) -> None:
    """Raises RuntimeError if the page refuses."""
    worker.request(0, operation, json.dumps(body))
    while not answers:
        time.sleep(min(0.01, worker.run() or 0.0))
    answer = json.loads(answers.pop(0))
    if "error" in answer or (operation == "type" and answer["result"]["status"]):
        raise RuntimeError(f"{operation} {body}: {answer}")


def _play(worker: Any, answers: dict[int, str], packed: Mapping[str, Any]) -> None:
    _ask(worker, answers, "lesson", id=packed["name"])
    times = packed["lesson"]["times"]
    for earlier, later in itertools.pairwise(times):
        _ask(worker, answers, "type", text=f"time step {later - earlier + 0.001:f}s")


def _code(source: bytes, name: str, folder: str) -> bytes:
    optimize = 0 if name.startswith(_HAVE_HELP) else 2
    return marshal.dumps(compile(source, f"{folder}/{name}", "exec", dont_inherit=True, optimize=optimize))


def _write_bundle(file: Path, files: Mapping[str, bytes], level: int) -> None:
    file.write_bytes(zstd.compress(marshal.dumps(dict(files)), level))


def _compiled(files: Mapping[str, bytes], paths: Iterable[str]) -> dict[str, bytes]:
    return {f"{path}c": _code(files[path], path, "/capstan") for path in paths}


def _write_library(file: Path) -> dict[str, bytes]:
    """Writes the packages of the standard library that are in use, and returns the files of the others.

    It is stored without compression, since gzip of the whole is smaller."""
    (archive,) = (path for path in sys.path if path.endswith(".zip"))
    paths = (getattr(module, "__file__", None) or "" for module in list(sys.modules.values()))
    loaded = {path.removeprefix(f"{archive}/") for path in paths if path.startswith(archive)}
    packages, others = {name.partition("/")[0] for name in loaded}, {}
    with zipfile.ZipFile(archive) as old, zipfile.ZipFile(file, "w") as new:
        for name in old.namelist():
            package, _, inside = name.partition("/")
            if name in loaded:
                new.writestr(f"{name}c", importlib.util.MAGIC_NUMBER + bytes(12) + _code(old.read(name), name, archive))
            elif package not in packages:
                others[name] = old.read(name)
            elif package != "encodings" or inside.startswith(_KEPT_ENCODINGS):
                new.writestr(name, old.read(name))
    return {name: data for name, data in others.items() if name.endswith(".py")}


def pack(bundles: dict[str, Any], source: str, out: str) -> None:
    """Writes the bundles into `out`. `bundles` are the globals of bundles.py, and `source` is a zip of all files."""
    with zipfile.ZipFile(source) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    imported, answers = bundles["IMPORTED"], dict[int, str]()
    bundles["add_files"](files)
    bundles["install"](None)
    worker = bundles["Worker"]("", lambda text: None, answers.__setitem__)
    _ask(worker, answers, "open")
    first = list(imported)
    for line in _WARM_UP:
        _ask(worker, answers, "type", text=line)
    for path in (path for path in files if path.startswith("lessons/")):
        _play(worker, answers, json.loads(files[path]))
    for line in _IN_A_LESSON:
        _ask(worker, answers, "type", text=line)
    worker.watch(lambda verdict: None)
    second = imported[len(first) :]
    data = {path: content for path, content in files.items() if not path.endswith(".py")}
    rare = {path: files[path] for path in sorted(files.keys() - data.keys() - set(imported))}
    rare |= _write_library(Path(out, "python_stdlib.zip"))
    usual = _compiled(files, second)
    index = {**dict.fromkeys(usual, "usual"), **dict.fromkeys(rare, "rare")}
    _write_bundle(Path(out, "start.bin"), {**_compiled(files, first), **data, "index": marshal.dumps(index)}, 16)
    _write_bundle(Path(out, "usual.bin"), usual, 16)
    _write_bundle(Path(out, "rare.bin"), rare, 6)
