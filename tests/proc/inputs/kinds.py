"""Every kind of file that a scenario can name, and a project that has them all."""

import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

PASSWORD = "kept-Zq81-password"
"""Each file has it in a comment."""


@dataclass(frozen=True)
class Kind:
    """`stated` is its part of a scenario, and `covers` are the types or fields of the schema that name it so."""

    covers: tuple[str, ...]
    stated: Mapping[str, Any]
    files: Mapping[str, str]
    needs: set[str] = field(default_factory=set)
    is_code: bool = True


def _config_map(name: str) -> str:
    return f"{{apiVersion: v1, kind: ConfigMap, metadata: {{name: {name}}}, data: {{a: b}}}}\n"


HOST = """
import asyncio
from host_part import N

async def run(host):
    host.show(n=N)
    while True:
        host.decide("tick", n=N)
        await asyncio.sleep(0.2)
"""
RULE = """
from rule_part import N

def ones(states):
    return all(state["n"] == N for state in states.values())
"""
JUDGE = """
def judge(run):
    from package.part import N
    return {"verdict": "ok", "reason": "fine", "measures": {"n": N}}
"""
COMMAND = """
import json, pathlib
from command_part import N
pathlib.Path(__file__).with_name("data.txt").read_text()
print(json.dumps({"verdict": "ok", "reason": "fine", "measures": {"n": N}}))
"""
GENERATOR = """
from itertools import count
from generator_part import N

def operations(given):
    for number in count(N):
        yield {"f": "write", "key": "k", "value": number}
"""
CLIENT = """
import json, pathlib, sys
from client_part import N
for number, line in enumerate(sys.stdin):
    request, file, value = json.loads(line), pathlib.Path("register.json"), False
    if request["f"] == "write":
        file.write_text(json.dumps(request["value"]))
    elif request["f"] == "read":
        value = json.loads(file.read_text()) if file.exists() else None
    print(json.dumps({"id": request["id"], "type": "ok", "value": value}), flush=True)
    if number >= 4 * N and file.exists():
        break  # so it is started again, but not before it has answered a write
"""
_N = "N = 1\n"
_SCHEDULER = "{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration}\n"
_RESTART = {"at": "0.3s", "kill": "mine-0", "for": "0.15s"}

KINDS = {
    "manifest": Kind(
        ("objects",),
        {"cluster": {"objects": ["one.yaml"]}},
        {"manifests/one.yaml": _config_map("one")},
        {"cluster"},
        False,
    ),
    "folder of manifests": Kind(
        ("objects",), {"cluster": {"objects": ["app"]}}, {"app/two.yaml": _config_map("two")}, {"cluster"}, False
    ),
    "manifest of a step": Kind(
        ("object",),
        {"timeline": [{"at": "0.1s", "apply": "late.yaml"}]},
        {"late.yaml": _config_map("late")},
        {"cluster"},
        False,
    ),
    "scheduler": Kind(
        ("scheduler",), {"cluster": {"scheduler": "ours.yaml"}}, {"ours.yaml": _SCHEDULER}, {"cluster"}, False
    ),
    "samples": Kind(
        ("distribution",),
        {"cluster": {"latency": {"samples": "ping.txt", "unit": "ms"}}},
        {"ping.txt": "0.5\n0.7\n"},
        set(),
        False,
    ),
    "host": Kind(
        ("addedHosts",),
        {"cluster": {"add": {"mine": "host.py:run"}}, "timeline": [_RESTART]},
        {"host.py": HOST, "host_part.py": _N},
    ),
    "rule": Kind(
        ("invariant.run", "eventually.run"),
        {"checks": [{"invariant": {"run": "rule.py:ones"}}, {"eventually": {"run": "rule.py:ones"}}]},
        {
            "rule.py": RULE,
            "rule_part.py": _N,
        },
    ),
    "check": Kind(
        ("program",),
        {"checks": [{"own": {"run": "judge.py:judge", "name": "function"}}]},
        {"judge.py": JUDGE, "package/__init__.py": "", "package/part.py": _N},
    ),
    "check as a command": Kind(
        ("program",),
        {"checks": [{"own": {"run": ["tools/command.py"], "name": "script"}}]},
        {"tools/command.py": COMMAND, "tools/command_part.py": _N},
    ),
    "check as a module": Kind(
        ("program",),
        {"checks": [{"own": {"run": [sys.executable, "-m", "module"], "name": "module"}}]},
        {"module.py": """print('{"verdict": "ok", "reason": "fine"}')\n"""},
    ),
    "executable": Kind(
        ("program",),
        {"checks": [{"own": {"run": ["./verdict"], "name": "executable"}}]},
        {"verdict": """#!/bin/sh\necho '{"verdict": "ok", "reason": "fine"}'\n"""},
    ),
    "generator": Kind(
        ("program",),
        {"workloads": [{"type": "register", "clients": 1, "generator": "generator.py:operations"}]},
        {"generator.py": GENERATOR, "generator_part.py": _N},
        {"store"},
    ),
    "client": Kind(
        ("client", "CLIENT.command"),
        {
            "workloads": [
                {
                    "type": "register",
                    "name": "own",
                    "clients": 1,
                    "keys": 1,
                    "rate": 40,
                    "client": {"command": ["client.py"]},
                }
            ]
        },
        {"client.py": CLIENT, "client_part.py": _N},
        {"store", "proc"},
    ),
    "command of a workload": Kind(
        ("command.command",),
        {"workloads": [{"type": "command", "clients": 1, "timeout": "5s", "options": {"command": ["sh", "probe.sh"]}}]},
        {"probe.sh": "true\n"},
        {"cluster", "proc"},
    ),
}

EDITOR = """
import os, pathlib

async def run(host, files, deletes):
    for file in map(pathlib.Path, files):
        if deletes:
            file.unlink(missing_ok=True)
        else:
            (draft := file.with_name(f"draft-{os.getpid()}")).write_text("(: spoiled\\n")
            draft.chmod(0o755)
            draft.replace(file)
"""
"""A host that does what its user might do while the first run begins."""


def merged(first: Any, second: Any) -> Any:
    if isinstance(first, Mapping):
        return {**first, **{key: merged(first[key], each) if key in first else each for key, each in second.items()}}
    return [*first, *second] if isinstance(first, list) else second


def kinds_for(*has: str) -> list[Kind]:
    return [kind for kind in KINDS.values() if kind.needs <= set(has)]


def write_project(folder: Path, kinds: Iterable[Kind], stated: Mapping[str, Any], edit: str = "") -> list[Path]:
    """Writes s.yaml, and returns the files that it names. The first run will "spoil" or "delete" them on request."""
    document, files = {"capstan": 1, "duration": "0.8s", "settle": "0.2s"}, {}
    for kind in kinds:
        document = merged(document, kind.stated)
        files |= {folder / name: f"{text}# {PASSWORD}\n" for name, text in kind.files.items()}
    for file, text in {**files, folder / "tools/data.txt": "", folder / "editor.py": EDITOR}.items():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755 if text.startswith("#!") else 0o644)
    if edit:
        editor = {"run": "editor.py:run", "args": {"files": list(map(str, files)), "deletes": edit == "delete"}}
        document = merged(document, {"cluster": {"add": {"editor": editor}}})
    document = merged(document, stated)
    if document.get("cluster", {}).get("only") != "hosts":
        document = merged({"cluster": {"profile": "fast"}}, document)
    (folder / "s.yaml").write_text(yaml.safe_dump(document))
    return list(files)
