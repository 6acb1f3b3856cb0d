"""The traits of a Mac: calls that Linux has too, but that behave differently there.

Each function gives one module one trait, and says on which source that rests. XNU is Apple's kernel, in its version
11417. All traits are on, unless CAPSTAN_MAC_TRAITS names those that are wanted, with commas between them.
"""

import errno
import os
import sys
from contextlib import suppress

VARIABLE = "CAPSTAN_MAC_TRAITS"
PAGE = 1 << 14
TICK_NANOSECONDS = (125, 3)
"""Any fraction but 1 shows a reader that takes ticks for nanoseconds."""
BINARY = b"\x00\x05\x16\x07\x00\x02\x00\x00\xff\xfe"
"""The contents of Finder's files here. Like the real ones, they are not text."""
TRAITS = {}
"""For each trait, the functions that give it to modules, by the module's name."""
_SLEPT = "CAPSTAN_MAC_SLEPT"
_waitid = os.waitid


def trait(name, module):
    def register(function):
        TRAITS.setdefault(name, {})[module] = function
        return function

    return register


def chosen():
    names = [name for name in os.environ.get(VARIABLE, ",".join(TRAITS)).split(",") if name]
    if unknown := set(names) - set(TRAITS):
        sys.exit(f"{VARIABLE} names {', '.join(sorted(unknown))}; the traits are {', '.join(TRAITS)}")
    return [TRAITS[name] for name in names]


@trait("page", "mmap")
def _large_pages(mmap):
    """Apple silicon has pages of 16 KB (PAGE_MAX_SHIFT in XNU's osfmk/mach/arm/vm_param.h)."""
    mmap.PAGESIZE = mmap.ALLOCATIONGRANULARITY = PAGE


@trait("page", "resource")
def _large_pages_of_resource(resource):
    resource.getpagesize = lambda: PAGE


@trait("page", "os")
def _large_pages_of_sysconf(os):
    ask = os.sysconf
    pages = ask("SC_PHYS_PAGES") * ask("SC_PAGE_SIZE") // PAGE
    answers = {"SC_PAGE_SIZE": PAGE, "SC_PAGESIZE": PAGE, "SC_PHYS_PAGES": pages}
    os.sysconf = lambda name: answers.get(name) or ask(name)


@trait("waitid", "os")
def _waitid_reports_stops(os):
    """`waitid` reports a stopped child also for WEXITED alone. XNU's bsd/kern/kern_exit.c tests the options against
    WSTOPPED, which bsd/sys/wait.h can define as 0177, and that has the bit of WEXITED."""
    os.waitid = lambda kind, pid, options: _waitid(kind, pid, options | os.WUNTRACED)


@trait("zombies", "os")
def _killpg_refuses_zombies(os):
    """`killpg` fails with EPERM if the group has only zombies (killpg1 in XNU's bsd/kern/kern_sig.c)."""
    send = os.killpg

    def killpg(group, number):
        if _state_and_group(group) == ("Z", group):
            others = (_state_and_group(name) for name in os.listdir("/proc") if name.isdecimal())
            if {state for state, its_group in others if its_group == group} == {"Z"}:
                raise OSError(errno.EPERM, os.strerror(errno.EPERM))
        send(group, number)

    os.killpg = killpg


def _state_and_group(pid):
    with suppress(OSError), open(f"/proc/{pid}/stat", "rb") as file:
        state, _, group, *_ = file.read().rpartition(b") ")[2].split()
        return state.decode(), int(group)
    return "", 0


@trait("slept", "time")
def _clock_misses_sleep(time):
    """The Mac has slept since its boot, so Python's clock is behind uvloop's.

    CPython's Python/pytime.c reads mach_absolute_time, and libuv's src/unix/darwin.c reads mach_continuous_time.
    Only the second advances during sleep (XNU's osfmk/mach/mach_time.h)."""
    seconds, nanoseconds = time.monotonic, time.monotonic_ns
    slept = int(os.environ.setdefault(_SLEPT, str(int(min(3600, seconds() / 2)))))  # the same in all processes
    time.monotonic = lambda: seconds() - slept
    time.monotonic_ns = lambda: nanoseconds() - slept * 10**9


@trait("framework", "sys")
def _framework_build(sys):
    """A framework build puts a program inside its bundle in the place of the typed word (CPython's
    Mac/Tools/pythonw.c)."""
    sys.orig_argv[0] = f"{sys.base_prefix}/Resources/Python.app/Contents/MacOS/Python"


@trait("finder", "sys")
def _finder_was_first(sys):
    """Each folder in `.capstan` has Finder's files by the time that it is listed.

    The process of pytest is left out, because its tests compare listings."""

    def audit(event, arguments):
        if event in ("os.listdir", "os.scandir") and not isinstance(arguments[0], int) and "pytest" not in sys.modules:
            with suppress(OSError):  # the listing itself will say what is wrong
                folder = os.path.abspath(os.fsdecode(arguments[0] or "."))
                if ".capstan" in folder.split("/"):
                    leave_finders_files(folder)

    sys.addaudithook(audit)


def leave_finders_files(folder):
    """Writes `.DS_Store`, and `._NAME` beside each NAME, as on a disk that has no extended attributes (ATTR_FILE_PREFIX
    in XNU's bsd/vfs/vfs_xattr.c). Finder's own source is not public."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        present = set(os.listdir(fd))
        owners = [name for name in present if not name.startswith(("._", ".DS_Store"))]
        for name in {".DS_Store", *(f"._{owner}" for owner in owners)} - present:
            file = os.open(name, os.O_WRONLY | os.O_CREAT, 0o644, dir_fd=fd)
            os.write(file, BINARY)
            os.close(file)
    finally:
        os.close(fd)


@trait("wildcard", "socket")
def _binding_beside_a_wildcard(socket):
    """With SO_REUSEADDR only the very same address is in use, so 127.0.0.1 can be bound beside 0.0.0.0 (in_pcbbind in
    XNU's bsd/netinet/in_pcb.c). Linux cannot do that, so such a socket gets another port here."""
    bind_on_linux = socket.socket.bind

    def bind(self, address):
        try:
            bind_on_linux(self, address)
        except OSError as error:
            reuses = self.family == socket.AF_INET and self.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR)
            if error.errno != errno.EADDRINUSE or not reuses:
                raise
            taken = _listening_addresses(address[1])
            if not taken or socket.inet_aton(address[0] or "0.0.0.0") in taken:
                raise
            bind_on_linux(self, ("127.0.0.1", 0))

    socket.socket.bind = bind


def _listening_addresses(port):
    found = []
    with open("/proc/net/tcp") as table:
        for _, local, _, state, *_ in map(str.split, table):
            if state == "0A" and local.endswith(f":{port:04X}"):
                found.append(int(local[:8], 16).to_bytes(4, sys.byteorder))
    return found


def proc_pid_rusage(pid, flavor, usage):
    """Fills a `struct rusage_info_v4` of XNU's bsd/sys/resource.h, which has 35 numbers after 16 bytes.

    Its times are ticks (osfmk/kern/task.c), and the time of being runnable includes that of running
    (osfmk/kern/thread.h)."""
    import struct

    assert flavor == 4
    try:
        with open(f"/proc/{pid}/schedstat", "rb", buffering=0) as statistics:
            ran, waited, _ = map(int, statistics.read(99).split())
    except OSError, ValueError:
        return -1
    numerator, denominator = TICK_NANOSECONDS
    ran, waited = ran * denominator // numerator, waited * denominator // numerator
    user = ran // 2
    struct.pack_into("16x35Q", usage.contents, 0, user, ran - user, *[0] * 32, ran + waited)
    return 0


def mach_timebase_info(timebase):
    import struct

    struct.pack_into("2I", timebase.contents, 0, *TICK_NANOSECONDS)
    return 0


SYSTEM_LIBRARY = {function.__name__: function for function in (proc_pid_rusage, mach_timebase_info)}
"""What ctypes finds in the C library. Every Mac has these, so they cannot be turned off."""
