"""Records which command has made a cluster's folder, so that no other deletes it without being given its name."""

from contextlib import suppress
from pathlib import Path
from typing import Literal

from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.listing import entries
from cluster.base.files.overwriting import begins_with
from cluster.base.files.state_folder import make_private_folder
from cluster.proc.layout import FOLDERS, HALF_WIPED, Layout

type Maker = Literal["federation", "tour", "cap"]

_MAKER = "made-by"
_SPEC = "cluster.json"
_REMAINS = (*FOLDERS, _MAKER, "lock", "pki", "containers", "reasons", "kubeconfig", "members", "faults.json")
"""What a cluster has before its version is written, or after `rm -rf` has met it while it was running."""
_is_version = begins_with(rf"capstan \d|{HALF_WIPED}")


def note_maker(root: Path, maker: Maker) -> None:
    """Makes a cluster's folder for a command that will delete it without being given its name."""
    make_private_folder(root)
    replace_file(root / _MAKER, f"{maker}\n".encode())


def forget_maker(root: Path) -> None:
    (root / _MAKER).unlink(missing_ok=True)


def is_made_by(root: Path, maker: Maker) -> bool:
    """Earlier releases noted no maker, so their clusters count as the user's."""
    with suppress(OSError):
        return (root / _MAKER).read_bytes().split() == [maker.encode()]
    return False


def refuse_foreign_folder(root: Path) -> None:
    """Raises UsageError if the folder is no cluster's and has something of the user's, which a wipe would delete."""
    if not root.is_dir() or (root / _SPEC).is_file() or _is_version(Layout(root).version):
        return
    if (root / "lock").is_file() and (root / "boots").is_dir():  # a cluster whose version and spec are damaged
        return
    foreign = [path for path in entries(root) if path.name not in _REMAINS and path.suffix != ".aside"]
    if (root / "data").is_dir():  # a cluster has only the hosts' folders there
        foreign += [path for path in entries(root / "data") if not path.is_dir()]
    if foreign:
        text = f"this is not the folder of a cluster: it has {foreign[0].relative_to(root)}"
        raise UsageError(text, place=str(root), remedy="move it away, or choose another --cluster", status=1)
