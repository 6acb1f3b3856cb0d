"""Carries out the page's buttons for the time of a simulated cluster, and names the command that does the same."""

import math
from collections.abc import Iterable, Mapping
from typing import Any

from capstan.connection.opening import run_until
from capstan.connection.running_cluster import RunningCluster
from capstan.simulation.control import FASTEST, STEP_LIMIT, TimeControl, TimeState, with_events
from capstan.simulation.server.steps import DECISIONS, MESSAGE, SENDING
from capstan.ui.clicks import command_line
from cluster.base.errors import UsageError

_PATIENCE = 20.0
"""Seconds for which a step looks ahead while no timer of the map runs. A class waits for the answer."""


def shown(state: TimeState, *, has_other: bool) -> dict[str, Any]:
    """Returns what the page's controls need."""
    speed = FASTEST if state.speed == math.inf else f"{state.speed:g}"
    return {"now": state.time, "stopped": state.is_stopped, "speed": speed, "other": has_other}


def patience_for(timers: Iterable[Mapping[str, Any]], now: float) -> float:
    """Returns how long a step may look for a decision: until after the last of these timers of the map."""
    return min(STEP_LIMIT, math.ceil(max([0.0, *(timer["due"] - now for timer in timers)]) + _PATIENCE))


async def _step_message(running: RunningCluster) -> TimeState:
    """Lets the next message arrive, or else one be sent. It ends while the messages that follow are under way."""
    control = TimeControl(running)
    await control.stop()
    messages = (await running.world.call("choices"))["messages"]
    is_any_travelling = any(each["arrives"] is not None for each in messages)
    state = await control.step(MESSAGE if is_any_travelling else SENDING, within=_PATIENCE)
    return state if state.is_cut_short else with_events(await control.let_react(), *state.events[:1])


async def _undo(control: TimeControl) -> TimeState:
    try:
        return await control.back()
    except UsageError as error:
        if error.place != "back":
            raise
        raise UsageError(error.args[0], status=1) from None  # its remedy is an argument that no button has


async def carry_out(running: RunningCluster, verb: str, text: str, patience: float = STEP_LIMIT) -> dict[str, str]:
    """Does what `capstan time VERB TEXT` does. The page has a connection of its own for this, since going back
    ends a connection. A step looks for a decision for `patience` seconds."""
    control, words = TimeControl(running), [text] if text else []
    match verb:
        case "stop":
            state = await control.stop()
        case "run":
            state = await control.run(text or None)
        case "step":
            state = await (_step_message(running) if text == MESSAGE else control.step(text, within=patience))
        case "react":
            state = await control.let_react()
        case "until":
            await run_until(running, text, STEP_LIMIT)
            state = await control.state()
        case "back" if text in (MESSAGE, DECISIONS):
            state = await control.back(text)
        case "back" if text:
            state, words = await control.back(to=text), ["--at", text]
        case "back":
            state = await _undo(control)
        case "redo":
            state = await control.redo()
        case "compare":
            return {"comparison": str(await control.compare()), "command": command_line(running.name, "time", verb)}
        case _:
            raise UsageError("the time has no such control", place=verb[:80])
    parts = (*state.events, f"the cluster is {state}", *filter(None, [state.problem]))
    return {"text": "; ".join(parts), "command": command_line(running.name, "time", verb, *words)}
