"""The version of `survive.yaml` is read as that of a scenario is."""

from pathlib import Path

import pytest

from capstan.survival.command import settings
from cluster.base.errors import UsageError


@pytest.mark.parametrize("version", ["1", "+1", '"1"', "'1'"])
def test_quotes_do_not_matter(version):
    assert settings.read(f"survive: {version}\nseed: 3\n", Path("survive.yaml")).given["seed"] == 3


@pytest.mark.parametrize(
    ("version", "said"),
    [
        ('"2"', "version 2; .* newer"),
        ("v1", "version 'v1'; begin"),
        ("true", "version 'true'; begin"),
        ("[1]", "no version"),
        ("", "no version"),
    ],
)
def test_another_version_is_named_as_it_is(version, said):
    with pytest.raises(UsageError, match=said):
        settings.read(f"survive: {version}\n", Path("survive.yaml"))
