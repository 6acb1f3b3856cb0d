import copy
import errno
import os
import pickle
import tempfile
from operator import itemgetter
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.base.errors import UsageError
from cluster.base.files.spool import Spool, Spooling

SMALL = Spooling(itemgetter(0), in_memory=5, block=3)
ITEMS = tuple(("abc"[n % 3], n, {"of": (n,)}) for n in range(20))
bounds = st.none() | st.integers(-30, 30)


def files_in(folder):
    return [link for link in Path("/proc/self/fd").iterdir() if str(link.resolve()).startswith(str(folder))]


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path


@given(st.text("abc", max_size=25), st.sets(st.sampled_from("abcd")), bounds, bounds, st.sampled_from((1, 2, -1)))
def test_a_spool_and_its_selections_read_like_tuples(keys, wanted, start, stop, step):
    items = tuple((key, n) for n, key in enumerate(keys))
    spool, chosen = SMALL.collect(items), tuple(item for item in items if item[0] in wanted)
    for found, expected in ((spool, items), (SMALL.select(spool, wanted), chosen)):
        assert (tuple(found), tuple(reversed(found)), len(found)) == (expected, expected[::-1], len(expected))
        assert [found[n] for n in range(-len(found), len(found))] == [*expected, *expected]
        assert found[start:stop:step] == expected[start:stop:step]
        assert list(SMALL.numbered(found, "ab")) == [pair for pair in enumerate(expected) if pair[1][0] in "ab"]
        assert found == expected
        assert found != (*expected, 1)
        with pytest.raises(IndexError):
            found[len(expected)]


def test_few_items_need_no_file_and_a_file_goes_with_its_last_reader(folder):
    assert isinstance(SMALL.collect(ITEMS[:5]), tuple)
    assert not files_in(folder)
    spool = SMALL.collect(ITEMS)
    assert len(spool.recent) == 2
    assert len(files_in(folder)) == 1
    assert not list(folder.iterdir()), "a file with a name would outlive a killed process"
    chosen = SMALL.select(spool, "a")
    del spool
    assert chosen == ITEMS[::3]
    del chosen
    assert not files_in(folder)


def test_a_snapshot_does_not_grow_and_a_copy_is_a_tuple():
    spool = Spool(SMALL)
    spool.recent += ITEMS[:10]
    assert spool.spill(7) == 6
    before = spool.snapshot()
    spool.recent += ITEMS[10:]
    spool.spill()
    assert (tuple(before), tuple(spool)) == (ITEMS[:10], ITEMS)
    for copied in (pickle.loads(pickle.dumps(spool)), copy.deepcopy(spool)):
        assert type(copied) is tuple
        assert copied == ITEMS


def test_a_full_disk_is_an_error_with_place_and_remedy_and_loses_nothing(folder, monkeypatch):
    def full(*_):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    spool = Spool(SMALL)
    spool.recent += ITEMS
    spool.spill(6)
    with monkeypatch.context() as patch:
        patch.setattr(os, "pwrite", full)
        with pytest.raises(UsageError, match="No space left") as raised:
            spool.spill()
    assert raised.value.place == str(folder)
    assert "TMPDIR" in raised.value.remedy
    assert spool.spill() == 12
    assert spool == ITEMS
