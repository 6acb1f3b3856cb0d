"""The files of a cluster and their names; the lock and the version of its folder.

Below the folder DIR:

    VERSION   lock   log/NAME.log   data/NAME/...   boots/NAME   journal/NAME.BOOT   pki/bus/NAME.key
    reasons/NAME (only in a cluster that lives long)
    faults.json (only while a fault is in the store, such as a cordon)
    run/{control,containers,network,netns}.sock   run/commands-CHECKSUM.sock (of the command servers)
    run/rules.page   run/socket-folder (only if the path of DIR is too long for unix sockets: where they are instead)

The hub of a federation also has members/MEMBER, which is a member's folder or a link to it. Logs, data and boots of the
hosts MEMBER.NAME are there, while journals, keys of the bus and sockets are the hub's. A member's file `hub` holds the
path back.
"""

import fcntl
import hashlib
import os
import stat
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file, sync_folder
from cluster.base.files.formats import check_format, version_in
from cluster.base.files.listing import matching
from cluster.base.files.state_folder import PRIVATE, make_private_folder
from cluster.base.program import cluster_command
from cluster.config.cluster_names import in_world, split
from cluster.world.in_process import IN_PROCESS

ON_NODE = "CAPSTAN_ON_NODE"
"""A program in the network namespace of a node has this variable. It holds the `Layout.netns` of that cluster."""
FORMAT = 1
"""The version of the folder, and of all in it that has none of its own, such as volumes, keys and links to members."""
VERSION = f"capstan {FORMAT}"
HALF_WIPED = "half wiped"
"""Stands in the version file while `down --wipe` works, and after it if it had to leave something."""
MAX_SOCKET_PATH = 100
"""Bytes; Linux allows 107, macOS 103."""
FOLDERS = ("log", "data", "boots", "journal", "run")
CONTROL_SOCKET, NETWORK_SOCKET = "control.sock", "network.sock"
CONTAINER_SOCKET, NETNS_SOCKET = "containers.sock", "netns.sock"
SOCKETS = (CONTROL_SOCKET, CONTAINER_SOCKET, NETWORK_SOCKET, NETNS_SOCKET)
_MEMBERS, _HUB = "members", "hub"


@dataclass(frozen=True, slots=True)
class Layout:
    """`root`: the cluster's folder, absolute."""

    root: Path

    @classmethod
    def of(cls, directory: Path | str) -> Layout:
        return cls(Path(directory).absolute())

    @property
    def version(self) -> Path:
        return self.root / "VERSION"

    @property
    def lock(self) -> Path:
        return self.root / "lock"

    @property
    def stored_faults(self) -> Path:
        return self.root / "faults.json"

    @property
    def page(self) -> Path:
        return self.root / "run" / "rules.page"

    def log(self, name: str) -> Path:
        root, name = self._home(name)
        return root / "log" / f"{name}.log"

    def data(self, name: str) -> Path:
        root, name = self._home(name)
        return root / "data" / name

    def boots(self, name: str) -> Path:
        root, name = self._home(name)
        return root / "boots" / name

    def journal(self, name: str, boot: int) -> Path:
        world = self.world
        return world.root / "journal" / f"{name if world is self else in_world(self.root.name, name)}.{boot}"

    @property
    def reasons(self) -> Path:
        return self.world.root / "reasons"

    def _home(self, host: str) -> tuple[Path, str]:
        """Returns the folder of the cluster that a host belongs to, and the host's name there."""
        member, plain = split(host)
        if member and (folder := self.root / _MEMBERS / member).is_dir():
            return folder, plain
        return self.root, host

    @property
    def world(self) -> Layout:
        """The folder whose supervisor runs this cluster. For a member of a federation that is the hub's."""
        with suppress(OSError, ValueError):
            hub = Path(os.path.normpath(self.root / (self.root / _HUB).read_text().strip()))
            if (hub / _MEMBERS / self.root.name).samefile(self.root):
                return Layout(hub)
        return self

    @property
    def member(self) -> str:
        """The cluster's name in the federation that it is a member of, or ""."""
        return "" if self.world is self else self.root.name

    def members(self) -> dict[str, Layout]:
        """Returns the folders of a hub's members, by name."""
        found = {}
        for path in matching(self.root, f"{_MEMBERS}/*"):
            member = Layout(self.root.parent / path.name if path.is_symlink() else path)
            if member.member and member.world.root.samefile(self.root):
                found[path.name] = member
        return found

    def link(self, member: Layout) -> None:
        """Makes a folder that of a member. It is either beside the hub's folder, or in its `members`."""
        link = self.root / _MEMBERS / member.root.name
        link.parent.mkdir(exist_ok=True)
        replace_file(member.root / _HUB, f"{os.path.relpath(self.root, member.root)}\n".encode())
        if link != member.root:
            link.unlink(missing_ok=True)
            link.symlink_to(os.path.relpath(member.root.resolve(), link.parent.resolve()))
        sync_folder(link.parent)

    def unlink(self, member: Layout) -> None:
        if (link := self.root / _MEMBERS / member.root.name).is_symlink():
            link.unlink()
        (member.root / _HUB).unlink(missing_ok=True)

    def refuse_member(self, what: str, instead: str = "") -> None:
        """Raises UsageError for a member of a federation. `instead` are the words of a command for its hub."""
        if self.member:
            hub, name = self.world.root, self.member
            leave = cluster_command(hub, "federation", "leave", name, "--stop")
            text = f"{name!r} is a member of the federation {hub.name!r}, and {what}"
            other = f"`{cluster_command(hub, *instead.split())}` does that for all" if instead else "use another name"
            raise UsageError(text, remedy=f"{other}; `{leave}` takes it out", status=1)

    @property
    def bus_keys(self) -> Path:
        """Beside the cluster's certificates."""
        return self.root / "pki" / "bus"

    @property
    def sockets(self) -> Path:
        """The folder of the unix sockets: DIR/run, or a private one in the system's temporary folder."""
        return self.world.own_sockets

    @property
    def own_sockets(self) -> Path:
        run = self.root / "run"
        if len(os.fsencode(run / max(SOCKETS, key=len))) <= MAX_SOCKET_PATH:
            return run
        digest = hashlib.blake2b(os.fsencode(self.root), digest_size=8).hexdigest()
        private = Path(tempfile.gettempdir()) / f"capstan-{os.getuid()}-{digest}"
        fits = len(os.fsencode(private / max(SOCKETS, key=len))) <= MAX_SOCKET_PATH
        return private if fits else Path("/tmp", private.name)  # TMPDIR may be too long as well

    def socket_folders_outside(self) -> set[Path]:
        """The private folder of the sockets, if there is one, and the one of a start with another TMPDIR."""
        sockets, run = self.own_sockets, self.root / "run"
        if sockets == run:
            return set()
        with suppress(OSError, ValueError):
            recorded = Path((run / "socket-folder").read_text().removesuffix("\n"))
            if recorded.name == sockets.name:  # a copy of a cluster's folder names the sockets of the original
                return {sockets, recorded}
        return {sockets}

    @property
    def control(self) -> Path:
        return self.sockets / CONTROL_SOCKET

    @property
    def network(self) -> Path:
        return self.sockets / NETWORK_SOCKET

    @property
    def netns(self) -> Path:
        return self.sockets / NETNS_SOCKET

    @property
    def containers(self) -> Path:
        return self.sockets / CONTAINER_SOCKET

    def tap(self, number: int) -> Path:
        """The socket of a reader of messages. With a number of 24 bits, its name is no longer than the others."""
        return self.sockets / f"tap-{number:06x}.sock"

    def prepare(self) -> None:
        """Make the folders and the version file, and remove what a killed cluster left. Call it with the lock held.
        Only its owner may read the folder: it holds Secrets that pods mount, tokens, logs and audit logs."""
        self.make_folders()
        sockets, run = self.own_sockets, self.root / "run"
        if sockets != run:
            sockets.mkdir(mode=0o700, exist_ok=True)
            found = sockets.lstat()
            if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.getuid() or found.st_mode & 0o077:
                raise UsageError("not a private folder of this user", place=str(sockets), remedy="remove it")
            (run / "socket-folder").write_text(f"{sockets}\n")
        self.clear()
        self.page.write_bytes(bytes(4096))

    def make_folders(self) -> None:
        make_private_folder(self.root)
        self.root.chmod(PRIVATE)  # also outside of a `.capstan`
        if not self.version.exists():  # first: data without it may be taken for a stranger's
            replace_file(self.version, f"{VERSION}\n".encode())
        for name in FOLDERS:
            (self.root / name).mkdir(exist_ok=True)
        sync_folder(self.root)

    def copy_sockets(self) -> list[Path]:
        """Returns the sockets of the sleeping copies of a simulated cluster."""
        return sorted(self.own_sockets.glob("copy-*.sock"))

    def clear(self) -> None:
        """Remove the sockets."""
        for name in SOCKETS:
            (self.own_sockets / name).unlink(missing_ok=True)
        self.page.unlink(missing_ok=True)
        numbered = (*self.own_sockets.glob("tap-*.sock"), *self.copy_sockets())
        for path in (*self.root.glob("run/commands-*.sock"), *numbered):
            path.unlink(missing_ok=True)

    def clear_all(self) -> None:
        """Remove the sockets, and the folder that was made for them."""
        self.clear()
        if (sockets := self.own_sockets) != self.root / "run" and sockets.is_dir():
            sockets.rmdir()

    def is_working_directory(self) -> bool:
        """For the cluster's own processes, which work in its folder: False once that was deleted or moved. What has
        its name then belongs to another cluster."""
        try:
            return os.path.samefile(".", self.root)
        except FileNotFoundError, NotADirectoryError:
            return False

    def is_emptied(self) -> bool:
        """Returns whether the files that mark the folder as a cluster's are gone.

        `rm -rf` leaves the folder of a busy cluster so: it cannot remove the subfolders that keep getting new files."""
        return not self.version.exists() and not self.lock.exists()

    def clear_own(self) -> None:
        """`clear_all`, for the cluster's own processes when they end."""
        with suppress(OSError):
            if self.is_working_directory() or not self.lock.exists():
                self.clear_all()

    def refuse_newer(self) -> None:
        """Raises UsageError if a newer Capstan has written the folder. Damage is left to `check_version`."""
        with suppress(OSError):
            found = version_in(self.version.read_text(errors="replace").removeprefix("capstan "))
            if isinstance(found, int) and found > 0:
                check_format("the cluster's folder", found, FORMAT, str(self.version))

    def check_version(self) -> None:
        """UsageError if the folder has data of another version, or is not a cluster's."""
        self.refuse_newer()
        try:
            found = self.version.read_text(errors="replace").strip()
        except FileNotFoundError:
            if (self.root / "boots").is_dir() or not (self.root / "data").exists():
                return  # a cluster without a version has version 1
            found = "no version"
        if found == HALF_WIPED:
            text = "`down --wipe` has removed only a part of this cluster"
            raise UsageError(text, place=str(self.root), remedy="repeat it; it names what is left", status=1)
        if found != VERSION:
            raise UsageError(
                f"the data folder is of {found!r}, and this program reads {VERSION!r}",
                place=str(self.version),
                remedy="use that version, or start afresh after `down --wipe`",
                status=1,
            )

    def take_lock(self) -> int:
        """A descriptor that holds the folder's lock. Processes that inherit it share the lock, and the kernel frees it
        when the last of them ends. UsageError if the cluster is up."""
        make_private_folder(self.root)
        fd = os.open(self.lock, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(fd)
            raise self.up_already() from None
        return fd

    def up_already(self) -> UsageError:
        remedy = f"use it, or `{cluster_command(self.world.root, 'down')}` first"
        return UsageError("the cluster is up already", place=str(self.root), remedy=remedy, status=1)

    def is_up(self) -> bool:
        """Whether the cluster's processes hold the lock."""
        if IN_PROCESS and self.control in IN_PROCESS:
            return True
        try:
            with open(self.lock, "rb") as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)  # shared: two that look do not see each other
        except FileNotFoundError, NotADirectoryError:
            return False
        except BlockingIOError:
            return True
        return False
