"""Compiles the cores with mypyc. `make cores`, `capstan compile` and the build of a compiled wheel run this program.

What compiled code does otherwise than plain Python: it checks annotations as it runs, turns an int into a float where
one is declared, believes mypy that a call leaves a narrowed attribute as it was, and makes a list of a generator
expression. tests/sim/test_compiled.py compares the two.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import chdir
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from cluster.base.compiled import LIBRARY, MANIFEST, PLAIN, SUFFIX, VARIABLE, checksum, obstacle
from cluster.base.installation import ROOT

CORES = {
    "cluster/api/schemas": "walkers",
    "cluster/bus": "rpc rpc_batching signs_of_life stream wire",
    "cluster/faults": "hindrances ruleset",
    "cluster/journal": "raft_summary",
    "cluster/journal/decisions": "failed_requests values",
    "cluster/sim": "disk host loop owner",
    "store": "codec duties member",
    "store/client": "client requests router",
    "store/mvcc": "history leases lessor rows space transactions watchers",
    "store/raft": "adaptive_timeout confchange config decisions election follower leader log messages node "
    "progress quorum read_index state",
    "store/server": "admin_service commands gathering kv_service maintenance pending sessions snapshotter switches "
    "state_machine storage term_guard watch_service",
    "store/wal": "format log records",
}
SOURCES = [f"{folder}/{name}.py" for folder, names in CORES.items() for name in names.split()]
MYPY = ("--config-file=", "--explicit-package-bases", "--ignore-missing-imports", "--follow-imports=silent")
FLAGS = ("-O1", "-g0", "-w", "-DNDEBUG", "-fwrapv", "-fno-plt", "-fvisibility=hidden", "-ffp-contract=off")
"""The code mostly calls the interpreter, so -O2 would make it only 2 % faster, and take half as long again to compile.
The last flag keeps floats as the interpreter's to the bit, also on processors that multiply and add in one step."""


def missing_from_system() -> str:
    """Returns what compiling needs and no Python package brings, or "" if all of that is here."""
    missing = []
    if not shutil.which(compiler := _command("CC")[0]):
        missing.append(f"there is no C compiler {compiler!r} (Debian: gcc and libc6-dev; macOS: Xcode's tools)")
    if not Path(sysconfig.get_path("include"), "Python.h").exists():
        python = f"python{sysconfig.get_python_version()}"
        missing.append(f"Python's headers are missing (Debian: {python}-dev; Fedora: {python}-devel)")
    return ", and ".join(missing)


def missing_tool() -> str:
    return missing_from_system() or ("" if find_spec("mypyc") else "mypy is not installed")


def build() -> None:
    """An interrupted build leaves the earlier library, or none."""
    from mypyc.build import mypycify

    manifest = "".join(f"{checksum(ROOT / name)} {name}\n" for name in _dependencies())
    with TemporaryDirectory() as work, chdir(ROOT), ThreadPoolExecutor(os.cpu_count()) as pool:
        arguments = [*MYPY, f"--cache-dir={os.devnull}", *SOURCES]
        extensions = mypycify(arguments, multi_file=True, target_dir=work, group_name="capstan_cores")
        objects = [[pool.submit(_compile, each, source) for source in each.sources] for each in extensions]
        made = [Path(work, each.name + SUFFIX) for each in extensions]
        for path, parts in zip(made, objects, strict=True):
            _run("LDSHARED", [*(part.result() for part in parts), "-o", str(path)])
        LIBRARY.mkdir(exist_ok=True)
        for old in (LIBRARY / MANIFEST, *LIBRARY.glob(f"*{SUFFIX}")):
            old.unlink(missing_ok=True)  # not overwritten: a running cluster has them mapped
        for path in made:
            shutil.copy(path, LIBRARY)
        (LIBRARY / "sources.new").write_text(manifest)
        (LIBRARY / "sources.new").replace(LIBRARY / MANIFEST)


def _dependencies() -> list[str]:
    """The cores, this recipe, and the modules whose annotations the cores rely on."""
    text = "".join((ROOT / name).read_text("utf-8") for name in SOURCES)
    imported = {f"{module.replace('.', '/')}.py" for module in re.findall(r"^from (\S+) import", text, re.MULTILINE)}
    return sorted(name for name in {*SOURCES, *imported, "cluster/base/compiled/build.py"} if (ROOT / name).exists())


def _compile(extension: Any, source: str) -> str:
    folders = (*extension.include_dirs, sysconfig.get_path("include"), sysconfig.get_path("platinclude"))
    flags = [*extension.extra_compile_args, *FLAGS, "-fPIC", *(f"-I{folder}" for folder in folders)]
    _run("CC", [*flags, "-c", source, "-o", f"{source}.o"])
    return f"{source}.o"


def _command(name: str) -> list[str]:
    return shlex.split(os.environ.get(name) or sysconfig.get_config_var(name) or "cc")


def _run(command: str, arguments: Sequence[str]) -> None:
    subprocess.run([*_command(command), *arguments], check=True)


def main() -> None:
    """Compiles the cores, unless they are up to date. `--list` only prints the files of a library that is."""
    if os.environ.get(VARIABLE) == PLAIN:
        return
    if sys.argv[1:] == ["--list"]:
        for path in () if obstacle() else (ROOT / LIBRARY).glob(f"*{SUFFIX}*"):
            print(LIBRARY / path.name)
        return
    if not obstacle():
        return
    if why := missing_tool():
        print(f"The cores stay plain Python: {why}.")
        return
    print(f"Compiling {len(SOURCES)} modules, which takes a minute or two.", flush=True)
    try:
        build()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"The cores could not be compiled ({VARIABLE}={PLAIN} does without): {error}")


if __name__ == "__main__":
    main()
