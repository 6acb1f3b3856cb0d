"""Observers of API objects never go back to an older version."""

from collections.abc import Mapping
from typing import Any

import pytest

from tests.capstan.checkers.runs import note, pod, run, run_check, seen


def written(time: float, revision: int) -> tuple[Any, ...]:
    return note(
        time, "apiserver-0", "write", {"kind": "Pod", "key": "default/p", "revision": revision, "verb": "update"}
    )


@pytest.mark.parametrize(
    ("parts", "expected"),
    [
        ({"events": [seen(1, "ADDED", pod("p", 1)), seen(2, "MODIFIED", pod("p", 2))]}, ""),
        (
            {"events": [seen(1, "ADDED", pod("p", 2)), seen(2, "MODIFIED", pod("p", 1))]},
            "observer saw Pod default/p at resourceVersion 1 at 2.000 s, after 2 at 1.000 s",
        ),
        ({"events": [seen(1, "ADDED", pod("p", 2)), seen(2, "ADDED", pod("p", 1), "watcher-1")]}, ""),
        ({"events": [seen(1, "ADDED", pod("p", 2)), seen(2, "DELETED", pod("p", 1))]}, ""),
        (
            {"events": [seen(1, "ADDED", pod("p", 1))], "records": [written(2, 2)]},
            "did not see resourceVersion 2 of Pod default/p",
        ),
        ({"events": [seen(1, "ADDED", pod("p", 1))], "records": [written(19.5, 2)]}, ""),
        ({"events": [seen(1, "ADDED", pod("p", 3))], "records": [written(2, 2)]}, ""),
    ],
)
def test_observers_do_not_go_back(parts: Mapping[str, Any], expected: str) -> None:
    finding = run_check("observer-never-goes-back", run(**parts))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary
