"""The zip from which Gradescope builds its grader: this very product, a lab or a challenge, and the teacher's key."""

import math
import shlex
import zipfile
from collections.abc import Mapping, Sequence
from importlib import metadata
from pathlib import Path

from capstan.course.labs.archives import files_below, zipped
from capstan.course.labs.definition import COURSE, Lab, shipped_folders
from capstan.course.labs.grading import cpu_seconds
from capstan.course.labs.rubrics import VERSION, Terms
from capstan.course.labs.scenarios import preparing
from cluster.base.installation import LABS_IN_WHEEL, PACKAGES, ROOT

_MOST_MINUTES = 40
"""Gradescope's longest timeout. Source: its manual, "Troubleshooting"."""
_HEADROOM = 2
"""The timeout is so many times the CPU that a solution may use, since the grader computes too."""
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
# A team has several users, and its folder may have been started for any of them.
emails=$("$python" -c 'import json
for user in json.load(open("submission_metadata.json"))["users"]: print(user["email"])')
students=()
while IFS= read -r email; do students+=(--student "$email"); done <<<"$emails"
# Docker forbids namespaces, and not every kernel has Landlock. Another account then keeps solutions from the key.
# Compilers keep their caches in HOME, and that account cannot write to root's.
wrap="env HOME=/home/solution setpriv --reuid solution --regid solution --clear-groups"
can_confine='from cluster.proc.sandbox import jail; raise SystemExit(jail.unavailable() or 0)'
if PYTHONPATH=source/product "$python" -c "$can_confine"; then wrap=; fi
"$python" source/product/launch.py lab grade submission {lab} --key source/key "${{students[@]}}" \\
    --wrap "${{WRAP-$wrap}}" \\
    --gradescope results/results.json || test -s results/results.json
"""


def autograder_zip(lab: Lab, key: bytes, terms: Terms) -> bytes:
    preparing.require_portable(lab)
    labs = dict(files_below(lab.folder, f"lab/{lab.name}"))
    for folder in shipped_folders():
        labs.update(files_below(folder, f"product/{LABS_IN_WHEEL}/{folder.relative_to(COURSE)}"))
    chosen = ["--rubric", terms.rubric] if terms.rubric else []
    if terms.rubric_version != VERSION:
        chosen += ["--rubric-version", str(terms.rubric_version)]
    if terms.lab_version:
        chosen += ["--lab-version", str(terms.lab_version)]
    return grader_zip(["--lab", f"source/lab/{lab.name}", *chosen], key, labs)


def settings_advice(lab: Lab) -> str:
    """Returns the settings under which a slow solution meets the lab's limits before it meets Gradescope's."""
    seconds = cpu_seconds(lab.hidden * lab.cost, lab.search_cost)
    minutes = 10 * math.ceil(_HEADROOM * seconds / 600)
    advice = (
        f"In the assignment's settings, choose at least 1 CPU, 3 GB and a timeout of {min(minutes, _MOST_MINUTES)} "
        f"minutes. A solution may use {seconds} s of CPU, and Gradescope's timeout gives 0 points without feedback."
    )
    if seconds > 60 * _MOST_MINUTES:
        advice += " Gradescope allows no longer timeout, so lower `hidden` or `search` in lab.yaml."
    return advice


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
