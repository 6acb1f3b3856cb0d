"""How many examples and cases a test gets in `make test`, and how many more in `make soak`."""

USUAL = 50
is_soaking = False
"""tests/conftest.py sets it before any test is imported."""


def examples(number):
    """Returns `number` when more seeds were asked for, as by `make soak`, and otherwise half of it, at most 50."""
    return number if is_soaking else min(number // 2, USUAL)


def cases(*usual, soak):
    """Returns the `usual` values of a parameter, and those of `soak` too when more seeds were asked for."""
    return [*usual, *soak] if is_soaking else list(usual)
