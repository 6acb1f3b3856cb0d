"""Installs the clone with one of its extras into a virtual environment, in the versions of tests/constraints.txt.

The Makefile calls it as `python3 -m tests.install [EXTRA]`, with any Python, so it checks that Python first.
"""

import sys
from pathlib import Path

import launch

if __name__ == "__main__":
    launch._leave_old_python("-m", "tests.install")
    from capstan.cli.startup.installer import Environment, errors_as_exit

    with errors_as_exit():
        Environment(Path(launch._VENV)).install(*sys.argv[1:], pip_options=("--constraint", "tests/constraints.txt"))
