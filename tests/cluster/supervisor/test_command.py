"""The pipes of a command in a container."""

import asyncio
import io
import os

import pytest
import uvloop

from cluster.supervisor.containers import command
from cluster.supervisor.containers.protocol import ClientRequest


@pytest.mark.parametrize("run", [asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
def test_each_pipe_is_closed_once(run, tmp_path, monkeypatch):
    pipes, of_another_thread = [], []

    class Overtaken(io.FileIO):
        def close(self):
            if not self.closed:
                pipes.append(self.fileno())
                if not os.path.exists(f"/dev/fd/{self.fileno()}"):
                    of_another_thread.append(os.dup2(0, self.fileno()))
            super().close()

    async def start():
        with pytest.raises(command.CommandError):
            await command.Command.start(str(tmp_path / "absent"), ClientRequest(["true"], {}), stdin=True)
        await asyncio.sleep(0)

    monkeypatch.setattr(command, "FileIO", Overtaken)
    run(start())
    for fd in of_another_thread:
        os.close(fd)
    assert len(pipes) == 3
    for fd in pipes:
        with pytest.raises(OSError, match="Bad file descriptor"):
            os.fstat(fd)
