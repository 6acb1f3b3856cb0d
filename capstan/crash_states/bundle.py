"""The folder of one finding, which a maintainer can read without Capstan, and from which its state is replayed.

index.html, README.txt       what happened, with and without a browser
before.tar.gz, after.tar.gz  the volumes as the program saw them before the cut, and as the cut has left them
first-cut.tar.gz             of two cuts, what the first has left; the other archives are then of the second
output.log                   what the containers and the client wrote in the recovery
history.jsonl                the operations up to the cut, and those of the recovery
finding.json                 all that the page shows, as data
replay.yaml                  the scenario that starts the pod on this state again
"""

import json
import os
import tarfile
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple, cast

from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.crash_states import headline, where_possible
from capstan.crash_states.disk import write_sparsely
from capstan.crash_states.evidence import Cut
from capstan.crash_states.set_up import with_set_up
from capstan.history.crash_states import CHECK, CrashFinding
from capstan.history.record import FINAL_MODE, Operation, freeze, from_text, to_text
from capstan.history.secrets.values import ORDINARY, PRIVATE, mode_for
from capstan.report.crash_bundle import bundle_page, bundle_text
from capstan.scenario import reader, writer
from capstan.scenario.model import CheckSpec, Scenario, Step
from capstan.scenario.semantics import minimum_duration
from capstan.workloads.own.operations import Request
from cluster.base.errors import UsageError
from cluster.base.files.durable import make_folder, replace_file, replacing
from cluster.base.files.formats import FIELD, check_format
from cluster.base.files.listing import entries
from cluster.proc.volumes.record import CHUNK, chunks_of

FORMAT = 1
BEFORE, AFTER, HISTORY, FINDING, REPLAY = (
    "before.tar.gz",
    "after.tar.gz",
    "history.jsonl",
    "finding.json",
    "replay.yaml",
)
FIRST_CUT = "first-cut.tar.gz"
_LAST_WRITES = 10
_REMEDY = "name a folder that a run has written below crash-states"


@dataclass(frozen=True, slots=True)
class Program:
    """What a container of the pod runs. Without a `command`, that is the entrypoint of its image."""

    container: str
    image: str
    command: Sequence[str]
    args: Sequence[str]


@dataclass(frozen=True, slots=True)
class Evidence:
    """All of a bundle but its files of volumes. `mounts` are by the name of the volume."""

    pod: str
    finding: CrashFinding
    cuts: Sequence[Cut]
    mounts: Mapping[str, str]
    history: Sequence[Operation]
    output: Mapping[str, Sequence[str]]
    requests: Mapping[str, Sequence[Request]]
    programs: Sequence[Program]


def pack(folder: Path, archive: Path, *, is_private: bool) -> None:
    """Writes the volumes in a folder as an archive. No link is followed, and holes stay holes."""
    make_folder(archive.parent)
    with (
        replacing(archive, PRIVATE if is_private else ORDINARY) as file,
        tarfile.open(fileobj=file, mode="w:gz", compresslevel=1, format=tarfile.PAX_FORMAT) as tar,
    ):
        for volume in entries(folder):
            _pack_tree(tar, volume, volume.name)


def _pack_tree(tar: tarfile.TarFile, path: Path, name: str) -> None:
    if path.is_socket() and not path.is_symlink():  # tar has no member for it
        return
    member = tar.gettarinfo(path, name)
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    if member.isfile():
        _pack_file(tar, member, path)
    else:
        tar.addfile(member)
    for inner in sorted(path.iterdir()) if member.isdir() else ():
        _pack_tree(tar, inner, f"{name}/{inner.name}")


def _pack_file(tar: tarfile.TarFile, member: tarfile.TarInfo, path: Path) -> None:
    """A file with holes gets GNU's sparse format 1.0, which `tarfile` reads but does not write: a map of its parts,
    and then these parts."""
    with path.open("rb") as file:
        if os.fstat(file.fileno()).st_blocks * tarfile.BLOCKSIZE >= member.size:
            tar.addfile(member, file)
            return
        parts = [*((offset, len(data)) for offset, data in chunks_of(file.fileno())), (member.size, 0)]
        table = "".join(f"{number}\n" for number in (len(parts), *chain(*parts))).encode()
        with tempfile.TemporaryFile(dir=path.parent) as packed:
            packed.write(table + bytes(-len(table) % tarfile.BLOCKSIZE))
            packed.writelines(data for _, data in chunks_of(file.fileno()))
            fields = {"major": "1", "minor": "0", "name": member.name, "realsize": str(member.size)}
            member.pax_headers = {f"GNU.sparse.{key}": value for key, value in fields.items()}
            # A reader that does not know the format must not take the map for the file.
            member.name, member.size = f"GNUSparseFile.0/{tar.offset}", packed.tell()
            packed.seek(0)
            tar.addfile(member, packed)


def write(folder: Path, evidence: Evidence, scenario: Scenario, step: Step, judges: Sequence[CheckSpec]) -> None:
    writes = list(filter(is_acknowledged_write, evidence.history))
    finding = evidence.finding
    data = {
        FIELD: FORMAT,
        "pod": evidence.pod,
        "programs": [asdict(each) for each in evidence.programs],
        "headline": headline(finding, "the program"),
        **{name: value for name, value in asdict(finding).items() if name not in ("states", "bundle")},
        "possible": where_possible(finding),
        "mounts": evidence.mounts,
        "cuts": [asdict(cut) for cut in evidence.cuts],
        "acknowledged": len(writes),
        "last_acknowledged": [o.sentence() for o in writes[-_LAST_WRITES:]],
        "output": evidence.output,
        "final_requests": evidence.requests,
    }
    replay = _replay(scenario, step, judges)
    log = "".join(f"{name}: {line}\n" for name, lines in evidence.output.items() for line in lines)
    texts = {FINDING: json.dumps(data, indent=1), HISTORY: to_text(evidence.history), "output.log": log}
    texts |= {"README.txt": bundle_text(data), "index.html": bundle_page(data)}
    for name, text in texts.items():
        replace_file(folder / name, text.encode(errors="backslashreplace"), ORDINARY)
    replace_file(folder / REPLAY, replay.encode(), mode_for(replay))


def _replay(scenario: Scenario, step: Step, judges: Sequence[CheckSpec]) -> str:
    """The checks judge the short run before the state too, so that needs a few operations. The entry keeps its target,
    since the pod of a Deployment has another name in each run."""
    entry: dict[str, Any] = {"crashPoint": [each.text for each in step.args["targets"]], "state": "."}
    if step.time_limit is not None:
        entry["within"] = step.time_limit
    steps = json.dumps({"sequence": [{"await": "operations ok >= 20"}, entry]})
    timeline = with_set_up(scenario.timeline, step, reader.entry(steps, scenario.shape).timeline[0])
    checks = (CheckSpec("", CHECK), *(replace(each, expect="ok", because="") for each in judges))
    again = replace(scenario, name="replay", title=f"{scenario.title}: one state again", teaches="", nemesis=None)
    seconds = minimum_duration(timeline) + 1.0
    return writer.dump(
        replace(again, timeline=timeline, seconds=seconds, checks=checks, controls=(), tests=(), states_folder=True)
    )


# ── the way back ─────────────────────────────────────────────────────────────────────────────────────────────


class Stored(NamedTuple):
    finding: CrashFinding
    history: list[Operation]
    requests: dict[str, list[Request]]


def read(folder: Path) -> Stored:
    """Raises UsageError."""
    file = folder / FINDING
    try:
        data = json.loads(file.read_bytes())
        check_format("the bundle", data.get(FIELD), FORMAT, str(file))
        finding = CrashFinding(data["harm"], data["cause"], data["ext4"], data["tears_page"], bundle=str(folder))
        finding.loses_calls = data["loses_calls"]
        requests = {name: [Request(*freeze(row)) for row in rows] for name, rows in data["final_requests"].items()}
        history = from_text((folder / HISTORY).read_text(), str(folder / HISTORY))
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror}", place=f"{error.filename}", remedy=_REMEDY) from None
    except ValueError, KeyError, TypeError, AttributeError:
        raise UsageError("it is damaged", place=str(file), remedy=_REMEDY) from None
    return Stored(finding, [o for o in history if o.mode != FINAL_MODE], requests)


def unpack(archive: Path, folder: Path) -> list[str]:
    """Unpacks into a new folder, and returns the names of the volumes. Raises UsageError.

    A bundle may come from a stranger, so a member is only ever put into a folder that this function has made."""
    folder.mkdir(parents=True)
    folders, files = {""}, set[str]()
    try:
        with tarfile.open(archive) as tar:
            for member in tar:
                parent, _, name = member.name.rpartition("/")
                is_placed = parent in folders and name not in ("", ".", "..") and not member.name.startswith("/")
                if not is_placed or not (parent or member.isdir()) or (member.islnk() and member.linkname not in files):
                    raise UsageError(f"it has the member {member.name!r}", place=str(archive), remedy=_REMEDY)
                _unpack_member(tar, member, folder)
                if member.isdir() or member.isfile():
                    (folders if member.isdir() else files).add(member.name)
    except (OSError, tarfile.TarError, EOFError, ValueError, OverflowError) as error:
        raise UsageError(f"cannot be unpacked: {error}", place=str(archive), remedy=_REMEDY) from None
    return sorted(name for name in folders if name and "/" not in name)


def _unpack_member(tar: tarfile.TarFile, member: tarfile.TarInfo, folder: Path) -> None:
    path = folder / member.name
    if member.issym():
        path.symlink_to(member.linkname)
        return
    if member.isdir():
        path.mkdir()
    elif member.islnk():
        os.link(folder / member.linkname, path)
    elif member.isfifo():
        os.mkfifo(path)
    else:
        with path.open("xb") as file:
            if member.isfile():
                _unpack_data(tar, member, file.fileno())
    path.chmod(member.mode & 0o3777 | (0o700 if member.isdir() else 0o400))


def _unpack_data(tar: tarfile.TarFile, member: tarfile.TarInfo, fd: int) -> None:
    """Zeros become holes too, since the archives of earlier releases have the holes written out."""
    source = tar.extractfile(member)
    assert source is not None
    parts = cast("list[tuple[int, int]] | None", member.sparse) or [(0, member.size)]
    for offset, length in parts:
        end = min(offset + length, member.size)
        for start in range(offset, end, CHUNK):
            source.seek(start)
            write_sparsely(fd, source.read(min(CHUNK, end - start)), start)
    os.ftruncate(fd, member.size)
