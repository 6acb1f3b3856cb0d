"""The calls that no seed can repeat, or that hold up all simulated hosts.

For own hosts the simulator names them, and goes on. The grader of labs stops a solution at them.
"""

from typing import NamedTuple


class Forbidden(NamedTuple):
    """One kind of call. `deed` says what it does, with `{}` for the function.

    The grader wraps the `functions`, and watches Python's audit `events`. `patterns` match the names under which the
    same things stand in source code. `in_host` is the remedy for an own host, and `in_core` that for the other labs."""

    deed: str
    in_host: str
    in_core: str
    functions: tuple[str, ...] = ()
    events: tuple[str, ...] = ()
    patterns: tuple[str, ...] = ()


_CLOCKS = ("time", "monotonic", "perf_counter", "process_time", "thread_time", "clock_gettime")
_CALL_AGAIN = "return, and ask to be called again later"
_USE_TIME = "use host.now(), host.monotonic() and asyncio.sleep()"
_USE_TASK = "use asyncio.create_task()"

CLOCK = Forbidden(
    "`{}` reads the machine's clock",
    _USE_TIME,
    "use the time that you are given",
    functions=tuple(f"time.{clock}{suffix}" for clock in _CLOCKS for suffix in ("", "_ns")),
    patterns=("datetime.*.now", "datetime.*.utcnow", "datetime.*.today"),
)
SLEEP = Forbidden("`{}` holds up all hosts", _USE_TIME, _CALL_AGAIN, functions=("time.sleep",))
CHANCE = Forbidden(
    "chance from `{}` does not repeat",
    "use host.random",
    "draw from the `rng` that you are given, or count if the lab gives none",
    functions=("os.urandom",),
    patterns=("random.*", "secrets.*", "uuid.uuid[1467]", "os.getpid", "numpy.random.*"),
)
WAIT = Forbidden(
    "waits, which holds up all hosts",
    "use the class of that name in asyncio",
    _CALL_AGAIN,
    functions=("threading.Condition.wait", "select.select", "signal.pause"),
    patterns=("threading.Lock", "threading.Event", "threading.*Semaphore", "threading.Condition"),
)
THREAD = Forbidden(
    "starts a thread, whose order does not repeat",
    _USE_TASK,
    "do the work in the call",
    functions=("threading.Thread.start", "_thread.start_new_thread"),
    patterns=("threading.*", "_thread.*", "concurrent.futures.*", "asyncio.to_thread"),
)
PROCESS = Forbidden(
    "starts or signals a process",
    _USE_TASK,
    "a solution only computes",
    events=(
        *("os.fork", "os.forkpty", "os.exec", "os.posix_spawn", "os.system"),
        *("subprocess.Popen", "os.kill", "os.killpg", "signal.pthread_kill"),
    ),
    patterns=("multiprocessing.*", "subprocess.*", "asyncio.create_subprocess_*"),
)
SOCKET = Forbidden(
    "opens a socket",
    "use host.send() and host.receive()",
    "return messages, and the shell sends them",
    events=("socket.__new__", "socket.getaddrinfo", "socket.gethostbyname"),
    patterns=(
        *("socket.*", "socketserver.*", "zmq.*", "http.client.*", "urllib.request.*", "requests.*", "grpc.*"),
        *("asyncio.open_connection", "asyncio.start_server"),
    ),
)
WRITE = Forbidden(
    "writes to the file system",
    "use host.disk",
    "return what is to be stored, and print what you want to see",
    events=(
        *("os.mkdir", "os.remove", "os.rename", "os.rmdir", "os.link", "os.symlink"),
        *("os.truncate", "os.chmod", "os.chown", "os.utime", "sqlite3.connect"),
    ),
    patterns=("open",),
)
READ = Forbidden("reads a file", "use host.disk", "all that a solution knows comes in its arguments")

FORBIDDEN = (CLOCK, SLEEP, CHANCE, WAIT, THREAD, PROCESS, SOCKET, WRITE, READ)
"""A name belongs to the first kind that matches it."""
