"""Live cuts and the states of records obey one model of a disk, which is written here once more and more plainly.

No impossible state appears, and for small cases every possible one does.
"""

import io
import itertools
import os
import stat
import tarfile
from random import Random
from types import SimpleNamespace

import pytest

from capstan.crash_states import bundle
from capstan.crash_states.choices import random_state, usual_states
from capstan.crash_states.digests import Digests
from capstan.crash_states.disk import Disk, numbered_calls
from capstan.crash_states.evidence import cause_of, cut_of
from capstan.crash_states.folder import StateFolder
from capstan.crash_states.plan import Plan, pairs_at_fault
from capstan.crash_states.shrink import shrink
from capstan.crash_states.state import (
    LostGrowth,
    LostNames,
    LostSectors,
    LostTail,
    carried_on,
    fits_ext4,
    latest_moment,
)
from cluster.base.errors import UsageError
from cluster.proc.volumes.record import Record
from cluster.proc.volumes.recorder import Recorder
from cluster.proc.volumes.undo_log import Target, UndoLog
from tests.capstan.execution.scripted_records import Script

PAGE, SECTOR = 4096, 512


def files_in(folder):
    top = folder.path / "data"
    return {str(path.relative_to(top)): path.read_bytes() for path in top.rglob("*") if path.is_file()}


# ── the data of one file ─────────────────────────────────────────────────────────────────────────────────────

CASES = {
    "append": (b"", [(0, b"a" * 3 * PAGE)]),
    "overwrite": (b"o" * 2 * PAGE, [(0, b"a" * 2 * PAGE), (PAGE, b"b" * PAGE)]),
    "record and header": (b"o" * PAGE, [(PAGE, b"a" * 100), (0, b"b" * 16)]),
    "two appends to a page": (b"o" * 10, [(10, b"a" * 10), (20, b"b" * 10)]),
    "range": (b"o" * PAGE, [(PAGE, b"a" * 2 * PAGE), (2 * PAGE, b"b" * 9), (2 * PAGE, None), (0, b"c")]),
}
"""The durable contents of a file, and its writes. One without data is a sync of the page at its offset."""


def possible(old, steps, unit):
    """Returns the sizes that a file may have, and for each of its pages or sectors the contents that it may have."""
    versions, synced_from, least = [old], {}, len(old)
    for offset, data in steps:
        now = versions[-1].ljust(offset, b"\0")
        if data is None:
            synced_from[offset // PAGE], least = len(versions) - 1, max(least, offset + PAGE)
        else:
            versions.append(now[:offset] + data + now[offset + len(data) :])
    most = len(versions[-1])
    sizes = {size for size in (*map(len, versions), *range(0, most, unit)) if size >= least}
    padded = [each.ljust(most, b"\0") for each in versions]
    parts = [{each[at : at + unit] for each in padded[synced_from.get(at // PAGE, 0) :]} for at in range(0, most, unit)]
    return sizes, parts


def recorded_states(folder, old, steps):
    script = Script(folder).create("f").write("f", 0, old).begin()
    for offset, data in steps:
        script.sync("f", offset, offset + PAGE) if data is None else script.write("f", offset, data)
    disk, built, rng = script.disk(), StateFolder(folder / "state"), Random(0)
    for state in {*usual_states(disk), *(random_state(disk, rng) for _ in range(1500))}:
        built.write(disk, state)
        yield files_in(built)["f"]


def live_states(folder, old, steps):
    with (folder / "f").open("w+b", buffering=0) as file:
        fd, log = file.fileno(), UndoLog(os.fsencode(folder / "spill"), 0.0)
        file.write(old)
        for step, (offset, data) in enumerate(steps, 1):
            if data is None:
                assert log.sync_range(step, offset, offset + PAGE)
            else:
                log.save(fd, step, offset, len(data), os.fstat(fd).st_size)
                os.pwrite(fd, data, offset)
        whole = os.pread(fd, 1 << 20, 0)
        for seed in range(1500):
            os.pwrite(fd, whole, 0)
            log.lose_pages(Target(fd, len(whole)), 0, Random(seed), in_order=False)
            yield os.pread(fd, 1 << 20, 0)


@pytest.mark.slow
@pytest.mark.parametrize("states", [recorded_states, live_states])
@pytest.mark.parametrize("case", CASES)
def test_all_states_of_whole_pages_appear_and_no_impossible_one(states, case, tmp_path):
    seen = set(states(tmp_path, *CASES[case]))
    sizes, sectors = possible(*CASES[case], SECTOR)
    for data in seen:
        assert len(data) in sizes
        for at, contents in zip(range(0, len(data), SECTOR), sectors, strict=False):
            assert any(each.startswith(data[at : at + SECTOR]) for each in contents)
    sizes, pages = possible(*CASES[case], PAGE)
    assert {b"".join(each)[:size] for each in itertools.product(*pages) for size in sizes} <= seen
    if case == "append":
        assert any(len(set(data[:PAGE])) == 2 for data in seen), "a page is torn"


def test_a_truncation_arrives_whole_and_after_the_writes_before_it(tmp_path):
    script = Script(tmp_path).create("f").write("f", 0, b"old").begin()
    disk, rng = script.write("f", 0, b"new").resize("f", 1).write("f", 1, b"xy").disk(), Random(0)
    built, seen = StateFolder(tmp_path / "state"), set()
    for _ in range(300):
        built.write(disk, random_state(disk, rng))
        seen.add(files_in(built)["f"])
    assert seen == {b"old", b"new", b"n", b"n\0\0", b"nxy"}


# ── names ────────────────────────────────────────────────────────────────────────────────────────────────────


def replacing(folder, *synced):
    script = Script(folder).create("db").write("db", 0, b"old").create("other").begin()
    script.create("new").write("new", 0, b"new")
    if "file" in synced:
        script.sync("new")
    script.rename("new", "db")
    for name in synced[1:]:
        script.sync(name)
    return script.disk()


@pytest.mark.parametrize(
    ("synced", "posix", "ext4"),
    [
        ((), {b"old", b"new", b"", b"\0\0\0"}, {b"old", b"new"}),
        (("file",), {b"old", b"new"}, {b"old", b"new"}),
        (("file", "other"), {b"old", b"new"}, {b"new"}),
        (("nothing", ""), {b"new", b"", b"\0\0\0"}, {b"new"}),
        (("file", ""), {b"new"}, {b"new"}),
    ],
)
def test_a_replaced_file_under_both_orders(tmp_path, synced, posix, ext4):
    disk, built, found = replacing(tmp_path, *synced), StateFolder(tmp_path / "state"), {True: set(), False: set()}
    for state in usual_states(disk):
        built.write(disk, state)
        found[fits_ext4(disk, state)].add(files_in(built)["db"])
    assert (found[True] | found[False], found[True]) == (posix, ext4)


def test_a_folders_sync_covers_its_own_name_and_no_other_folder(tmp_path):
    script = Script(tmp_path).create("b", stat.S_IFDIR).begin().create("b/x").create("a", stat.S_IFDIR)
    disk, built = script.create("a/y").sync("a").disk(), StateFolder(tmp_path / "state")
    built.write(disk, (LostNames("data", 0),))
    assert files_in(built) == {"a/y": b""}


def test_ext4_shows_no_appended_page_without_those_before_it(tmp_path):
    disk = Script(tmp_path).create("f").write("f", 0, b"o" * PAGE).begin().write("f", 0, b"a" * 3 * PAGE).disk()
    [file] = disk.unsynced
    assert fits_ext4(disk, (LostSectors(file, 1, 0, PAGE),))
    assert fits_ext4(disk, (LostGrowth(file, 2 * PAGE),))
    assert not fits_ext4(disk, (LostSectors(file, 1, PAGE, 2 * PAGE),))
    assert not fits_ext4(disk, (LostGrowth(file, 2 * PAGE + SECTOR),))


# ── time, turns and shrinking ────────────────────────────────────────────────────────────────────────────────


def test_a_state_lasts_until_a_sync_forces_something_that_it_lacks(tmp_path):
    script = Script(tmp_path).create("a").create("b").create("c").begin()
    disk = script.write("a", 0, b"1").sync("c").write("b", 0, b"2").sync("a").sync("b").disk(point=1)
    lost = (LostTail(script.numbers["a"], 1),)
    assert (latest_moment(disk, lost).point, latest_moment(disk, ()).point) == (3, 4)
    digests = Digests(tmp_path)
    digest = digests.of(disk, ())
    disk.advance(4)
    assert digests.of(disk, carried_on(disk, (), 1)) == digest != digests.of(disk, ())


@pytest.mark.slow
def test_two_states_have_one_digest_exactly_if_their_files_are_equal(tmp_path, seed):
    rng, script = Random(seed), Script(tmp_path).create("a").write("a", 0, b"x" * 9000).create("b").begin()
    for _ in range(25):
        name, offset = rng.choice("aab"), rng.choice((0, 10, PAGE, 9000, 3 * PAGE))
        kind = rng.choice(("write", "write", "resize", "sync"))
        data = rng.choice((b"x", b"y", b"\0")) * rng.choice((10, PAGE, 5000))
        getattr(script, kind)(name, *{"write": (offset, data), "resize": (offset,), "sync": ()}[kind])
    disk, built, digests, seen = script.disk(point=0), StateFolder(tmp_path / "state"), Digests(tmp_path), set()
    for point in range(1, 26):
        disk.advance(point)
        for state in {*usual_states(disk), random_state(disk, rng)}:
            built.write(disk, state)
            seen.add((digests.of(disk, state), tuple(sorted(files_in(built).items()))))
    assert len({digest for digest, _ in seen}) == len({files for _, files in seen}) == len(seen) > 20


def test_each_pair_of_call_and_file_has_its_turn_in_the_first_round(tmp_path):
    script = Script(tmp_path).create("log").begin()
    for number in range(300):
        script.write("log", number, b"x").sync("log")
        if number == 250:
            script.create("seg-17").rename("seg-17", "table")
    plan = Plan(script.record(), Random(0))
    first = next(plan.rounds(tmp_path / "durable"))
    calls = [disk.recent[-1].call.kind for disk, _ in first.states()]
    assert sorted(calls) == ["create", "rename", "sync", "write"]


def test_a_rare_write_over_several_pages_has_its_turn_in_the_first_round(tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"o" * 4 * PAGE).begin()
    for number in range(100):
        script.write("db", 0, b"n" * (4 * PAGE if number == 50 else PAGE)).sync("db")
    first = next(Plan(script.record(), Random(0)).rounds(tmp_path / "durable"))
    assert 4 * PAGE in [disk.recent[-1].call.length for disk, _ in first.states()]


def test_names_that_are_lost_only_because_an_earlier_one_is_are_not_at_fault(tmp_path):
    script = Script(tmp_path).create("tmp_obj_SkvpXQ").begin().rename("tmp_obj_SkvpXQ", "ref-12")
    disk = script.create("tmpWmvnIO").create("tmpZnsFYM").disk()
    assert pairs_at_fault(disk, (LostNames("data", 1),)) == {("rename", "data", "ref-#")}
    assert pairs_at_fault(disk, (LostNames("data", 2),)) == pairs_at_fault(disk, (LostNames("data", 3),))


def test_a_state_is_shrunk_to_the_page_that_matters(tmp_path):
    script = Script(tmp_path).create("db").write("db", 0, b"o" * 16 * PAGE).create("log").begin()
    disk = script.write("log", 0, b"l").write("db", 0, b"n" * 16 * PAGE).create("x").disk()
    built = StateFolder(tmp_path / "state")

    async def does_harm(state):
        built.write(disk, state)
        return files_in(built)["db"][5 * PAGE] == ord("o")

    lost = LostNames("data", 0), LostTail(script.numbers["log"], 0), LostSectors(script.numbers["db"], 0, 0, 1 << 20)
    with pytest.raises(StopIteration) as done:
        shrink(disk, lost, does_harm).send(None)
    assert cause_of([cut_of(disk, done.value.value)]) == (
        "the power fails after the creation of /data/x and loses the bytes 20480 to 24575 of the write of 65536 bytes "
        "at offset 0 of /data/db"
    )


# ── folders and archives ─────────────────────────────────────────────────────────────────────────────────────


def test_the_next_state_undoes_a_recovery_and_follows_none_of_its_links(tmp_path):
    (users := tmp_path / "users").mkdir()
    (users / "f").write_bytes(b"the user's")
    script = Script(tmp_path).create("d", stat.S_IFDIR).create("d/f").write("d/f", 0, b"f").create("g").begin()
    disk, built = script.create("h").disk(), StateFolder(tmp_path / "state")
    built.write(disk, ())
    top = built.path / "data"
    assert built.is_untouched()
    (top / "d").rename(top / "moved")
    (top / "d").symlink_to(users)
    (top / "g").unlink()
    (top / "g").symlink_to(users / "f")
    (top / "h").write_bytes(b"changed")
    assert not built.is_untouched()
    built.write(disk, ())
    assert files_in(built) == {"d/f": b"f", "g": b"", "h": b""}
    assert [(path.name, path.read_bytes()) for path in users.iterdir()] == [("f", b"the user's")]


@pytest.mark.parametrize(
    "members",
    [
        [("data", tarfile.DIRTYPE, ""), ("data/../../f", tarfile.REGTYPE, "")],
        [("data", tarfile.DIRTYPE, ""), ("data/out", tarfile.SYMTYPE, "../.."), ("data/out/f", tarfile.REGTYPE, "")],
        [("data", tarfile.DIRTYPE, ""), ("data/f", tarfile.SYMTYPE, "../../f"), ("data/f", tarfile.REGTYPE, "")],
        [("data", tarfile.DIRTYPE, ""), ("data/f", tarfile.LNKTYPE, "../after.tar")],
        [("data", tarfile.SYMTYPE, "..")],
    ],
)
def test_a_strangers_archive_writes_nothing_outside_of_its_folder(tmp_path, members):
    with tarfile.open(tmp_path / "after.tar", "w") as tar:
        for name, type, target in members:
            member = tarfile.TarInfo(name)
            member.type, member.linkname = type, target
            tar.addfile(member, io.BytesIO())
    with pytest.raises(UsageError):
        bundle.unpack(tmp_path / "after.tar", tmp_path / "out")
    assert sorted(os.listdir(tmp_path)) == ["after.tar", "out"]


def test_a_record_of_two_disks_begins_when_the_last_was_copied(tmp_path):
    def begin(number, name):
        (tmp_path / name).mkdir()
        (tmp_path / name / "f").write_bytes(b"0")
        return Recorder(f"{tmp_path}/record/{number}", {name: (bytes(tmp_path / name), "")}, number << 40)

    inode = SimpleNamespace(path=bytes(tmp_path / "data/f"), links=1)
    first = begin(0, "data")
    inode.ino = os.stat(inode.path).st_ino
    first.on_file("write", inode, b"1", length=1, size=1)
    second = begin(1, "other")
    first.on_file("write", inode, b"2", length=1, size=1)
    assert (first.end(()), second.end(())) == ("", "")

    record, folder = Record(tmp_path / "record"), StateFolder(tmp_path / "state")
    assert [(number, call.kind) for number, call in numbered_calls(record)] == [(1, "write"), (2, "end")]
    disk = Disk(record, tmp_path / "durable")
    folder.write(disk, ())
    assert (files_in(folder), disk.unsynced) == ({"f": b"1"}, {})


@pytest.mark.parametrize("reader", ["ours", "tarfile"])
def test_the_holes_of_a_file_are_neither_packed_nor_unpacked(reader, tmp_path):
    data, out, archive, size = tmp_path / "volumes/data", tmp_path / "out", tmp_path / "after.tar.gz", 1 << 30
    name, parts = "é" * 100, {0: b"a" * PAGE, 5 << 20: b"b" * 10}
    data.mkdir(parents=True)
    with (data / name).open("wb") as file:
        for offset, part in parts.items():
            os.pwrite(file.fileno(), part, offset)
        file.truncate(size)
    os.link(data / name, data / "ü-link")
    (data / "ü-plain").write_bytes(b"plain")
    bundle.pack(data.parent, archive, is_private=False)
    assert archive.stat().st_size < 10_000
    if reader == "ours":
        bundle.unpack(archive, out)
    else:
        with tarfile.open(archive) as tar:
            tar.extraction_filter = lambda member, _: member
            tar.extractall(out)
    with (out / "data" / name).open("rb") as file:
        assert file.read(6 << 20) == (parts[0].ljust(5 << 20, b"\0") + parts[5 << 20]).ljust(6 << 20, b"\0")
    found = (out / "data/ü-link").stat()
    assert (found.st_size, found.st_nlink, found.st_blocks < 1000) == (size, 2, True)
    assert (out / "data/ü-plain").read_bytes() == b"plain"


def test_an_archive_with_its_holes_written_out_is_unpacked_with_holes(tmp_path):
    contents = b"a" + bytes(8 << 20)
    (tmp_path / "data").mkdir()
    (tmp_path / "data/f").write_bytes(contents)
    with tarfile.open(tmp_path / "after.tar", "w") as tar:
        tar.add(tmp_path / "data", "data")
    bundle.unpack(tmp_path / "after.tar", tmp_path / "out")
    file = tmp_path / "out/data/f"
    assert (file.read_bytes() == contents, file.stat().st_blocks * 512 < 2 << 20) == (True, True)
