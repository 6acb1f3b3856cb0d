"""How many examples Hypothesis draws for a test that deserves more than its usual hundred."""

USUAL = 100
is_soaking = False
"""tests/conftest.py sets it before any test is imported."""


def examples(number):
    """Returns `number` when more seeds were asked for, as by `make soak`, and a hundred otherwise."""
    return number if is_soaking else USUAL
