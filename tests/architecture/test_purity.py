"""Only the listed modules reach the machine or wait, and only the command line has the terminal."""

import ast
import re
from pathlib import Path

import pytest

from cluster.base.installation import ROOT
from tests.architecture.source import listed, planted, walk, within

REAL_BY_NATURE, SHELLS = listed("real.txt"), listed("shells.txt")
REAL = (
    "os",
    "time",
    "socket",
    "subprocess",
    "signal",
    "threading",
    "zmq",
    "uvloop",
    "ctypes",
    "multiprocessing",
    "selectors",
    "ssl",
    "aiohttp",
    "fcntl",
    "secrets",
    "shutil",
    "tempfile",
)
EFFECTS = ("asyncio", "msgpack", "logging", "uuid")
"""What a shell may use besides, and a pure module may not."""
CLOCKS = ("datetime.datetime.now", "datetime.datetime.utcnow", "datetime.datetime.today", "datetime.date.today")
PROGRAMS = (
    "cluster/base/compiled/build.py",
    "cluster/base/compiled/wheel.py",
    "capstan/course/labs/process/guards.py",
    "capstan/campaign/worker.py",
    "capstan/execution/user_programs/user_function.py",
    "capstan/workloads/own/clients/",
    "cluster/proc/sandbox/launch.py",
    "cluster/supervisor/fork_server.py",
    "cluster/bus/zeromq/network_state.py",  # ends a host's process whose supervisor is gone
    "nodes/addons/dns/",
    "nodes/addons/ingress/",
    "nodes/runtime/programs/",
)
"""These run as processes of their own or in pods, so their output and their exit status are their own too."""
PARSE_OPTIONS = ("capstan/lifecycle/options/options.py", "capstan/lifecycle/options/option_names.py")
PRINTS_NOTICES = "capstan/output/notices.py"
"""The fixture takes the words of `up`, and the Python API warns on standard error."""
TERMINAL = ("click", "sys.exit", "sys.stdout", "sys.stderr", "sys.__stdout__", "sys.__stderr__")
COMMAND_LINE = ("capstan/cli/", "capstan/federation/cli.py", "capstan/browser/prompt.py")
REAL_PROCESSES = ("proc", "kubectl", "clients", "differential", "fidelity", "newer")
"""Folders of tests that need real processes. `newer` has the tests that `make conformance` runs against a cluster."""


def real_uses(module):
    """Where the module reaches the machine: its files, sockets, processes, clock or unseeded random numbers."""
    return [
        f"{module.where}:{line} uses {name}"
        for name, line in module.uses
        if name.partition(".")[0] in REAL or name in CLOCKS or is_unseeded(name)
    ]


def is_unseeded(name):
    return name.startswith("random.") and not within(name, ("random.Random",))


def effects(module):
    return [f"{module.where}:{line} uses {name}" for name, line in module.imports if name.partition(".")[0] in EFFECTS]


def purity_faults(module):
    if module.where.startswith(REAL_BY_NATURE):
        return []
    return real_uses(module) + ([] if module.where in SHELLS else effects(module))


def stale(exceptions, uses, modules):
    """The exceptions below which no module needs one."""
    return [e for e in exceptions if not any(uses(module) for module in modules if module.where.startswith(e))]


def terminal_uses(module):
    """Where the module prints, parses options or exits. A flush, as before a fork, writes nothing of its own."""
    flushed = {(name.removesuffix(".flush"), line) for name, line in module.uses if name.endswith(".flush")}
    found = [
        (line, f"uses {name}")
        for name, line in module.uses
        if within(name, TERMINAL) and (name.removesuffix(".flush"), line) not in flushed
    ]
    for node in walk(ast.parse(module.text)) if re.search(r"\b(print|SystemExit)\b", module.text) else ():
        if any(type(child) is ast.Name and child.id == "print" for child in ast.iter_child_nodes(node)):
            found.append((getattr(node, "lineno", 0), "prints"))
        elif type(node) is ast.Raise and node.exc and ast.unparse(node.exc).startswith("SystemExit"):
            found.append((node.lineno, "exits"))
    return [f"{module.where}:{line} {what}" for line, what in found]


def test_the_library_leaves_the_terminal_to_the_command_line(modules):
    exceptions = (*PROGRAMS, *PARSE_OPTIONS, PRINTS_NOTICES)
    library = [module for module in modules if not module.where.startswith((*COMMAND_LINE, *exceptions))]
    wrong = [use for module in library for use in terminal_uses(module)]
    assert not wrong, "\n".join(wrong)
    assert stale(exceptions, terminal_uses, modules) == []
    uses = [use for module in modules if module.where in PARSE_OPTIONS for use in terminal_uses(module)]
    assert uses
    assert [use for use in uses if " uses click" not in use or "echo" in use] == []
    for line in (
        "import click",
        "from click import echo",
        "print('done')",
        "say = print",
        "import sys; sys.exit(1)",
        "import sys; sys.stderr.write('done')",
        "from sys import stdout",
        "raise SystemExit(2)",
    ):
        assert terminal_uses(planted("cluster/base/units.py", line)), line
    assert not terminal_uses(planted("cluster/base/units.py", "import sys; sys.stdout.flush()"))


def test_every_module_is_pure_unless_it_is_listed(modules):
    wrong = [fault for module in modules for fault in purity_faults(module)]
    assert not wrong, "\n".join(wrong)


def test_every_exception_to_purity_is_needed(modules):
    assert stale(SHELLS, effects, modules) == []
    assert [shell for shell in SHELLS if shell.startswith(REAL_BY_NATURE)] == []
    assert stale(REAL_BY_NATURE, real_uses, modules) == []
    assert stale(("store/raft/log.py", "gone.py"), effects, modules) == ["store/raft/log.py", "gone.py"]


@pytest.mark.parametrize(
    "line",
    [
        "from datetime import datetime; datetime.now()",
        "from datetime import datetime as moment; clock = moment.utcnow",
        "import datetime; datetime.datetime.now()",
        "from datetime import date; date.today()",
        "from random import choice",
        "import random as r; r.random()",
        "from random import SystemRandom",
        "from time import monotonic",
        "def late():\n    import os",
        "import importlib; importlib.import_module('socket')",
        "import asyncio",
        "from uuid import uuid4",
    ],
)
def test_a_planted_impurity_is_found(line):
    assert purity_faults(planted("cluster/controllers/statefulset/controller.py", line))


def test_a_shell_may_wait_but_not_read_the_wall_clock():
    assert not purity_faults(planted("store/member.py", "import asyncio; from random import Random; Random(1)"))
    assert purity_faults(planted("store/member.py", "from datetime import datetime; datetime.now()"))


def test_tests_without_real_processes_do_not_sleep_on_the_wall_clock():
    for path in sorted((ROOT / "tests").rglob("*.py")):
        if set(REAL_PROCESSES) & set(path.relative_to(ROOT / "tests").parts) or path == Path(__file__):
            continue
        text = path.read_text()
        for node in ast.walk(ast.parse(text)) if "sleep" in text else ():
            if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
                assert (node.value.id, node.attr) != ("time", "sleep"), f"{path.relative_to(ROOT)}:{node.lineno} sleeps"
