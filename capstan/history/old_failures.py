"""Finds out how a request failed in the folder of an earlier release, which recorded that only in words."""

import re

from capstan.history.record import NEVER, Failure, Operation


def failure_from_words(operation: Operation) -> Failure | None:
    """Returns None if the operation did not fail, or if nothing tells when its client stopped waiting."""
    error, end = operation.error, operation.end
    if timeout := re.match(r"no answer within (\d+(?:\.\d+)?) s", error):
        return Failure(operation.start + float(timeout[1]) if end == NEVER else end, "timeout")
    if not error or not operation.is_http:
        return Failure(end) if error and end < NEVER else None
    if answer := re.fullmatch(r"HTTP (\d+)( without the expected text)?", error):
        return Failure(operation.start if end == NEVER else end, "text" if answer[2] else "status", int(answer[1]))
    if error.startswith("connection"):  # the time of a reset was not kept
        return Failure(operation.start if end == NEVER else end, "connection")
    return Failure(end) if end < NEVER else None
