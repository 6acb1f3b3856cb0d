"""After a power cut a volume is in a state that a disk could have left. A model that shares no code with the server
keeps every version of each file and name since its last sync, and the volume may show only those."""

import os
from random import Random

import pytest

from capstan.crash_states.choices import random_state, usual_states
from capstan.crash_states.digests import Digests
from capstan.crash_states.disk import Disk as RecordedDisk
from capstan.crash_states.folder import StateFolder
from cluster.proc.volumes.record import Record
from tests.proc.volumes.disks import POD, Disk, contents, sync

pytestmark = pytest.mark.proc

SECTOR = 512


class File:
    def __init__(self, ino):
        self.ino, self.versions = ino, [b""]

    def write(self, at, data):
        old = self.versions[-1].ljust(at, b"\0")
        self.versions.append(old[:at] + data + old[at + len(data) :])

    def allows(self, data, way):
        if way == "lost":
            return data == self.versions[0]
        if not min(map(len, self.versions)) <= len(data) <= max(map(len, self.versions)):
            return False
        versions = [each.ljust(len(data), b"\0")[: len(data)] for each in self.versions]
        if way == "prefix":
            pairs = list(zip(versions, [*versions[1:], versions[-1]], strict=True))
            return any(data == new[:at] + old[at:] for old, new in pairs for at in range(0, len(data) + SECTOR, SECTOR))
        sectors = (slice(at, at + SECTOR) for at in range(0, len(data), SECTOR))
        return all(any(data[sector] == each[sector] for each in versions) for sector in sectors)


class Folder:
    def __init__(self):
        self.versions = [{}]

    @property
    def now(self):
        return self.versions[-1]

    def put(self, name, child):
        self.versions.append({key: each for key, each in {**self.now, name: child}.items() if each is not None})

    def walk(self, path):
        yield path, self
        for name, child in self.now.items():
            yield from child.walk(path / name) if isinstance(child, Folder) else [(path / name, child)]


def is_allowed(model, path, way):
    """With the way "built" the folder is a copy, whose files have other inodes."""
    if model is None:
        return not path.exists()
    if isinstance(model, File):
        return (
            path.is_file()
            and (way == "built" or path.stat().st_ino == model.ino)
            and model.allows(path.read_bytes(), way)
        )
    if not path.is_dir():
        return False
    names = {*os.listdir(path), *model.versions[0]}
    return all(any(is_allowed(c, path / n, way) for c in {each.get(n) for each in model.versions}) for n in names)


def change(rng, root, mount):
    """Makes one call that succeeds, or none."""
    everything = dict(root.walk(mount))
    path, model = rng.choice(list(everything.items()))
    place, folder = rng.choice([(path, each) for path, each in everything.items() if isinstance(each, Folder)])
    name, is_file = rng.choice("abc"), isinstance(model, File)
    old, call = (
        folder.now.get(name),
        rng.choice(("create", "mkdir", "link", "remove", *("rename", "sync") * 2, *"wwww")),
    )
    if call == "sync":
        sync(path)
        del model.versions[:-1]
    elif call == "w" and is_file:
        write(rng, model, path)
    elif call in ("create", "mkdir") and old is None:
        (place / name).touch() if call == "create" else (place / name).mkdir()
        folder.put(name, File((place / name).stat().st_ino) if call == "create" else Folder())
    elif call == "link" and is_file and old is None:
        os.link(path, place / name)
        folder.put(name, model)
    elif call == "remove" and model is not root and (is_file or not model.now):
        path.unlink() if is_file else path.rmdir()
        everything[path.parent].put(path.name, None)
    elif call == "rename" and not place.is_relative_to(path) and old is not model:
        if old is None or (isinstance(old, File) if is_file else isinstance(old, Folder) and not old.now):
            path.rename(place / name)
            everything[path.parent].put(path.name, None)
            folder.put(name, model)


def write(rng, model, path):
    size = len(model.versions[-1])
    with path.open("r+b", buffering=0) as file:
        if rng.random() < 0.15:
            file.truncate(length := rng.randrange(size + 2000))
            model.versions.append(model.versions[-1][:length].ljust(length, b"\0"))
        else:
            at, data = rng.choice((size, rng.randrange(size + 2000))), rng.randbytes(rng.choice((9, 700, 9000)))
            os.pwrite(file.fileno(), data, at)
            model.write(at, data)


def survey(path):
    """Returns the model of a folder that is durable as it is."""
    files = {}

    def look(path):
        if path.is_file():
            model = files.setdefault(path.stat().st_ino, File(path.stat().st_ino))
            model.versions = [path.read_bytes()]
        else:
            model = Folder()
            model.versions = [{each.name: look(each) for each in sorted(path.iterdir())}]
        return model

    return look(path)


@pytest.mark.parametrize("way", ["lost", "prefix", "pages"])
def test_what_was_synced_stays_and_nothing_is_invented(tmp_path, seed, way):
    rng, losses = Random(f"{seed} {way}"), []
    with Disk(tmp_path) as disk:
        for order in ("posix", "ext4") * 2:
            root = survey(disk.folder)
            for _ in range(rng.choice((100, 200))):
                change(rng, root, disk.mount)
            losses.append(disk.cut(way, order, rng.randrange(1000)))
            # With ext4's order, a file that has replaced another keeps the writes before that.
            assert is_allowed(root, disk.folder, "prefix" if (way, order) == ("lost", "ext4") else way), order
    assert any(loss.bytes or loss.names for loss in losses)


def test_a_record_names_what_it_takes_as_durable_although_it_was_never_synced(tmp_path):
    answers = []
    with Disk(tmp_path) as disk:

        def append(name, *, syncs):
            with open(os.path.join(disk.mount, name), "ab", buffering=0) as file:
                file.write(b"x")
                if syncs:
                    os.fsync(file.fileno())

        append("never", syncs=False)
        append("in-flight", syncs=False)
        folder = os.open(disk.mount, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
        append("only-its-data", syncs=True)
        disk.servers.begin_record(str(tmp_path / "record"), POD, "", answers.append)
        disk.until(lambda: answers)
        append("in-flight", syncs=True)
        append("in-flight", syncs=False)
        append("recorded", syncs=False)
        disk.servers.end_record(str(tmp_path / "record"), answers.append)
        disk.until(lambda: answers == ["", ""])
    record = Record(tmp_path / "record")
    assert record.taken_as_durable(with_names=False) == ["/data/never"]
    assert record.taken_as_durable(with_names=True) == ["/data/never", "/data/only-its-data"]


def test_the_states_of_a_record_are_such_states_too(tmp_path, seed):
    rng, answers = Random(seed), []
    with Disk(tmp_path) as disk:
        root = survey(disk.folder)
        for _ in range(60):
            change(rng, root, disk.mount)
        root = survey(disk.folder)
        disk.servers.begin_record(str(tmp_path / "record"), POD, "", answers.append)
        disk.until(lambda: answers)
        for _ in range(150):
            change(rng, root, disk.mount)
        disk.servers.end_record(str(tmp_path / "record"), answers.append)
        disk.until(lambda: answers == ["", ""])
    model, folder = RecordedDisk(Record(tmp_path / "record"), tmp_path / "durable"), StateFolder(tmp_path / "state")
    model.advance(10**6)
    folder.write(model, ())
    assert contents(folder.path / "data") == contents(disk.folder)
    digests, seen = Digests(tmp_path), set()
    for state in [*usual_states(model), *(random_state(model, rng) for _ in range(30))]:
        folder.write(model, state)
        seen.add(digests.of(model, state))
        assert is_allowed(root, folder.path / "data", "built"), state
    assert len(seen) > 1
