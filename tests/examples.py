"""How many examples a property-based test usually gets, and how many with `--seeds`."""

USUAL = 50
is_soaking = False
"""tests/conftest.py sets it before any test is imported."""


def examples(number):
    """Returns `number` when more seeds were asked for, and otherwise half of it, at most 50."""
    return number if is_soaking else min(number // 2, USUAL)
