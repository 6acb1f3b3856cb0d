"""A job for the tests of the pool that forks. Its result names the process that made each of its stages."""

import os
import signal
from pathlib import Path

from capstan.campaign.result import Result
from cluster.base.errors import UsageError


def stages(variant, checkpoint):
    makers = [os.getppid()]
    while len(makers) <= len(variant["checkpoints"]):
        _act(variant["checkpoints"][len(makers) - 1], variant)
        makers.append(os.getpid())
        variant = checkpoint()
    _act(variant["name"], variant)
    return Result(0, "holds", variant["name"], states=(*makers, os.getpid()))


def _act(word, variant):
    if word == "refuse":
        raise UsageError("it is refused")
    if word == "die":
        os.kill(os.getpid(), signal.SIGKILL)
    if word == "hang":
        Path(variant["folder"], f"{os.getpgrp()}-{os.getppid()}-{os.getpid()}").touch()
        signal.pause()
