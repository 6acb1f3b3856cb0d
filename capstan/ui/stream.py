"""Sends a page the changes of its state, whatever carries them."""

import asyncio
from collections.abc import Awaitable, Callable

from capstan.ui.view.history import State, difference, encode

FRAME = 1 / 30
_AFTER_NOTHING = 0.005
"""The pause after a look that has found no change. A click's effect often follows such a look."""


async def send_changes(
    state: Callable[[], State], changed: asyncio.Event, send: Callable[[str], Awaitable[None]]
) -> None:
    """Sends the whole state, and then what has changed. A page that reads slowly gets the present next."""
    sent: State = {}
    while True:
        changed.clear()
        present = state()
        if news := difference(sent, present):
            await send((b"{%s}" % b",".join(b"%s:%s" % (encode(key), value) for key, value in news.items())).decode())
        sent = present
        await asyncio.sleep(FRAME if news else _AFTER_NOTHING)
        await changed.wait()
