"""Sessions whose commands the caller starts itself, as at 0ca710d. Today the fork server starts them."""

import asyncio
import os
import pty
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster._legacy.adapters.unused_nodes import join_network
from nodes._runtime import session
from nodes._runtime.dns_hint import DnsHint

_TAKE_TERMINAL = """
import fcntl, os, signal, sys, termios
os.setsid()
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
try:
    os.execvp(sys.argv[1], sys.argv[1:])
except OSError as error:
    sys.exit(f'exec: "{sys.argv[1]}": {error.strerror}')
"""
"""Takes standard input as its controlling terminal and becomes the command. A program of its own, because event loops
differ in what they run between fork and exec."""


class ProcessSession:
    @staticmethod
    async def open(
        argv: Sequence[str], env: Mapping[str, str], folder: Path, *, stdin: bool, tty: bool
    ) -> session.ProcessSession:
        """OSError if the command cannot be started."""
        if tty:
            return await ProcessSession._on_terminal(argv, env, folder)
        pipe = asyncio.subprocess.PIPE
        process = await asyncio.create_subprocess_exec(
            *argv,
            stdin=pipe if stdin else asyncio.subprocess.DEVNULL,
            stdout=pipe,
            stderr=pipe,
            env=dict(env),
            cwd=folder,
            start_new_session=True,
            preexec_fn=lambda: join_network(env),
        )
        return session.ProcessSession(process, hint=DnsHint(env))

    @staticmethod
    async def _on_terminal(argv: Sequence[str], env: Mapping[str, str], folder: Path) -> session.ProcessSession:
        ours, theirs = pty.openpty()
        try:
            process = await asyncio.create_subprocess_exec(
                *(sys.executable, "-I", "-S", "-c", _TAKE_TERMINAL, *argv),
                stdin=theirs,
                stdout=theirs,
                stderr=theirs,
                env={"TERM": "xterm", **env},
                cwd=folder,
                preexec_fn=lambda: join_network(env),
            )
        except BaseException:
            os.close(ours)
            raise
        finally:
            os.close(theirs)
        os.set_blocking(ours, False)
        return session.ProcessSession(process, ours, DnsHint(env))
