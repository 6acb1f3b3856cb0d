"""A cluster of containers tracks its volumes, and `up --track-volumes` says so at once if it can have no effect."""

import pytest

from capstan.lifecycle import boot
from capstan.lifecycle.options import options, runtime_choice


@pytest.mark.parametrize(("words", "warnings"), [(["--track-volumes"], 1), ([], 0)])
def test_a_runtime_without_mounts_cannot_track(monkeypatch, tmp_path, words, warnings):
    said = []
    monkeypatch.setattr(runtime_choice, "notice", said.append)
    boot.plan(tmp_path, options.from_words(["--runtime=simulated", "--subnet=9", *words]))
    assert ["cannot be tracked (the runtime is simulated)" in each for each in said] == [True] * warnings


@pytest.mark.parametrize(("words", "tracks"), [([], True), (["--no-track-volumes"], False)])
def test_containers_are_tracked_unless_the_user_says_no(tmp_path, words, tracks):
    given = options.from_words(["--runtime=container", *words])
    assert options.with_saved_flags(tmp_path, options.defaults() | given, list(given))["track_volumes"] == tracks
