"""The zip from which Gradescope builds its grader: this very product, a lab or a challenge, and the teacher's key."""

import shlex
import zipfile
from collections.abc import Mapping, Sequence
from importlib import metadata
from pathlib import Path

from capstan.course.labs.archives import files_below, zipped
from capstan.course.labs.definition import COURSE, Lab, shipped_folders
from cluster.base.installation import LABS_IN_WHEEL, PACKAGES, ROOT

SETUP = """\
#!/bin/bash
set -eu
cd "$(dirname "$0")"
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y ca-certificates gcc libc6-dev python3-venv $(cat packages.txt)
# Gradescope's Ubuntu has too old a Python, and too old a Rust to build orjson. Both come from conda-forge.
tools=$(mktemp -d)
python3 -m venv "$tools/venv"
"$tools/venv/bin/pip" install 'py-rattler>=0.30.2'
XDG_CACHE_HOME="$tools/cache" "$tools/venv/bin/python" - "$tools/rust" <<'END'
import asyncio, sys, rattler
async def install(folder, *packages):
    records = await rattler.solve(["conda-forge"], packages, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, folder, show_progress=False)
asyncio.run(install("/opt/capstan", "python 3.15.* *_cp315", "pip"))
asyncio.run(install(sys.argv[1], "rust"))
END
PATH="$tools/rust/bin:$PATH" /opt/capstan/bin/python -m pip install --root-user-action ignore -r requirements.txt
rm -r "$tools"
/opt/capstan/bin/python -m compileall -q product
useradd --system --create-home solution
chmod -R a+rX . /opt/capstan
chmod a+x ..
for secret in key lab product/cluster/labs/course; do [ ! -e $secret ] || chmod -R go-rwx $secret; done
"""
RUN = """\
#!/bin/bash
set -eu
cd "${{AUTOGRADER:-/autograder}}"
python="${{PYTHON:-/opt/capstan/bin/python}}"
chmod go-rwx results
student=$("$python" -c 'import json; print(json.load(open("submission_metadata.json"))["users"][0]["email"])')
# Compilers keep their caches in HOME, and the account of the solutions cannot write to root's.
"$python" source/product/launch.py lab grade submission {lab} --key source/key --student "$student" \\
    --wrap "${{WRAP-env HOME=/home/solution setpriv --reuid solution --regid solution --clear-groups}}" \\
    --gradescope results/results.json || test -s results/results.json
"""


def autograder_zip(lab: Lab, key: bytes, rubric: str = "") -> bytes:
    labs = dict(files_below(lab.folder, f"lab/{lab.name}"))
    for folder in shipped_folders():
        labs.update(files_below(folder, f"product/{LABS_IN_WHEEL}/{folder.relative_to(COURSE)}"))
    chosen = ["--rubric", rubric] if rubric else []
    return grader_zip(["--lab", f"source/lab/{lab.name}", *chosen], key, labs)


def is_autograder(file: Path) -> bool:
    """Returns whether a file is a zip that `grader_zip` has made. Other autograders have a `setup.sh` too."""
    if not file.is_file():
        return False
    try:
        with zipfile.ZipFile(file) as archive:
            return {"run_autograder", "product/cluster/__init__.py"} <= set(archive.namelist())
    except OSError, zipfile.BadZipFile:
        return False


def grader_zip(options: Sequence[str], key: bytes, labs: Mapping[str, bytes], packages: Sequence[str] = ()) -> bytes:
    """Returns a grader that runs `lab grade` with these options. Its setup installs the `packages` with apt."""
    requirements = [line for line in metadata.requires("capstan") or () if "extra ==" not in line]
    files = {
        "setup.sh": SETUP.encode(),
        "run_autograder": RUN.format(lab=shlex.join(options)).encode(),
        "requirements.txt": "\n".join([*requirements, ""]).encode(),
        "packages.txt": "".join(f"{package}\n" for package in packages).encode(),
        "key": key,
        "product/launch.py": (ROOT / "launch.py").read_bytes(),
        **labs,
    }
    for package in PACKAGES:
        files.update(files_below(ROOT / package, f"product/{package}", "*.py"))
    return zipped(files)
