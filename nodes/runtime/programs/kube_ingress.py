"""The program of the image kube-ingress (nodes/addons/ingress)."""

import asyncio
import signal
from contextlib import suppress

from nodes.runtime.programs.listen_address import pod_ip


def main(argv: list[str]) -> int:
    if argv[1:]:
        print("kube-ingress (capstan's own) takes no arguments; remove the container's args")
        return 2
    print("kube-ingress (capstan's own) waits for the API")
    asyncio.run(_until_sigterm())
    return 0


async def _until_sigterm() -> None:
    from nodes.addons.ingress.controller import (
        IngressController,  # only now: the fork server waits for this module's import
    )

    task = asyncio.create_task(IngressController().run(pod_ip()))
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
    with suppress(asyncio.CancelledError):
        await task
