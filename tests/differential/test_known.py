"""The manual's table of differences is the one that known.yaml makes."""

import re
from pathlib import Path

from tests.differential import known

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/differences.md"


def test_the_table_of_differences_is_in_step(rewrite):
    between = r"(?<=<!-- differences -->\n\n).*(?=\n\n<!-- end of differences -->)"
    text, count = re.subn(between, lambda _: known.table(), PAGE.read_text(), flags=re.DOTALL)
    if rewrite:
        PAGE.write_text(text)
    remedy = "edit known.yaml, then pytest --rewrite tests/differential/test_known.py"
    assert (count, PAGE.read_text()) == (1, text), remedy
