"""Comparisons and waits whose failures show what was seen."""

import time
from contextlib import contextmanager

PATIENCE = 300
"""A wait fails after so many seconds, as most of Kubernetes' own do."""


class Refused(Exception):
    """The server answered with an error."""

    def __init__(self, request, code, status):
        super().__init__(f"{request}: {code} {status}")
        self.code, self.status = code, status


def matches(found, pattern):
    """Returns whether `found` has all that the pattern names.

    A dict may have further keys and a list further items, unless the pattern is empty. None stands for an absent
    value, and a function decides for itself."""
    if callable(pattern):
        return bool(pattern(found))
    if pattern and isinstance(pattern, dict):
        return isinstance(found, dict) and all(matches(found.get(key), part) for key, part in pattern.items())
    if pattern and isinstance(pattern, list):
        return isinstance(found, list) and all(any(matches(item, part) for item in found) for part in pattern)
    return found == pattern


def exactly(value):
    return lambda found: found == value


def count(number, each=bool):
    """Returns the pattern of a list with so many items, all of which match `each`."""
    return lambda found: len(found or ()) == number and all(matches(item, each) for item in found or ())


def expect(found, pattern):
    assert matches(found, pattern), f"expected {pattern}, found {found}"
    return found


def eventually(look, pattern=bool, seconds=PATIENCE):
    """Returns the first result of `look` that matches. An error of `look` fails the test."""
    end, pause = time.monotonic() + seconds, 0.1
    while not matches(found := look(), pattern):
        assert time.monotonic() < end, f"expected {pattern} within {seconds} s, last found {found}"
        time.sleep(pause := min(2, pause * 1.5))
    return found


def throughout(seconds, look, pattern):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(2)
        expect(look(), pattern)


def refusal(request):
    """Returns the Status with which the request was refused, or None if it succeeded."""
    try:
        request()
    except Refused as error:
        return error.status
    return None


@contextmanager
def refused(code=bool, saying=""):
    try:
        yield
    except Refused as error:
        expect(error.code, code)
        expect(error.status, {"message": lambda message: saying in message})
    else:
        raise AssertionError("the request was not refused")
