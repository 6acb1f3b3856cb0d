"""Writes the static folder of `capstan ui --static`, with Pyodide from npm's registry."""

import base64
import gzip
import hashlib
import importlib.util
import json
import shutil
import subprocess
import tarfile
import tempfile
import zipfile
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from capstan.browser.lesson_packing import pack_all
from capstan.browser.lessons import PACKED, Packed
from capstan.execution.source import version
from capstan.output.notices import notice
from capstan.scenario.parse_context import SHIPPED
from capstan.ui.asset_files import asset_files
from cluster.base.errors import UsageError
from cluster.base.files.listing import entries, matching
from cluster.base.files.overwriting import always, begins_with, never, require_room, require_whole_folder
from cluster.base.installation import PACKAGES

PYODIDE = "314.0.8"
_PYODIDE_SHA512 = "74Wq1kXOC+CCEzAfxuRAO701nAcCMLjf8NrwvWpu8S41dVMXwXmLQ05dYB+F4e46AdnGo0oq7YHSVUpHsoarLQ=="
_HERE = Path(__file__).parent
_LIBRARIES = (
    "msgpack",
    "yaml",
    "click",
    "jinja2",
    "markupsafe",
    "sortedcontainers",
    "google_crc32c",
    "mypy_extensions",
)
"""These are copied from this installation. Each works without its compiled part."""
_DISTRIBUTIONS = (
    "msgpack",
    "PyYAML",
    "click",
    "Jinja2",
    "MarkupSafe",
    "sortedcontainers",
    "google-crc32c",
    "mypy_extensions",
)
_LEFT_OUT = ("capstan/course/", "cluster/base/compiled/lib/", "cluster/labs/")
_POLICY = "default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'none'"
_MARK = "site.json"
_is_own_mark = begins_with(r'\{"release": "[^"]*", "bytesUntilStart": ')


def write_site(folder: Path, own_lessons: Sequence[str] = ()) -> int:
    """Returns its bytes. Raises UsageError and writes nothing, as for a wrong lesson or a folder with other files."""
    earlier = _earlier_files(folder)
    if not (shutil.which("npm") and shutil.which("node")):
        raise UsageError(
            "npm is not installed", place="--static", remedy="install Node.js 26 or later, which has it", status=1
        )
    lessons = pack_all(own_lessons)
    notice("Packing Python and Capstan for the browser, which takes about a minute.")
    with tempfile.TemporaryDirectory(prefix="capstan-site-") as name:
        files = _site_files(Path(name), lessons)
    outputs = {name: always if name in earlier else never for name in files}
    require_room(folder, outputs | {_MARK: _is_own_mark}, "--static")
    for name in earlier:
        (folder / name).unlink(missing_ok=True)
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return sum(map(len, files.values()))


def _earlier_files(folder: Path) -> list[str]:
    """Returns those of the site that is in the folder. Others, such as `.git` or `CNAME`, stay."""
    if _is_own_mark(folder / _MARK):
        with suppress(OSError, ValueError, KeyError, TypeError):
            listed = json.loads((folder / _MARK).read_bytes())["files"]
            return [name for name in listed if (folder / name).resolve().is_relative_to(folder.resolve())]
    require_whole_folder(folder, lambda path: path.name.startswith("."), "--static")
    return []


def _site_files(work: Path, lessons: Sequence[Packed]) -> dict[str, bytes]:
    """Returns the files by their names, each of which ends in a way that all common web servers know.

    A browser refuses a module that is not sent as JavaScript, as nginx does not send `.mjs`. IIS sends no file at all
    whose ending it does not know."""
    fetch_pyodide(work)
    with zipfile.ZipFile(work / "source.zip", "w") as source:
        for name, path in _sources():
            source.writestr(name, path.read_bytes())
        for each in lessons:
            source.writestr(f"{PACKED.name}/{each.name}.json", each.to_json())
    _run("Pyodide could not run Capstan", "node", _HERE / "assets" / "pack.mjs", work, folder=work)
    python = {"start.bin": (work / "start.bin").read_bytes()}
    for path in (work / "python_stdlib.zip", work / "pyodide/pyodide.asm.wasm", work / "pyodide/pyodide.asm.mjs"):
        python[f"{path.name}.gzip.bin"] = gzip.compress(path.read_bytes(), mtime=0)
    first = sum(map(len, python.values()))
    python |= {name: (work / name).read_bytes() for name in ("usual.bin", "rare.bin")}
    lock = json.loads((work / "pyodide/pyodide-lock.json").read_bytes()) | {"packages": {}}
    python |= {
        "pyodide-lock.json": json.dumps(lock).encode(),
        "pyodide.js": (work / "pyodide/pyodide.mjs").read_bytes(),
    }
    python["bundles.txt"] = (_HERE / "pyodide/bundles.py").read_bytes()
    files = {f"python/{name}": data for name, data in python.items()} | _page_files() | {"LICENSES.txt": _licenses()}
    digest = hashlib.sha256(b"".join(files.values())).hexdigest()[:16]
    files["offline.js"] = f'const CACHE = "{digest}";\n'.encode() + (_HERE / "assets/offline.js").read_bytes()
    listed = [{"name": each.name, "title": each.lesson.title, "origin": each.origin} for each in lessons]
    site = {"release": version(), "bytesUntilStart": first, "lessons": listed, "files": sorted(files)}
    return files | {_MARK: json.dumps(site).encode()}


def _page_files() -> dict[str, bytes]:
    own = (path for path in entries(_HERE / "assets") if path.name not in ("offline.js", "pack.mjs"))
    files = {f"assets/{path.name}": path.read_bytes() for path in (*asset_files().values(), *own)}
    head = f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">\n'
    head += '<link rel="stylesheet" href="assets/static.css">\n'
    page = files.pop("assets/index.html").decode().replace("<html ", "<html data-static ")
    return files | {"index.html": page.replace("</head>", f"{head}</head>").encode()}


def _licenses() -> bytes:
    from importlib.metadata import distribution

    parts = [f"Pyodide {PYODIDE} is under the Mozilla Public License 2.0, and the Python in it under the PSF License."]
    for name in _DISTRIBUTIONS:
        texts = (
            file for file in distribution(name).files or () if file.name.upper().startswith(("LICENSE", "COPYING"))
        )
        parts += [f"===== {name}", *(file.read_text("utf-8") for file in texts)]
    for path in matching(_HERE.parent / "ui/assets", "*.LICENSE"):
        parts.append(f"===== {path.stem}\n{path.read_text('utf-8')}")
    return "\n\n".join(parts).encode()


def fetch_pyodide(work: Path) -> None:
    """Unpacks it into `work`/pyodide. npm knows the user's registry and proxy, and keeps what it has downloaded."""
    _run("Pyodide could not be downloaded", "npm", "pack", "--prefer-offline", f"pyodide@{PYODIDE}", folder=work)
    archive = work / f"pyodide-{PYODIDE}.tgz"
    if base64.b64encode(hashlib.sha512(archive.read_bytes()).digest()).decode() != _PYODIDE_SHA512:
        raise UsageError(f"the registry has sent another Pyodide {PYODIDE} than the one that was tried", status=1)
    (work / "pyodide").mkdir()
    with tarfile.open(archive) as packed:
        for member in packed:
            if content := packed.extractfile(member):
                (work / "pyodide" / Path(member.name).name).write_bytes(content.read())


def _run(failure: str, *words: str | Path, folder: Path) -> None:
    done = subprocess.run(words, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if done.returncode:
        raise UsageError(f"{failure}:\n{done.stderr.strip()[-3000:]}", place="--static", status=1)


def _sources() -> Iterator[tuple[str, Path]]:
    yield "orjson.py", _HERE / "pyodide/orjson.py"
    for name in (*PACKAGES, *_LIBRARIES):
        spec = importlib.util.find_spec(name)
        assert spec is not None
        origin = Path(str(spec.origin))
        if not spec.submodule_search_locations:
            yield origin.name, origin
            continue
        for path in matching(origin.parent, "**/*.py"):
            if not (relative := path.relative_to(origin.parents[1]).as_posix()).startswith(_LEFT_OUT):
                yield relative, path
    for path in sorted(matching(SHIPPED, "manifests/*.yaml")):
        yield f"scenarios/{path.relative_to(SHIPPED).as_posix()}", path
