"""This pytest plugin runs the tests of containers and images as an ordinary account, and offers a second account.

Root passes every check of permissions, so it sees neither what a user cannot remove nor what others can read. If root
starts the suite, the test process takes the user ID OWNER for the time of each file in ORDINARY. It keeps 0 as its
saved user ID, to change back; a program that it starts does not inherit that. The IDs need no entry in /etc/passwd.
"""

import ctypes
import os
import shutil
import subprocess  # noqa: TID251  # for the second account
import sys
import tempfile
from contextlib import ExitStack, contextmanager, suppress
from fnmatch import fnmatch
from functools import cache
from pathlib import Path

import pytest

from tests.lanes import ROOT

ORDINARY = (
    "tests/nodes/images/test_*.py",
    "tests/cluster/proc/test_leftovers.py",
    "tests/cluster/proc/test_wipe.py",
    "tests/kubectl/test_addons.py",
    "tests/kubectl/test_dns.py",
    "tests/kubectl/test_images.py",
    "tests/kubectl/test_volumes.py",
    "tests/proc/test_accounts.py",
    "tests/proc/test_container*.py",
    "tests/proc/test_isolation.py",
    "tests/proc/test_localhost.py",
    "tests/proc/test_namespaces.py",
    "tests/proc/test_private_*.py",
    "tests/proc/test_real_*.py",
    "tests/proc/test_session.py",
    "tests/proc/test_traffic*.py",
)
OWNER, OTHER = 60_001, 60_002
"""The user and group IDs of the two accounts. Debian gives those from 60,000 on to no person."""
_PR_SET_DUMPABLE = 4


@pytest.fixture(scope="module", autouse=True)
def ordinary_account(request, tmp_path_factory):
    """Gives up root for a file in ORDINARY, with a home and temporary folders that belong to the account."""
    file = request.node.nodeid
    if os.geteuid() != 0 or not any(fnmatch(file, pattern) for pattern in ORDINARY):
        yield
        return
    if sys.platform != "linux":
        pytest.skip("needs Linux, or another account than root")
    kept = tmp_path_factory.mktemp(Path(file).stem)
    home = Path(tempfile.mkdtemp(prefix="pytest-account-", dir="/tmp"))  # only root can enter pytest's folders
    covers = ExitStack()
    try:
        try:
            os.chown(home, OWNER, OWNER)
            home.chmod(0o711)
            _open_the_way(covers)
        except OSError as error:
            pytest.skip(f"root cannot prepare an ordinary account here: {error}")
        with pytest.MonkeyPatch.context() as patch, _as_owner():
            if not os.access(__file__, os.R_OK):
                pytest.skip("only root can read the files of this checkout; `chmod -R a+rX` changes that")
            patch.setattr(tmp_path_factory, "getbasetemp", lambda: home)
            _set_environment(patch, home)
            yield
    finally:
        covers.close()
        shutil.move(home, kept, copy_function=_copy_plain_file)  # pytest keeps the files of its last runs


def _copy_plain_file(source, target):
    if os.path.isfile(source):
        shutil.copy(source, target)


def _set_environment(patch, home):
    for name in [name for name in os.environ if name.startswith("XDG_")]:
        patch.delenv(name)
    for name, value in {"HOME": str(home), "USER": "owner", "LOGNAME": "owner"}.items():
        patch.setenv(name, value)
    # A folder that cannot be searched turns "not found" into "Permission denied".
    patch.setenv("PATH", os.pathsep.join(each for each in os.get_exec_path() if os.access(each, os.X_OK)))
    if not os.access(tempfile.gettempdir(), os.W_OK | os.X_OK):
        patch.setenv("TMPDIR", "/tmp")
        patch.setattr(tempfile, "tempdir", "/tmp")


@contextmanager
def _as_owner():
    group, groups = os.getgid(), os.getgroups()
    os.setgroups([])
    os.setresgid(OWNER, OWNER, OWNER)
    os.setresuid(OWNER, OWNER, 0)
    try:
        _after_change_of_user()
        yield
    finally:
        os.setresuid(0, 0, 0)
        os.setresgid(group, group, group)
        os.setgroups(groups)
        _after_change_of_user()


def _after_change_of_user():
    from cluster.proc.network import seccomp
    from cluster.proc.sandbox import support
    from cluster.proc.volumes import servers

    # The kernel has given /proc/self to root, and a fork of this process could not write its own uid_map.
    ctypes.CDLL(None).prctl(_PR_SET_DUMPABLE, ctypes.c_ulong(1))
    # A machine may allow root more than others.
    for trial in (support.unavailable, seccomp.unavailable, servers.unavailable):
        trial.cache_clear()


@cache
def _enter_own_mounts():
    from cluster.proc.sandbox import kernel

    kernel.unshare(kernel.NEW_MOUNTS)
    kernel.make_mounts_private()


def _open_the_way(covers):
    """Lets other accounts reach the checkout, Python and kubectl, which may lie below a folder such as /root.

    No mode on the machine changes. In a mount namespace of this process, each closed folder on the way is covered by an
    open one, which shows only the entries that are needed. Closing `covers` takes them off, since later tests need
    root's other files, such as its Rust."""
    named = (ROOT, sys.prefix, sys.base_prefix, sys.executable, *filter(None, [shutil.which("kubectl")]))
    needed = {path for each in named for path in (Path(each).absolute(), Path(each).resolve())}
    way = {folder for path in needed for folder in (path, *path.parents)}
    closed = sorted({each.resolve() for each in way if each.is_dir() and not each.stat().st_mode & 0o001})
    if not closed:
        return
    from cluster.proc.sandbox import kernel

    _enter_own_mounts()
    covers.callback(os.chdir, Path.cwd())  # it may be a folder below a cover
    for folder in closed:
        entries = [each for each in folder.iterdir() if each in way or not needed.isdisjoint(each.parents)]
        trees = [(kernel.clone_tree(str(each)), each, each.is_dir()) for each in entries if each.exists()]
        kernel.mount("tmpfs", str(folder), "mode=755")
        covers.callback(kernel.unmount, str(folder))
        for tree, path, is_folder in trees:
            path.mkdir() if is_folder else path.touch()
            kernel.attach(tree, str(path))
    with suppress(FileNotFoundError):
        os.chdir(Path.cwd())  # it may be a folder that has just been covered


@pytest.fixture
def other_account(tmp_path):
    """Returns a function that runs a shell script in `tmp_path` as a second account, and returns the ended process.

    That account may enter and list `tmp_path`, as it could a project on a shared computer."""
    if os.getresuid()[2] != 0:
        pytest.skip("only root can run a command as a second account")
    assert os.getuid() == OWNER, "add this file to ORDINARY in tests/accounts.py"
    tmp_path.chmod(0o755)

    def become_other():
        os.setresuid(0, 0, 0)
        os.setresgid(OTHER, OTHER, OTHER)
        os.setresuid(OTHER, OTHER, OTHER)

    def run(script):
        how = {"cwd": tmp_path, "env": {"PATH": os.defpath, "LC_ALL": "C"}, "preexec_fn": become_other}
        return subprocess.run(["sh", "-c", script], capture_output=True, text=True, **how)

    return run
