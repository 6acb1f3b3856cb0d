"""The zip from which Gradescope builds its grader: this very product, one lab, and the teacher's key."""

from __future__ import annotations

import io
import shlex
import zipfile
from collections.abc import Iterator
from importlib import metadata
from pathlib import Path

from cluster.labs.definition import COURSE, Lab, shipped_folders

SETUP = """\
#!/bin/bash
set -eu
cd "$(dirname "$0")"
python=python3
$python -c 'import sys; sys.exit(sys.version_info < (3, 11))' || python=python3.11
apt-get update
apt-get install -y "$python" "$python-venv"
$python -m venv /opt/capstan
/opt/capstan/bin/pip install -r requirements.txt
/opt/capstan/bin/python -m compileall -q product
useradd --system solution
chmod -R a+rX . /opt/capstan
chmod a+x ..
chmod -R go-rwx key lab product/cluster/labs/course
"""
RUN = """\
#!/bin/bash
set -eu
cd "${{AUTOGRADER:-/autograder}}"
python="${{PYTHON:-/opt/capstan/bin/python}}"
chmod go-rwx results
student=$("$python" -c 'import json; print(json.load(open("submission_metadata.json"))["users"][0]["email"])')
"$python" source/product/capstan lab grade submission --lab {lab} --key source/key --student "$student" \\
    --wrap "${{WRAP-setpriv --reuid solution --regid solution --clear-groups}}" \\
    --gradescope results/results.json || test -s results/results.json
"""


def autograder_zip(lab: Lab, key: bytes) -> bytes:
    root = Path(__file__).parents[2]
    requirements = [line for line in metadata.requires("capstan") or () if "extra ==" not in line]
    files = {
        "setup.sh": SETUP.encode(),
        "run_autograder": RUN.format(lab=shlex.quote(f"source/lab/{lab.name}")).encode(),
        "requirements.txt": "\n".join([*requirements, ""]).encode(),
        "key": key,
        "product/capstan": (root / "launch.py").read_bytes(),
        **dict(_tree(lab.folder, f"lab/{lab.name}", "*")),
    }
    for package in ("cluster", "store", "nodes"):
        files.update(_tree(root / package, f"product/{package}", "*.py"))
    for folder in shipped_folders():
        files.update(_tree(folder, f"product/cluster/labs/course/{folder.relative_to(COURSE)}", "*"))
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if content.startswith(b"#!") else 0o100644) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return data.getvalue()


def _tree(folder: Path, name: str, pattern: str) -> Iterator[tuple[str, bytes]]:
    for path in sorted(folder.rglob(pattern)):
        inside = path.relative_to(folder)
        if path.is_file() and not {"__pycache__", ".git"} & set(inside.parts):
            yield f"{name}/{inside}", path.read_bytes()
