"""The answer as one page in the style of a report. It has no script, and nothing of the user's objects but names."""

from __future__ import annotations

from dataclasses import dataclass

from cluster._base.printable import printable
from cluster._experiments.report import templates
from cluster._survive.report import gate_wording, groups, layout, service_map, wording
from cluster._survive.report.result import Finding, Survival
from cluster._survive.trials.cells import Cell
from cluster._survive.trials.faults import FAULTS
from cluster._survive.trials.strips import Strip

_TONES = {0: "holds", 1: "violated", 2: "unknown"}
_WIDTH, _BARS, _PODS = 600, 40, 16


@dataclass(frozen=True, slots=True)
class _Drawing:
    """A strip as the outlines of SVG. `fault` is the left edge and the width of the fault's time."""

    answered: str
    failed: str
    ready: str
    fault: tuple[float, float]
    caption: str


def render(survival: Survival) -> str:
    word, sentences = gate_wording.verdict(survival)
    is_degraded = survival.gate is None and survival.outcome == "degraded" and not survival.status
    found = groups.groups_of(survival)
    numbers = {finding: number for number, group in enumerate(found, 1) for finding in group.findings}
    causes: dict[tuple[str, str], list[Finding]] = {}
    for finding in survival.findings:
        for cell in {(each.fault, each.service) for each in finding.incidents if not each.behind}:
            causes.setdefault(cell, []).append(finding)
    values = {
        "css": templates.style(),
        "survival": survival,
        "word": word,
        "sentences": sentences,
        "tone": "unknown" if is_degraded else _TONES[survival.status],
        "map": service_map.map_of(survival),
        "box_height": service_map.HEIGHT,
        "names": groups.in_order(survival),
        "faults": FAULTS,
        "groups": found,
        "numbers": numbers,
        "causes": causes,
        "standings": dict(survival.standings),
        "wording": wording,
        "gate_wording": gate_wording,
        "limits": layout.limits(survival),
        "role_of": groups.role_of,
        "details": lambda finding: wording.details(survival, finding, str, "capstan run {}".format),
        "colour": _colour,
        "drawn": _drawn,
    }
    return printable(templates.render("survive.html.j2", values))


def _colour(cell: Cell) -> str:
    # A Service whose pods block a drain has lost no request, but must not be green.
    return "degraded" if cell.outcome == "unharmed" and cell.harm else cell.outcome.replace(" ", "-")


def _drawn(strip: Strip) -> _Drawing:
    step, most = _WIDTH / len(strip.ready), max(1, *strip.ready)
    answered, failed, ready = [], [], []
    for number, (good, bad, pods) in enumerate(zip(strip.answered, strip.failed, strip.ready, strict=True)):
        height = _BARS * bad / max(1, good + bad)
        failed.append(_bar(number * step, _BARS, step, height))
        answered.append(_bar(number * step, _BARS - height, step, _BARS - height if good else 0))
        ready.append(_bar(number * step, _BARS + 4 + _PODS, step, _PODS * pods / most))
    scale = _WIDTH / strip.seconds
    caption = f"{wording.duration(strip.seconds)} of the run, in which {sum(strip.failed)} of "
    caption += f"{sum(strip.failed) + sum(strip.answered)} requests failed. "
    caption += f"Between {min(strip.ready)} and {max(strip.ready)} pods were ready."
    if strip.is_shortened:
        caption += " Kubernetes' long waits were shortened."
    fault = round(strip.since * scale, 1), round((strip.until - strip.since) * scale, 1)
    return _Drawing("".join(answered), "".join(failed), "".join(ready), fault, caption)


def _bar(left: float, bottom: float, width: float, height: float) -> str:
    return f"M{left:.0f} {bottom:.0f}v{-height:.0f}h{width + 0.5:.0f}v{height:.0f}z" if height else ""
