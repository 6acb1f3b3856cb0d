"""`timeout` sends SIGTERM to its command and then to the whole group. The second must not cut the clean-up short."""

import asyncio
import signal
from types import SimpleNamespace

import pytest

import bench.idle
from capstan.cli.experiments.run import _guarded
from capstan.cli.main import main


@pytest.mark.parametrize("sigint", [signal.default_int_handler, signal.SIG_IGN], ids=["foreground", "background"])
@pytest.mark.parametrize(("is_run", "status"), [(False, 130), (True, 0)], ids=["command", "run"])
def test_a_second_sigterm_lets_the_clean_up_finish(monkeypatch, sigint, is_run, status):
    steps = []

    async def work():
        try:
            signal.raise_signal(signal.SIGTERM)
            await asyncio.Event().wait()
        finally:
            signal.raise_signal(signal.SIGTERM)
            for _ in range(10):  # a signal reaches a task within a few turns of the loop
                await asyncio.sleep(0)
            steps.append("cleaned up")

    def run(options):
        asyncio.run(_guarded(SimpleNamespace(run=work)) if is_run else work())
        return []

    monkeypatch.setattr(bench.idle, "run", run)
    before = signal.signal(signal.SIGINT, sigint)
    try:
        assert main(["bench", "idle"]) == status
    finally:
        signal.signal(signal.SIGINT, before)
    assert steps == ["cleaned up"]
