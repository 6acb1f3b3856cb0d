"""A simulated cluster without keywords does not read the options of `up`, and still has their defaults."""

from capstan.lifecycle.options.options import simulated_spec
from capstan.lifecycle.options.simulated_spec import spec_for


def test_the_default_spec_is_what_the_options_give():
    assert spec_for({}) == simulated_spec({})
