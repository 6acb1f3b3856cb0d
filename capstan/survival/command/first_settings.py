"""Writes a first `survive.yaml` from what an answer has assumed, for the user to correct."""

import json
import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from capstan.survival.application.options import STARTUP
from capstan.survival.command import settings
from capstan.survival.report.result import Finding, Survival
from cluster.base.printable import printable
from cluster.base.units import format_duration

_ALLOWANCE = 1.25


def text(
    survival: Survival,
    stated: Mapping[str, Any],
    assumed: Mapping[str, Any],
    entrances: Sequence[str],
    skipped: Sequence[str],
    withheld: Sequence[str],
) -> str:
    """`stated` has the fields for the options that the user gave, and `assumed` the cluster's that they did not.
    `withheld` has the options that are left out for their secret values, which are masked there.

    What a line states is no assumption any more, so each guess is a comment until the user has checked it."""
    lines = [
        "# What `capstan survive` should know. Each line that is a comment holds what it has assumed:",
        "# correct it, and remove its #. `capstan survive --schema` prints a schema for your editor.",
        f"{settings.VERSION}: {settings.FORMAT}",
        *(f"{name}: {json.dumps(value)}" for name, value in stated.items() if name != "cluster"),
    ]
    if stated.keys() & {"judge", "urls", "set"}:
        lines.append("# The lines above are as you typed them. Take any token out of them before you share this file.")
    for option in withheld:
        lines.append(
            f"# Give this option each time, since it holds a secret value: {' '.join(printable(option).split())}"
        )
    if survival.world == "sim" and "startTime" not in stated:
        lines.append(f"# startTime: {STARTUP:g}s")
    lines += ["", "cluster:", *(f"  {name}: {json.dumps(value)}" for name, value in stated.get("cluster", {}).items())]
    lines += [f"  # {name}: {value}" for name, value in assumed.items()]
    lines += ["", "services:", *_services(survival, entrances)]
    lines += [*(f"  {json.dumps(name)}: {{skip: true}}" for name in skipped), "", "accepted:"]
    for part in survival.unread:
        lines += [f"  # - finding: {json.dumps(part.id)}", "  #   reason:  # This part could not be read."]
    for finding in survival.findings:
        if finding.category != "inherent" and not finding.is_hidden:
            lines += _acceptance(finding)
    return "\n".join(lines) + "\n"


def _services(survival: Survival, entrances: Sequence[str]) -> Iterator[str]:
    for name, role in survival.roles.items():
        yield f"  {json.dumps(name) if name[0].isdigit() else name}:"
        if name in entrances or role.full_name in entrances:
            yield "    entrance: true"
        elif role.entrance:
            yield f"    # entrance: true  # {printable(role.entrance)}"
        if survival.world == "sim":
            yield f"    # needs: [{', '.join(role.needs)}]"
        yield f"    # within: {format_duration(survival.within)}"


def _acceptance(finding: Finding) -> Iterator[str]:
    yield f"  # - finding: {finding.id}"
    yield f"  #   reason:  # {printable(finding.sentence)}"
    down = [incident.harm for incident in finding.incidents if incident.harm.outcome == "down"]
    if finding.incidents and not down:
        yield "  #   upTo: degraded"
    elif down and all(harm.recovered and harm.silence for harm in down):
        yield f"  #   upTo: {format_duration(math.ceil(_ALLOWANCE * max(harm.silence for harm in down)))}"
