"""Which disks still count, and whether they are a majority."""

import pytest

from store.offline import MemberDisk, survey
from store.raft.messages import Configuration

THREE = Configuration(("a", "b", "c"), ids=(1, 2, 3))
A, B, C = MemberDisk("a", 1, 2, 9, THREE), MemberDisk("b", 2, 3, 7, THREE), MemberDisk("c", 3, 2, 8, THREE)
JOINT = Configuration(("a", "b", "d"), outgoing=("a", "b", "c"), ids=(1, 2, 4, 3))


@pytest.mark.parametrize(
    ("disks", "newest", "lost", "quorum"),
    [
        pytest.param([A, B, C], "b", "", True, id="a later term beats a longer log"),
        pytest.param([A, MemberDisk("b"), C], "a", "b", True, id="one empty"),
        pytest.param([A, MemberDisk("b", 7), MemberDisk("c", 8)], "a", "bc", False, id="two started empty before"),
        pytest.param([MemberDisk("a", 1), MemberDisk("b"), MemberDisk("c")], None, "", True, id="not founded yet"),
        pytest.param([A, B, C, MemberDisk("d")], "b", "", True, id="one that is being added"),
        pytest.param([MemberDisk("a", damage="x")], None, "a", False, id="the only one damaged"),
        pytest.param(
            [MemberDisk("a", 1, 4, 9, JOINT), MemberDisk("b"), MemberDisk("c"), MemberDisk("d", 4)],
            "a",
            "bc",
            False,
            id="a majority of the new voters only",
        ),
    ],
)
def test_survey(disks, newest, lost, quorum):
    found = survey({disk.name: disk for disk in disks})
    assert (found.newest and found.newest.name, "".join(found.lost), found.quorum) == (newest, lost, quorum)
