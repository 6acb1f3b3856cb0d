"""Renders a report as one HTML page. It has no script, and nothing of the user's objects but names."""

from dataclasses import dataclass

from capstan.report import templates
from capstan.survival.report import harm_text
from capstan.survival.report.formats import service_map
from capstan.survival.report.model import Report
from capstan.survival.trials.daemon_faults import ALL_FAULTS
from capstan.survival.trials.strips import Strip
from cluster.base.printable import printable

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


def render(report: Report) -> str:
    survival = report.answer
    is_degraded = survival.gate is None and survival.outcome == "degraded" and not survival.status
    values = {
        "css": templates.style(),
        "report": report,
        "survival": survival,
        "tone": "unknown" if is_degraded else _TONES[survival.status],
        "map": service_map.map_of(survival),
        "box_height": service_map.HEIGHT,
        "faults": ALL_FAULTS,
        "numbers": {entry.finding: number for number, group in enumerate(report.groups, 1) for entry in group.entries},
        "harms": harm_text,
        "drawn": _drawn,
    }
    return printable(templates.of_package("capstan.survival.report.formats", "page.html.j2").render(values))


def _drawn(strip: Strip) -> _Drawing:
    step, most = _WIDTH / len(strip.ready), max(1, *strip.ready)
    answered, failed, ready = [], [], []
    for number, (good, bad, pods) in enumerate(zip(strip.answered, strip.failed, strip.ready, strict=True)):
        height = _BARS * bad / max(1, good + bad)
        failed.append(_bar(number * step, _BARS, step, height))
        answered.append(_bar(number * step, _BARS - height, step, _BARS - height if good else 0))
        ready.append(_bar(number * step, _BARS + 4 + _PODS, step, _PODS * pods / most))
    scale = _WIDTH / strip.seconds
    caption = f"{harm_text.duration(strip.seconds)} of the run, in which {sum(strip.failed)} of "
    caption += f"{sum(strip.failed) + sum(strip.answered)} requests failed. "
    caption += f"Between {min(strip.ready)} and {max(strip.ready)} pods were ready."
    if strip.is_shortened:
        caption += " Kubernetes' long waits were shortened."
    fault = round(strip.since * scale, 1), round((strip.until - strip.since) * scale, 1)
    return _Drawing("".join(answered), "".join(failed), "".join(ready), fault, caption)


def _bar(left: float, bottom: float, width: float, height: float) -> str:
    return f"M{left:.0f} {bottom:.0f}v{-height:.0f}h{width + 0.5:.0f}v{height:.0f}z" if height else ""
