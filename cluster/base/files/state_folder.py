"""Makes `.capstan` and the folders in it. Nothing else may, because only this module guards them.

`.capstan` holds keys, Secrets and the programs that pods run. It and each folder of Capstan's in it have mode 0700,
also if an earlier release made them. That closes everything below them, so that files there can keep the modes that a
container expects. Nothing that belongs to another account is used, and git ignores the whole folder.

The user's own folders stay as they are: those that an option such as `--out` names, and a folder with other files to
which the user has linked `.capstan`.
"""

import errno
import os
import stat
from contextlib import suppress
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.durable import make_folder, refuse_remaking, sync_folder
from cluster.base.files.listing import entries
from cluster.base.files.state_search import IMAGES, STATE

RUNS, CAP, FAILURES, BENCH_STORE = "runs", "cap", "failures.html", "bench-store"
"""The entries of `.capstan` besides the images and the folders of clusters."""
SIMULATED = ".simulated"
"""This entry has the runs that `survive` need not make again. No cluster can have such a name."""
REMOVABLE = ".removable"
"""This file marks a folder in `runs` that Capstan has named itself."""
PRIVATE = 0o700
_GITIGNORE = ".gitignore"
_KNOWN = (IMAGES, RUNS, CAP, FAILURES, BENCH_STORE, SIMULATED, _GITIGNORE)
_MARKS = ("lock", "layers.lock", "cluster.json")
"""The folder of a cluster or of an image store has one of these files from its first moment on."""


def make_private_folder(folder: Path) -> None:
    """Makes the folder of a cluster or of an image store. Raises UsageError if it is not safe to use."""
    _guard_way_to(folder)
    if folder.is_symlink() and folder.is_dir() and entries(folder) and not _is_marked(folder):
        text = f"it is a link to {folder.resolve()}, which holds other files"
        raise UsageError(text, place=str(folder), remedy="remove the link, or point it to an empty folder", status=1)
    _make(folder)


def make_output_folder(folder: Path) -> None:
    """Makes a folder for runs or reports, which the user may have named. Raises UsageError if it lies in a `.capstan`
    that is not safe to use. Anywhere else it is an ordinary folder."""
    _guard_way_to(folder)
    make_folder(folder)


def make_subfolder(folder: Path, mode: int = 0o777) -> None:
    """Makes a folder inside that of a cluster, with the missing ones between them, and syncs nothing.

    Raises OSError. In a cluster's own processes, that is FileNotFoundError once the cluster's folder is gone."""
    if not folder.is_dir():
        refuse_remaking(folder)
        if not folder.parent.exists():
            make_subfolder(folder.parent)
        folder.mkdir(mode, exist_ok=True)


def refuse_foreign(path: Path) -> None:
    """Raises UsageError if `path`, or what it links to, belongs to another account."""
    for look in (os.lstat, os.stat):
        try:
            found = look(path)
        except FileNotFoundError, NotADirectoryError:
            continue
        except PermissionError:
            refuse_foreign(path.absolute().parent)  # another account's `.capstan` cannot be entered
            raise
        if found.st_uid != os.geteuid():
            what = "this link belongs" if stat.S_ISLNK(found.st_mode) else "it belongs"
            text = f"{what} to another account (uid {found.st_uid}), which could read and change what is kept there"
            remedy = "work as that account or in another folder, or move it away"
            raise UsageError(text, place=str(path), remedy=remedy, status=1)


def guard(state: Path) -> None:
    """Makes a `.capstan`, or closes the one that exists. Raises UsageError if it belongs to another account."""
    _make(state)
    for folder in open_folders(state):
        with suppress(FileNotFoundError):  # a cluster is being wiped
            folder.chmod(PRIVATE)
    if is_open_to_git(state):
        _ignore_all(state / _GITIGNORE)


def is_open_to_git(state: Path) -> bool:
    """Returns whether `.capstan` lacks a `.gitignore` with the rule `*`. Exceptions after that rule are the user's."""
    if (state / _GITIGNORE).is_symlink():  # it may lead anywhere, so it is neither read nor written
        return False
    try:
        is_missing = b"*" not in (state / _GITIGNORE).read_bytes().splitlines()
    except FileNotFoundError:
        is_missing = True
    return is_missing and _is_only_capstans(state)


def _ignore_all(file: Path) -> None:
    # The rule is appended, since several commands may do this at once, and the user's own lines must stay.
    try:
        fd = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOFOLLOW | os.O_CLOEXEC, 0o600)
        with open(fd, "ab") as opened:
            opened.write(b"\n*\n" if opened.tell() else b"*\n")
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):  # the commands that make room must work on a full disk
            raise


def open_folders(state: Path) -> list[Path]:
    """Returns the folders of Capstan's, among `state` and its entries, on which other accounts have permissions."""
    own = [entry for entry in entries(state) if _is_capstans(entry)]
    found = []
    for path in (state, *own) if _is_only_capstans(state) else own:
        with suppress(FileNotFoundError):
            status = path.stat()
            if stat.S_ISDIR(status.st_mode) and status.st_uid == os.geteuid() and status.st_mode & 0o077:
                found.append(path)
    return found


def _guard_way_to(folder: Path) -> None:
    """Guards the nearest `.capstan` above `folder`, if there is one, and makes its entry that leads to `folder`."""
    path = Path(os.path.abspath(folder))
    way = [path, *path.parents]
    depth = next((depth for depth, each in enumerate(way) if each.name == STATE), None)
    if depth is not None:
        guard(way[depth])
        if depth:
            _make(way[depth - 1])


def _make(folder: Path) -> None:
    """Makes a folder that is private from its first moment on, unless the user has one there."""
    if not os.path.lexists(folder):
        refuse_remaking(folder)
        make_folder(folder.parent)
        with suppress(FileExistsError):  # another command begins at the same time
            folder.mkdir(PRIVATE)
        sync_folder(folder.parent)
    refuse_foreign(folder)
    if folder.name == IMAGES and folder.is_symlink() and not folder.exists():  # those of a folder above were deleted
        text = f"it is a link to the images in {os.path.realpath(folder)}, which are gone"
        raise UsageError(text, place=str(folder), remedy="remove the link, and load the images again", status=1)
    make_folder(folder)  # raises if a file or a broken link is in the way


def _is_marked(folder: Path) -> bool:
    return any(os.path.isfile(folder / name) for name in _MARKS)


def _is_capstans(entry: Path) -> bool:
    """Returns whether Capstan has made this entry of `.capstan`. A link counts only if it leads to a cluster's folder
    or to an image store."""
    return _is_marked(entry) or (entry.name in _KNOWN and not entry.is_symlink())


def _is_only_capstans(state: Path) -> bool:
    """Returns False if `state` is a link to a folder in which the user keeps other things."""
    return not state.is_symlink() or all(map(_is_capstans, entries(state)))
