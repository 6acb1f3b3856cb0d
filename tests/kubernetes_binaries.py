"""Skips the tests that need Kubernetes' own programs on PATH. `.ci/run` shows how to install them."""

import os

import pytest

from bench.peers._kubernetes import missing


def require_kubernetes(*programs):
    """Skips the calling test if one of the programs is missing, or fails it with CAPSTAN_REQUIRE_KUBERNETES=1."""
    if reason := missing(*programs):
        (pytest.fail if os.environ.get("CAPSTAN_REQUIRE_KUBERNETES") == "1" else pytest.skip)(reason)
