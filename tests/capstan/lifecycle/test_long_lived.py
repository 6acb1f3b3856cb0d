"""A start pauses the garbage collector, and leaves it as the program had it."""

import gc

import pytest

from capstan.lifecycle.long_lived import long_lived


@pytest.fixture(autouse=True)
def collector():
    was_enabled = gc.isenabled()
    yield
    (gc.enable if was_enabled else gc.disable)()


@pytest.mark.slow
@pytest.mark.parametrize("is_enabled", [True, False])
def test_the_collector_is_as_before_even_after_an_error(is_enabled):
    (gc.enable if is_enabled else gc.disable)()
    frozen = gc.get_freeze_count()
    with pytest.raises(ValueError, match="failed"), long_lived():
        raise ValueError("failed")
    assert gc.isenabled() == is_enabled
    assert bool(gc.get_freeze_count()) == bool(frozen)
