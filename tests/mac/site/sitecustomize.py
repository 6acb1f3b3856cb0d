"""Makes this Python look like one on macOS. The kernel stays Linux, so kqueue and Apple's libraries are not imitated.

- `sys.platform` is "darwin", and the names in lacking.txt are gone. The C library offers only two of Apple's calls.
- There is no /proc, /sys or /dev/shm, except for psutil, which has other means on a Mac.
- The only address is 127.0.0.1. ZeroMQ binds outside of Python, so a test has to look at its sockets.
- A unix socket has a path of at most 103 bytes, no abstract name, and a small buffer.
- A shell allows 256 open files, and a process may ask for 10,240.
- A fork without exec fails, where a Mac might crash some time later.
- Calls that both systems have behave as mac_traits.py says.
"""

import _socket
import errno
import os
import posix
import sys
from functools import wraps
from importlib.machinery import BuiltinImporter, PathFinder, SourceFileLoader
from types import ModuleType

ABSENT = ("/proc/", "/sys/", "/dev/shm/")
SHELL_FILES, OPEN_MAX = 256, 10_240
SOCKET_PATH, SOCKET_BUFFER = 103, 8192
F_FULLFSYNC, SOL_LOCAL, LOCAL_PEERPID = 51, 0, 2
STARTED = "CAPSTAN_IMITATED_MAC"
KEEPIDLE, PEERCRED = _socket.TCP_KEEPIDLE, _socket.SO_PEERCRED
HERE = os.path.dirname(__file__)
with open(os.path.join(HERE, "lacking.txt")) as file:
    LACKING = {module: names for module, *names in map(str.split, file)}
traits = ModuleType("mac_traits")  # loaded by its path, so that another sitecustomize can run this file
SourceFileLoader(traits.__name__, os.path.join(HERE, "mac_traits.py")).exec_module(traits)
TRAITS = traits.chosen()


def fail(number, *path):
    raise OSError(number, os.strerror(number), *path)


def may_read_proc():
    frame = sys._getframe()
    while frame is not None and not frame.f_globals.get("__name__", "").startswith(("psutil", "mac_traits")):
        frame = frame.f_back
    return frame is not None


def check_path(path=None, *_):
    if isinstance(path, str | bytes | os.PathLike) and f"{os.fsdecode(path)}/".startswith(ABSENT):
        if not may_read_proc():
            fail(errno.ENOENT, path)


def check_address(sock, address):
    if sock.family == _socket.AF_UNIX and address:
        path = os.fsencode(address)
        if len(path) > SOCKET_PATH:
            raise OSError("AF_UNIX path too long")
        if path.startswith(b"\0"):
            fail(errno.ENOENT)
        check_path(path)
    elif sock.family == _socket.AF_INET and address and address[0].startswith("127.") and address[0] != "127.0.0.1":
        fail(errno.EADDRNOTAVAIL)


def refuse_fork():
    raise AssertionError("a fork without exec is not safe on macOS")


CHECKS = {
    **dict.fromkeys(("open", "os.listdir", "os.scandir", "os.chmod"), check_path),
    **dict.fromkeys(("socket.bind", "socket.connect", "socket.sendto"), check_address),
    "os.fork": refuse_fork,
}


def audit(event, arguments):
    if event in CHECKS:
        CHECKS[event](*arguments)


def adapt_os(module):
    def checked(function):
        @wraps(function)
        def call(path, *more, **options):
            check_path(path)
            return function(path, *more, **options)

        for abilities in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
            if function in abilities:
                abilities.add(call)
        return call

    for name in ("stat", "lstat", "readlink"):  # these raise no audit event
        setattr(module, name, checked(getattr(module, name)))
    module.__all__[:] = [name for name in module.__all__ if hasattr(module, name)]
    module.process_cpu_count = module.cpu_count  # as `os` defines it where there is no sched_getaffinity


def adapt_socket(module):
    create, get = module.socket.__init__, module.socket.getsockopt

    def __init__(self, family=-1, type=-1, proto=-1, fileno=None):
        create(self, family, type, proto, fileno)
        if family == _socket.AF_UNIX and (fileno is None or sys._getframe(1).f_globals is vars(module)):
            self.setsockopt(_socket.SOL_SOCKET, _socket.SO_SNDBUF, SOCKET_BUFFER // 2)  # Linux doubles it

    def getsockopt(self, level, option, *size):
        if (level, option) == (SOL_LOCAL, LOCAL_PEERPID) and self.family == _socket.AF_UNIX:
            return int.from_bytes(get(self, _socket.SOL_SOCKET, PEERCRED, 4), sys.byteorder)
        return get(self, level, option, *size)

    module.socket.__init__, module.socket.getsockopt, module.TCP_KEEPALIVE = __init__, getsockopt, KEEPIDLE
    module.__all__[:] = [name for name in module.__all__ if hasattr(module, name)]


def adapt_fcntl(module):
    control = module.fcntl
    module.F_FULLFSYNC = F_FULLFSYNC
    module.fcntl = lambda fd, what, *more: os.fsync(fd) or 0 if what == F_FULLFSYNC else control(fd, what, *more)


def adapt_resource(module):
    set_limit = module.setrlimit

    def setrlimit(which, limits):
        if which == module.RLIMIT_NOFILE and not 0 <= limits[0] <= OPEN_MAX:
            raise ValueError("current limit exceeds maximum limit")
        set_limit(which, limits)

    module.setrlimit = setrlimit


def adapt_ctypes(module):
    look_up = module.CDLL.__getitem__

    def __getitem__(self, name):
        if self is not module.pythonapi and (self._name is None or self._name.startswith("libc.")):
            if name in traits.SYSTEM_LIBRARY:
                return traits.SYSTEM_LIBRARY[name]
            raise AttributeError(f"dlsym(RTLD_DEFAULT, {name}): symbol not found")
        return look_up(self, name)

    module.CDLL.__getitem__ = __getitem__


def adapt_psutil(module):
    def net_connections(kind="inet"):
        raise module.AccessDenied  # on macOS that takes root

    module.net_connections, status = net_connections, module.Process.status
    module.Process.status = lambda self: status(self).replace("sleeping", "running")  # as in the kernel's table there
    for name in ("cpu_affinity", "cpu_num", "io_counters", "ionice", "memory_maps", "rlimit"):
        if name in vars(module.Process):
            delattr(module.Process, name)


ADAPTERS = {name.removeprefix("adapt_"): value for name, value in dict(vars()).items() if name.startswith("adapt_")}
ADAPTED = {*LACKING, *ADAPTERS, *(name for trait in TRAITS for name in trait)}


def adapt(module):
    for name in LACKING.get(module.__name__, ()):
        vars(module).pop(name, None)
    if module.__name__ in ADAPTERS:
        ADAPTERS[module.__name__](module)
    for trait in TRAITS:
        if module.__name__ in trait:
            trait[module.__name__](module)


class AdaptingLoader:
    """Loads a module as on Linux, for which it was built, and then adapts it."""

    def __init__(self, loader):
        self.loader = loader

    def __getattr__(self, name):
        return getattr(self.loader, name)

    def exec_module(self, module):
        before, sys.platform = sys.platform, "linux"
        lent = vars(__import__("socket")) if module.__name__ == "psutil" else {}
        lent["AF_PACKET"] = _socket.AF_PACKET  # the build of psutil for Linux needs it while it is imported
        try:
            self.loader.exec_module(module)
        finally:
            sys.platform = before
            del lent["AF_PACKET"]
        adapt(module)


class AdaptingFinder:
    @staticmethod
    def find_spec(name, path=None, target=None):
        if name not in ADAPTED:
            return None
        if spec := BuiltinImporter.find_spec(name) or PathFinder.find_spec(name):
            spec.loader = AdaptingLoader(spec.loader)
        return spec


def begin():
    import sysconfig

    sysconfig.get_config_vars()  # their file is named after the system
    proxies = sys.modules["_scproxy"] = ModuleType("_scproxy")  # urllib imports it on a Mac
    proxies._get_proxies, proxies._get_proxy_settings = dict, lambda: {"exclude_simple": False}
    sys.modules["inotify_simple"] = None
    sys.meta_path.insert(0, AdaptingFinder)
    for name in LACKING["os"]:
        vars(posix).pop(name, None)
    for name in sys.modules.keys() & ADAPTED:
        adapt(sys.modules[name])
    if STARTED not in os.environ:  # a child inherits the limit that its parent has raised
        import resource

        os.environ[STARTED] = "1"
        resource.setrlimit(resource.RLIMIT_NOFILE, (SHELL_FILES, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    sys.platform = "darwin"
    sys.addaudithook(audit)


begin()
