"""Imports modules from memory, and runs the page. The worker executes this file before anything else.

A bundle is a marshalled dict of files by their paths, compressed with zstd. A module in it is source or byte code.
"""

import asyncio
import gc
import json
import marshal
import os
import signal
import sys
import warnings
from collections.abc import Callable, Mapping, Sequence
from compression import zstd
from functools import partial
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any, NoReturn

ROOT, HOME = "/capstan", "/home/you"
ABSENT = (
    *("aiohttp", "cryptography", "dns", "h2", "hpack", "inotify_simple", "jwt", "prometheus_client", "psutil"),
    *("re2", "uvloop", "yarl", "zmq", "fcntl", "grp", "pty", "pwd", "resource", "termios", "tty"),
)
"""Modules that some of Capstan's import, and that a simulated cluster has no use for."""


class _Absent(type):
    """Any name of such a module. It can be imported, subclassed, caught and taken for a flag, but not called."""

    def __getattr__(cls, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        return _Absent(f"{cls.__name__}.{name}", (Exception,), {})

    def __or__(cls, other: object) -> Any:
        return cls

    def __index__(cls) -> int:
        return 0

    def __call__(cls, *args: Any, **kwargs: Any) -> NoReturn:
        from cluster.base.errors import UsageError

        raise UsageError(f"this needs {cls.__name__}, which a browser lacks", remedy="install Capstan for it")


def _stand_ins(module: str) -> dict[str, Any]:
    """Returns the names of an absent module that the page's commands need, and that therefore work."""
    if module == "resource":  # files are in memory, and any number of them can be open
        return {"RLIM_INFINITY": -1, "getrlimit": lambda kind: (-1, -1)}
    if module == "cryptography.hazmat.primitives.ciphers.aead":
        from capstan.browser.pyodide.aes_gcm import AESGCM

        return {"AESGCM": AESGCM}
    return {}


class AbsentModules(Loader):
    """Finds and loads the modules of ABSENT."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        return ModuleSpec(name, self, is_package=True) if name.partition(".")[0] in ABSENT else None

    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__getattr__"] = partial(_Absent.__getattr__, _Absent(module.__name__, (), {}))
        vars(module).update(_stand_ins(module.__name__))


MODULES: dict[str, bytes] = {}
"""The source or byte code of each, by its path below ROOT."""
IMPORTED: list[str] = []
_elsewhere: dict[str, str] = {}
"""The bundle of each module that is not in the first one."""
_download: Callable[[str], bytes] | None = None


class _Module(Loader):
    def __init__(self, file: str) -> None:
        self._file = file

    def exec_module(self, module: ModuleType) -> None:
        if self._file not in MODULES and _download is not None:
            add_bundle(_download(_elsewhere[self._file]))
        IMPORTED.append(self._file)
        data, path = MODULES[self._file], f"{ROOT}/{self._file}"
        code = marshal.loads(data) if path.endswith(".pyc") else compile(data, path, "exec", dont_inherit=True)
        exec(code, vars(module))


class _Folder:
    """Finds the modules of one folder below ROOT. Raises ImportError for any other, as a hook for paths does."""

    def __init__(self, path: str) -> None:
        if not f"{path}/".startswith(f"{ROOT}/"):
            raise ImportError(path)
        self._path = path

    def find_spec(self, name: str, target: ModuleType | None = None) -> ModuleSpec | None:
        whole = f"{self._path}/{name.rpartition('.')[2]}"
        stem = whole.removeprefix(f"{ROOT}/")
        for file in (f"{stem}.pyc", f"{stem}/__init__.pyc", f"{stem}.py", f"{stem}/__init__.py"):
            if file in MODULES or file in _elsewhere:
                spec = ModuleSpec(name, _Module(file), origin=f"{ROOT}/{file.removesuffix('c')}")
                spec.submodule_search_locations = [whole] if "/__init__." in file else None
                spec.has_location = True
                return spec
        return None


def add_files(files: Mapping[str, bytes]) -> None:
    for path, data in files.items():
        if path.endswith((".py", ".pyc")):
            MODULES[path] = data
        elif path == "index":
            _elsewhere.update(marshal.loads(data))
        else:
            os.makedirs(os.path.dirname(f"{ROOT}/{path}"), exist_ok=True)
            with open(f"{ROOT}/{path}", "wb") as file:
                file.write(data)


def add_bundle(compressed: bytes) -> None:
    add_files(marshal.loads(zstd.decompress(compressed)))


def install(download: Callable[[str], bytes] | None) -> None:
    """Lets imports find the bundles. `download` returns the bundle of a name, and blocks meanwhile."""
    global _download
    _download = download
    sys.meta_path.insert(0, AbsentModules())
    sys.path_hooks.insert(0, _Folder)
    sys.path.append(ROOT)
    vars(os).setdefault("geteuid", os.getuid)
    os.makedirs(HOME, exist_ok=True)
    os.chdir(HOME)
    warnings.filterwarnings("ignore", module="google_crc32c")  # that it is pure Python here
    asyncio._set_running_loop(None)
    gc.disable()  # the simulated world collects garbage itself, when that cannot change the run


class Worker:
    """What the worker's JavaScript calls. `send` gets the state's changes, and `answer` answers numbered requests."""

    def __init__(self, release: str, send: Callable[[str], None], answer: Callable[[int, str], None]) -> None:
        from capstan.browser.page import Page
        from capstan.browser.worker_loop import WorkerLoop

        self._loop, self._answer = WorkerLoop(), answer
        self._tasks: set[asyncio.Task[None]] = set()
        self._begin_turn: Callable[[], None] = lambda: None

        def begin() -> None:
            self._page = Page(release, self._loop.is_idle, send)

        self._loop.call_soon(begin)

    def watch(self, report: Callable[[str], None]) -> int:
        """Returns the signal that makes it look for a host that blocks. `report` gets the verdict."""
        from capstan.browser.blocked_hosts import BlockedHosts

        blocked = BlockedHosts(report)
        self._begin_turn = blocked.begin_turn
        signal.signal(signal.SIGUSR1, blocked.look)
        return int(signal.SIGUSR1)

    def request(self, number: int, operation: str, body: str) -> None:
        self._tasks.add(task := self._loop.create_task(self._serve(number, operation, body)))
        task.add_done_callback(self._tasks.discard)

    async def _serve(self, number: int, operation: str, body: str) -> None:
        try:
            text = (await self._page.answer(operation, json.loads(body))).decode()
        except Exception as error:
            sys.excepthook(type(error), error, error.__traceback__)
            text = json.dumps({"error": f"a bug: {type(error).__name__}: {error}"})
        self._answer(number, text)

    def run(self) -> float | None:
        """Returns the seconds after which it wants to run again."""
        asyncio._set_running_loop(None)
        self._begin_turn()
        return self._loop.run_for_a_moment()
