"""Names the host and the line of the user's code that keeps the worker from returning to the browser.

Pyodide has no threads, but the worker can have Python call a signal's handler in the middle of any code that Ctrl-C
could interrupt. It does that ten times a second while one turn of its loop lasts (`worker.js`). A turn usually takes
20 ms. If one has had `LOOKS` looks, and the user's code is on the stack, the page is sent the verdict. It then ends the
worker and starts another (`static.js`). No exception is raised in the user's code, which could catch it.

For example, node-0 calls `queue.Queue().get()` in line 7 of node.py. The innermost frames are those of `threading` and
`queue`, and the first of the user's is in node.py. After 10 s the verdict names node-0 and node.py:7.
"""

from collections.abc import Callable
from types import FrameType

from cluster.own_hosts.stacks import own_call
from cluster.sim.owner import OWNER

LOOKS = 100
"""Looks are counted and not timed, so a laptop that sleeps in the middle of a turn brings no verdict."""


class BlockedHosts:
    """Counts the looks at the present turn. `report` gets the verdict, at most once."""

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._looks = 0
        self._has_reported = False

    def begin_turn(self) -> None:
        self._looks = 0

    def look(self, signal_number: int, frame: FrameType | None) -> None:
        """Handles the signal."""
        self._looks += 1
        if self._looks < LOOKS or self._has_reported:
            return
        if call := own_call(frame):
            self._has_reported = True
            owner = OWNER.get()
            subject = "Your file" if owner is None else owner.name
            self._report(f"{subject} blocks at {call.place}, and no time can pass. Let it wait only with `await`.")
