"""The README's agreement follows from the table of the manual, and that table from the kept runs."""

import re
from pathlib import Path

import pytest

from tests.fidelity import ranges

ROOT = Path(__file__).parents[3]
EVIDENCE = (ROOT / "docs/reference/evidence.md").read_text()
_RANGE = r"\d+\.\d to \d+\.\d %"


def stated_counts(name):
    (row,) = re.findall(rf"^\| {name} \| \d+ \| (\d+ of .*)", EVIDENCE, re.MULTILINE)
    return [ranges.Count(int(agreeing), int(total), 0) for agreeing, total in re.findall(r"(\d+) of (\d+)", row)]


@pytest.mark.fast
def test_the_stated_ranges_are_those_of_all_kept_sets_and_all_seeds():
    counts = {name: stated_counts(name) for name in ranges.kept_sets()}
    assert {len(of_set) for of_set in counts.values()} == {len(ranges.SEEDS)}
    assert stated_counts(r"\*\*all\*\*") == ranges.of_all(counts)
    single = [count for of_set in counts.values() for count in of_set]
    wanted = [ranges.range_of(ranges.of_all(counts)), ranges.range_of(single)]
    readme = (ROOT / "README.md").read_text()
    assert re.findall(_RANGE, readme) == wanted
    assert any(re.findall(_RANGE, line) == wanted for line in EVIDENCE.splitlines())
    assert f"{sum(len(ranges.stories_of(name)) for name in counts)} sequences" in readme


@pytest.mark.soak
@pytest.mark.timeout(2400)
@pytest.mark.parametrize("name", ranges.kept_sets())
def test_the_table_has_the_counts_of_the_simulator(name):
    counts = [ranges.count(name, seed) for seed in ranges.SEEDS]
    assert ranges.row(name, len(ranges.stories_of(name)), counts) in EVIDENCE.splitlines()
