"""Skips the tests that need Kubernetes' own programs on PATH. `.ci/run` shows how to install them."""

import pytest

from bench._harness.kubernetes import missing


def require_kubernetes(*programs):
    """Skips the calling test if one of the programs is missing."""
    if reason := missing(*programs):
        pytest.skip(reason)
