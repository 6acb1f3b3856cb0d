"""Asks for the compiler's packages only if the cores are to be compiled. All else is in pyproject.toml."""

import os
from runpy import run_path

from setuptools import setup

if os.environ.get("CAPSTAN_CORES") == "compiled":
    setup(setup_requires=list(run_path(os.path.abspath("cluster/_base/compiled/__init__.py"))["COMPILER"]))
else:
    setup()
