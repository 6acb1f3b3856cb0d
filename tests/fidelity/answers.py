"""Asks a command of Capstan about manifests, in a process and a folder of its own."""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

from capstan.survival.application.yaml_files import to_yaml

_LAUNCHER = Path(__file__).with_name("gates.py")


def answer_for(objects, command, *options):
    """Returns the command's JSON for the simulator. The path of the manifests comes after the `options`."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "app.yaml").write_text("---\n".join(map(to_yaml, objects)))
        words = [command, "--world", "sim", "--jobs", "1", "-o", "json", *map(str, options), "app.yaml"]
        done = subprocess.run([sys.executable, _LAUNCHER, *words], cwd=folder, capture_output=True, text=True)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)
