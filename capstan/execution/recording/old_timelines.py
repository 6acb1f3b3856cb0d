"""Works out the values that earlier releases kept only in the texts of a run's events.

Nothing else may read these texts back: their wording is free to change, and here it is that of the earlier releases.
"""

import re
from contextlib import suppress
from dataclasses import replace

from capstan.execution.conditions.evaluation import as_asked
from capstan.history.run import Role, TimelineEvent
from capstan.scenario.conditions import condition
from cluster.base.errors import UsageError

_CONDITIONS: dict[Role, re.Pattern[str]] = {
    "steady": re.compile(r"steady state: (?P<text>.+?)(?:; .*| \(.*)?", re.DOTALL),
    "steady again": re.compile(r"steady state again: (?P<text>.+?)(?:; .*| \(.*)?", re.DOTALL),
    "await": re.compile(r"await (?P<text>.+?)(?: \((?P<never>never )?within .*)?", re.DOTALL),
    "trigger": re.compile(r"\w+ (?:was left out|is no longer repeated): not within \S+ s: (?P<text>.+?)(?:; .*)?"),
}
_CHANGES = ("apply ", "scale ", "patch ", "set image of ")


def with_values(event: TimelineEvent, problem: str) -> TimelineEvent:
    """Returns the event with its role and its condition. `problem` is that of its run."""
    if not event.outcome:  # a `say` may have any text
        return replace(event, role="change") if event.text.startswith(_CHANGES) else event
    for role, pattern in _CONDITIONS.items():
        if match := pattern.fullmatch(event.text):
            event = replace(event, role=role, ended_run=problem == f"{event.place}: {event.text}")
            with suppress(UsageError):
                never = bool(match.groupdict().get("never"))
                event = replace(event, condition=as_asked(condition.parse(match["text"]), never))
            break
    return event
