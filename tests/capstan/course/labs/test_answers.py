"""Predictions are read as students type them."""

import pytest

from capstan.course.labs.answers import judge

SECONDS, MILLISECONDS, COUNT = "For how many seconds?", "How many milliseconds does it take?", "How many terms?"


@pytest.mark.parametrize(
    ("question", "figure", "right", "wrong"),
    [
        (SECONDS, 1.15, [1.15, "1.15s", "1.1 s", "1,15", "~1.2 Seconds", "1150ms", "1,150 ms"], [2, "1.15 ms", "115"]),
        (SECONDS, 0.5, [".5", "0,500 s", "about 500 ms"], ["-0.5", "500"]),
        (MILLISECONDS, 8.0, [8, "8 ms", "0.008 s", "8.5"], ["8 s", "9"]),
        (COUNT, 3, [3, 3.0, "3", "3 terms", "term 3"], [4, "3.1", "3 or 4", "three", [3, 4]]),
        (COUNT, 1, ["1."], [True, 10**400, "1" * 5000]),
        (COUNT, 1200, ["1,200"], ["1,2"]),
        ("Who leads?", "store-1", ["Store-1 "], ["store-2", 1]),
    ],
)
def test_an_answer_is_read_with_its_unit(question, figure, right, wrong):
    assert [answer for answer in right + wrong if judge(answer, figure, question)[0]] == right


def test_an_answer_without_a_number_is_named():
    assert judge("soon", 1.15, SECONDS) == (False, "you said soon, which is not one number; the run says 1.15 s")


def test_the_figure_of_the_run_is_shown_with_its_unit():
    assert judge("0.12 s", 96.1, MILLISECONDS) == (False, "you said 0.12 s, the run says 96.1 ms")
    assert judge(200, 213.0, COUNT) == (True, "you said 200, the run says 213")
