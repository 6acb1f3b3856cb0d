"""An answer as text for a terminal, as data for JSON, and as a sequence diagram in Mermaid."""

import re
import textwrap
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

from capstan.why.answer import YOU, Answer, Message, Step
from cluster.base.printable import printable

MAX_LINES = 20
_MERMAID_SYNTAX = re.compile(r"[^\w ,.'()/=-]")
"""Any other character could end a statement, or begin a comment, a directive, a formula or HTML."""
_CHARACTERS_PER_GAP, _LONGEST_HEADLINE_LINE = 26, 100
"""Mermaid leaves at least 200 pixels between two participants, and a character takes less than 8 on average."""


def as_text(answer: Answer) -> str:
    """Returns at most `MAX_LINES` lines, and then those of the replays. Times count from the first step."""
    others = [other_faults(answer)] if answer.in_force else []
    shown = most_telling(answer.steps, MAX_LINES - len(others))
    times = [_elapsed(step, answer) for step in shown]
    hosts = [_one_line(step.host) for step in shown]
    time_width = max([6, *map(len, times)])
    host_width = max(map(len, hosts), default=0)
    lines = [_one_line(answer.headline)]
    for time, host, step in zip(times, hosts, shown, strict=True):
        lines.append(f"  {time:>{time_width}}  {host:<{host_width}}  {_one_line(step.text)}")
    if left_out := len(answer.steps) - len(shown):
        lines.append(f"  {left_out} steps in between are left out. `-o json` has them all.")
    return "\n".join([*lines, *others, *replay_lines(answer)])


def replay_lines(answer: Answer) -> list[str]:
    """Returns what the replays of a verified answer have shown."""
    if answer.replays is None:
        return []
    lines = [_one_line(replay.text) for replay in answer.replays]
    if not lines:
        lines = [_without_replays(answer)]
    return [*lines, f"{answer.untried} earlier inputs were not tried."] if answer.untried else lines


def _without_replays(answer: Answer) -> str:
    if answer.differences:
        return "To leave out one of your faults or later writes would not have prevented this difference."
    if answer.faults:
        return "Without any one of your faults, the same kind of thing happens, though its figures may differ."
    return "The answer names no fault and no mistake, so there is no root to verify."


def other_faults(answer: Answer) -> str:
    return _one_line(f"Also in force: {'; '.join(answer.in_force)}.") if answer.in_force else ""


def as_data(answer: Answer) -> dict[str, Any]:
    data: dict[str, Any] = _plain(asdict(answer))
    del data["as_of"]  # the caller has given that time
    if answer.replays is None:
        del data["replays"], data["untried"]
    return data


def as_mermaid(answer: Answer) -> str:
    """Returns a diagram with a note for each step, and an arrow for each message that a step has received or missed."""
    ends = [host for step in answer.steps for message in step.messages for host in (message.sender, message.receiver)]
    hosts = dict.fromkeys([*(step.host for step in answer.steps), *ends])
    ids = {host: f"h{number}" for number, host in enumerate(hosts or [YOU])}
    lines = [f"{'actor' if host == YOU else 'participant'} {id} as {_mermaid(host)}" for host, id in ids.items()]
    lines.append(f"Note over h0,h{len(ids) - 1}: {_mermaid_headline(answer.headline, len(ids))}")
    for step in answer.steps:
        for message in step.messages:
            arrow = "--x" if message.missed else "->>"
            lines.append(f"{ids[message.sender]}{arrow}{ids[message.receiver]}: {_mermaid(_label(message))}")
        lines.append(f"Note over {ids[step.host]}: {_elapsed(step, answer)}, {_mermaid(step.text)}")
    lines += (f"Note over h0,h{len(ids) - 1}: {_mermaid_headline(line, len(ids))}" for line in replay_lines(answer))
    return "\n    ".join(["sequenceDiagram", *lines])


def most_telling(steps: Sequence[Step], lines: int = MAX_LINES) -> Sequence[Step]:
    """Of too many steps, keeps the last one, what the user did, and then those nearest to either end."""
    if len(steps) < lines:
        return steps
    last = len(steps) - 1

    def rank(place: int) -> tuple[bool, bool, int]:
        return place != last, steps[place].host != YOU, min(place, last - place)

    kept = sorted(range(len(steps)), key=rank)[: lines - 2]
    return [steps[place] for place in sorted(kept)]


def _mermaid_headline(headline: str, participants: int) -> str:
    """Breaks the headline into lines, because Mermaid neither wraps nor widens a note across participants."""
    # A note over a single participant is widened to fit its text.
    width = _CHARACTERS_PER_GAP * (participants - 1) or _LONGEST_HEADLINE_LINE
    lines = textwrap.wrap(_one_line(headline), min(width, _LONGEST_HEADLINE_LINE), break_on_hyphens=False)
    return "<br/>".join(map(_mermaid, lines or [""]))


def _label(message: Message) -> str:
    """Words an arrow. A missed message may never have been sent, and a record may have only a pattern of kinds."""
    family = message.label.rstrip(".*")
    if message.missed:
        return f"no {family} message arrived"
    return f"a {family} message" if message.label.endswith("*") else message.label


def _elapsed(step: Step, answer: Answer) -> str:
    return f"{step.time - answer.steps[0].time:.1f} s"


def _one_line(text: str) -> str:
    return printable(text).replace("\n", "\\n").replace("\t", "\\t")


def _mermaid(text: str) -> str:
    return _MERMAID_SYNTAX.sub(lambda found: f"#{ord(found[0])};", _one_line(text).strip()) or "-"


def _plain(value: Any) -> Any:
    if isinstance(value, dict):
        return {str(key): _plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    if isinstance(value, bytes):
        return value.decode(errors="backslashreplace")
    return value
