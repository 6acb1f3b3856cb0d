"""Carries out the page's buttons for the time of a simulated cluster, and names the command that does the same."""

from __future__ import annotations

import math
from typing import Any

from cluster._base.errors import UsageError
from cluster._entrances.ui.clicks import command_line
from cluster._library.connection.running_cluster import run_until
from cluster._library.connection.session import Session
from cluster._library.simulation.control import FASTEST, STEP_LIMIT, TimeControl, TimeState


def shown(state: TimeState, *, has_other: bool) -> dict[str, Any]:
    """Returns what the page's controls need."""
    speed = FASTEST if state.speed == math.inf else f"{state.speed:g}"
    return {"now": state.time, "stopped": state.is_stopped, "speed": speed, "other": has_other}


async def carry_out(session: Session, verb: str, text: str) -> dict[str, str]:
    """Does what `capstan time VERB TEXT` does. The page has a session of its own for this, since going back
    ends a session."""
    control, words = TimeControl(session), [text] if text else []
    match verb:
        case "stop":
            state = await control.stop()
        case "run":
            state = await control.run(text or None)
        case "step":
            state = await control.step(text)
        case "until":
            await run_until(session, text, STEP_LIMIT)
            state = await control.state()
        case "back":
            state, words = await control.back(to=text or None), ["--at", text] if text else []
        case "redo":
            state = await control.redo()
        case "compare":
            return {"comparison": str(await control.compare()), "command": command_line(session.name, "time", verb)}
        case _:
            raise UsageError("the time has no such control", place=verb[:80])
    parts = (*state.events, f"the cluster is {state}", *filter(None, [state.problem]))
    return {"text": "; ".join(parts), "command": command_line(session.name, "time", verb, *words)}
