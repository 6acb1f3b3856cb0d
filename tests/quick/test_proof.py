"""Mistakes are planted side by side and taken out again, and a failed test is traced to the one that it catches."""

import pytest

from tests.quick.mutants import Mutant, planted
from tests.quick.proof import culprit

SOURCE = "size = 9 if é < 2 else 1\n".encode()
LARGER, OTHERWISE = Mutant("a.py", 1, "9", "10", 7), Mutant("a.py", 1, "é < 2", "(é >= 2)", 12)


def test_two_mistakes_of_one_file_are_planted_and_taken_out(tmp_path):
    (file := tmp_path / "a.py").write_bytes(SOURCE)
    with planted(tmp_path, [LARGER, OTHERWISE]):
        assert file.read_bytes().decode() == "size = 10 if (é >= 2) else 1\n"
    assert file.read_bytes() == SOURCE


def test_mistakes_that_overlap_change_nothing(tmp_path):
    (file := tmp_path / "a.py").write_bytes(SOURCE)
    with pytest.raises(ValueError, match="overlaps"), planted(tmp_path, [OTHERWISE, Mutant("a.py", 1, "2", "3", 17)]):
        pass
    assert file.read_bytes() == SOURCE


@pytest.mark.parametrize(
    ("fails_with", "blamed"),
    [
        (lambda mistakes: 0 in mistakes, 0),
        (lambda mistakes: 4 in mistakes, 4),
        (lambda mistakes: {1, 3} <= mistakes.keys(), None),
        (lambda mistakes: True, None),
        (lambda mistakes: False, None),
    ],
    ids=["first", "last", "only two together", "without any", "by chance"],
)
def test_only_a_mistake_that_fails_the_test_by_itself_is_blamed(fails_with, blamed):
    assert culprit(dict.fromkeys(range(5), LARGER), fails_with) == blamed
