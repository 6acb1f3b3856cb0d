"""Columns of numbers can be packed and unpacked without loss."""

from array import array

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.report.diagrams.column_codec import pack, unpack
from tests.allocations import peak_of

NUMBERS = st.integers(-(2**52), 2**52)


@given(st.lists(st.tuples(NUMBERS, NUMBERS, st.integers(0, 3)), max_size=50))
def test_round_trip(rows: list[tuple[int, int, int]]) -> None:
    first, second, third = ([row[n] for row in rows] for n in range(3))
    text = pack({"what": "x"}, {"t": {"+first": first, "second": second, "third": third}, "empty": {}})
    header, tables = unpack(text)
    assert header == {"what": "x"}
    assert tables["t"] == {"first": first, "second": second, "third": third}
    assert tables["empty"] == {}


def test_texts_keep_all_unicode_characters() -> None:
    header, _ = unpack(pack({"name": "po d-\u00fc-\u6f22-\U0001f600 </script>"}, {}))
    assert header["name"] == "po d-\u00fc-\u6f22-\U0001f600 </script>"


def test_columns_of_different_length_are_refused() -> None:
    with pytest.raises(ValueError, match="differ in length"):
        pack({}, {"t": {"a": [1], "b": [1, 2]}})


def test_growing_numbers_take_little_space() -> None:
    times = [n * 1000 + n % 7 for n in range(10_000)]
    assert len(pack({}, {"t": {"+time": times}})) < 2_000


def test_the_text_needs_no_escaping_in_html() -> None:
    text = pack({"x": "<>&\"'"}, {"t": {"a": [1, 2, 3]}})
    assert set(text) <= set("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=")


def test_only_one_column_at_a_time_is_copied() -> None:
    column = array("q", [1 << 60]) * 5000
    _, one = peak_of(pack, {}, {"t": {"0": column}})
    _, many = peak_of(pack, {}, {"t": {str(number): column for number in range(10)}})
    assert many - one < 8 * len(column)
