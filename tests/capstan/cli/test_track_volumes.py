"""`up --track-volumes` says so at once if it can have no effect."""

import pytest

from capstan.lifecycle.options import runtime_choice
from cluster.config.spec import ClusterSpec


@pytest.mark.parametrize(("asked", "warnings"), [(True, 1), (False, 0)])
def test_a_runtime_without_mounts_cannot_track(monkeypatch, asked, warnings):
    said = []
    monkeypatch.setattr(runtime_choice, "notice", said.append)
    runtime_choice.check_runtime(ClusterSpec(runtime="process", track_volumes=asked))
    assert ["cannot be tracked (the runtime is process)" in each for each in said] == [True] * warnings
