"""Durations and shares, as files and command lines have them."""

import pytest

from cluster.base.errors import UsageError
from cluster.base.units import parse_duration, parse_share


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        *(("250ms", 0.25), ("10s", 10), ("1m30s", 90), ("5", 5), ("0.5s", 0.5), ("100us", 0.0001), ("2h", 7200)),
        *(("10 s", 10), (" 5s ", 5), ("2min", 120), ("1.5 min", 90), ("1h 30m", 5400), ("+3s", 3), (1.5, 1.5), (3, 3)),
    ],
)
def test_every_spelling_of_a_duration(text: str | float, seconds: float) -> None:
    assert parse_duration(text) == pytest.approx(seconds, rel=1e-12)


def test_a_negative_duration_where_one_makes_sense() -> None:
    assert parse_duration("-1m30s", signed=True) == -90
    with pytest.raises(UsageError, match=r"^--for: '-1s' is not a duration: it is negative; such as 250ms"):
        parse_duration("-1s", place="--for")


@pytest.mark.parametrize(
    "text",
    ["", "abc", "5x", "-1s", "s", "5 sec", "1m 5", "+-5", "--5", "1e3", "999999h", "\u0665s"]
    + ["1s 4s 2s", "1s 1s", "500ms 1s", "1m 30s 2m", "1min 1m"],
)
def test_what_is_no_duration(text: str) -> None:
    with pytest.raises(
        UsageError, match=r"--for: .*(not a duration|longer than anything).*; such as 250ms, 10s, 1m30s"
    ):
        parse_duration(text, place="--for")


def test_shares() -> None:
    assert [parse_share(text) for text in ("30%", "0.3", "1", "100%", " 0.5 ", 0.25)] == [0.3, 0.3, 1.0, 1.0, 0.5, 0.25]
    for text in ("150%", "x", "-0.1", "", "%", "30%%", float("nan"), 1.5, True):
        with pytest.raises(UsageError, match=r"SHARE: .* is not a share from 0 to 1; such as 0.3 or 30%"):
            parse_share(text, place="SHARE")
