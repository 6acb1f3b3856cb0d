"""The words of an old folder's errors become the values that a run records today."""

import pytest

from capstan.history.old_failures import failure_from_words
from capstan.history.record import NEVER, Failure, Operation, from_text, to_text
from cluster.base.errors import UsageError


@pytest.mark.parametrize(
    ("key", "end", "error", "failure"),
    [
        ("http/web", NEVER, "no answer within 2.5 s", Failure(3.5, "timeout")),
        ("http/web", 1.5, "HTTP 404", Failure(1.5, "status", 404)),
        ("http/web", 1.5, "HTTP 200 without the expected text", Failure(1.5, "text", 200)),
        ("http/web", 1.5, "connection refused", Failure(1.5, "connection")),
        ("http/web", NEVER, "connection reset", Failure(1.0, "connection")),
        ("http/web", NEVER, "", None),
        ("x", NEVER, "no answer within 1 s; the client had begun a line", Failure(2.0, "timeout")),
        ("x", 1.5, "HTTP 500", Failure(1.5)),
        ("x", NEVER, "Timeout", None),
    ],
)
def test_an_error_in_words_becomes_a_failure(key, end, error, failure):
    outcome = "unknown" if end == NEVER else "fail"
    assert failure_from_words(Operation("c", 0, "read", key, None, 1.0, end, outcome, error=error)) == failure


def test_a_history_keeps_a_failure_and_refuses_a_wrong_one():
    history = (Operation("c", 0, "read", "x", None, 1.0, NEVER, "unknown", failure=Failure(3.0, "timeout")),)
    assert from_text(to_text(history)) == history
    with pytest.raises(UsageError, match="invalid failure"):
        from_text(to_text(history).replace("timeout", "late"))
