"""Where Capstan's own files lie, in a checkout and in an installed wheel."""

import os
from pathlib import Path

ROOT = Path(__file__).absolute().parents[2]
"""The folder of `launch.py` and of the packages."""
EMULATOR = ("cluster", "nodes", "store")
PACKAGES = ("capstan", *EMULATOR)
SCENARIOS_IN_WHEEL, LABS_IN_WHEEL = "cluster/scenarios", "cluster/labs/course"


def shipped(in_wheel: str, in_checkout: str) -> Path:
    """Returns a folder that a checkout has at its top, and a wheel inside a package."""
    root = ROOT.resolve()
    return root / in_wheel if (root / in_wheel).is_dir() else root / in_checkout


def python_path() -> str:
    """Returns the PYTHONPATH with which another Python finds these packages, wherever it works."""
    return os.pathsep.join(filter(None, (str(ROOT), os.environ.get("PYTHONPATH"))))
