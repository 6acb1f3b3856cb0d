"""After a cut that is incomplete, a check of data cannot hold, and says why."""

import pytest

from tests.capstan.checkers.validity.test_subjects import LINEARIZABLE, evaluate, outcomes, power_cut, shop


@pytest.mark.parametrize(
    ("loss", "why"),
    [
        ({"spared": "interrupted"}, "its file server ended during the cut"),
        (
            {"spared": "incomplete", "bytes": 40, "obstacle": "No space left", "unfinished": ("/data/wal",)},
            "your machine's disk failed at /data/wal: No space left",
        ),
    ],
)
def test_after_an_incomplete_cut_a_check_of_data_is_unknown(loss, why):
    case = shop(power_cut(**loss))
    assert outcomes(case) == ["ok", "unknown"]
    assert why in evaluate(case, [LINEARIZABLE]).reason
