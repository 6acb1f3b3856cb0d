"""Files with the same pages in other places have different digests, or a search would skip one of the states."""

import itertools

import pytest

from capstan.crash_states.digests import Digests
from cluster.proc.volumes.undo_log import PAGE
from tests.capstan.execution.scripted_records import Script


@pytest.mark.parametrize("is_synced", [True, False])
def test_each_arrangement_of_pages_has_a_digest_of_its_own(tmp_path, is_synced):
    pages = (b"a" * PAGE, b"b" * PAGE, bytes(PAGE))
    digests = []
    for number, (first, second) in enumerate(itertools.product(pages, repeat=2)):
        folder = tmp_path / str(number)
        folder.mkdir()
        script = Script(folder).create("f").begin().write("f", 0, first + second)
        if is_synced:
            script.sync("f")
        digests.append(Digests(folder).of(script.disk(), ()))
    assert len(set(digests)) == len(digests)
