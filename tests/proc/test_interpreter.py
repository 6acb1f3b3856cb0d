"""A program that uses Capstan keeps its interpreter as it was.

The program below looks at every attribute of every module of the standard library that it has loaded, so a new patch
is noticed without a new row here."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = """
import asyncio, builtins, collections, dataclasses, enum, functools, gc, importlib, inspect, json, linecache, logging
import os, pdb, random, signal, socket, subprocess, sys, threading, time, traceback, types, typing, warnings

def functions():
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] in sys.stdlib_module_names:
            for attribute, value in list(vars(module).items()):
                if callable(value):
                    yield f"{name}.{attribute}", value

def settings():
    return {
        "path_hooks": list(sys.path_hooks),
        "path": list(sys.path),
        "streams": (sys.stdin, sys.stdout, sys.stderr),
        "tracing": (sys.gettrace(), sys.getprofile()),
        "limits": (sys.getrecursionlimit(), sys.getswitchinterval()),
        "gc": (gc.isenabled(), gc.get_threshold(), gc.get_freeze_count(), list(gc.callbacks)),
        "signals": {number: signal.getsignal(number) for number in signal.valid_signals()},
        "logging": (logging.root.level, list(logging.root.handlers), logging.root.manager.disable),
        "environment": dict(os.environ),
        "folder": os.getcwd(),
    }

before, was, finders = dict(functions()), settings(), list(sys.meta_path)

import capstan

for name in capstan.__all__:
    getattr(capstan, name)
with capstan.Cluster.simulated(masters=1, workers=1, add={"own": "own.py:run"}) as cluster:
    cluster.sleep(1)
capstan.run("scenario.yaml", world="sim")

now = dict(functions())
changed = [name for name, value in before.items() if now.get(name) is not value]
changed += [name for name, value in settings().items() if value != was[name]]
ours = [finder for finder in sys.meta_path if type(finder).__module__.startswith(("cluster", "capstan"))]
print(json.dumps({"changed": changed, "finders": [type(each).__module__ for each in ours]}))
"""
OWN = "import logging\nasync def run(host):\n    logging.warning('up')\n    host.decide('up')\n"
SCENARIO = "{capstan: 1, cluster: {only: hosts, add: {own: own.py:run}}, duration: 1s, checks: [faults-hit]}"


def python(*arguments, cwd):
    environment = {"PYTHONPATH": str(ROOT), "HOME": str(cwd), "PATH": "/usr/bin:/bin"}
    done = subprocess.run([sys.executable, *arguments], cwd=cwd, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_a_program_that_uses_capstan_keeps_its_interpreter(tmp_path):
    (tmp_path / "own.py").write_text(OWN)
    (tmp_path / "scenario.yaml").write_text(SCENARIO)
    (tmp_path / "program.py").write_text(PROGRAM)
    found = json.loads(python("-m", "program", cwd=tmp_path).splitlines()[-1])
    assert found == {"changed": [], "finders": []}
