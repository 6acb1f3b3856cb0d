"""A verdict as JUnit XML for build servers such as Jenkins and GitLab: a test case for each check, and one for the
run."""

import re
from collections import Counter
from xml.etree import ElementTree

from capstan.checkers.checker import CheckResult, Verdict
from capstan.checkers.registry import grounds_of
from capstan.history.host_states import is_unfinished
from capstan.history.run import Run
from capstan.report.controls import control_lines
from capstan.report.explanation import explanation_lines
from capstan.report.verdict import could_not_start, exposure, limits, outcome_word
from cluster.config.address_plan import LOOPBACK

_NOT_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
"""Characters that XML 1.0 cannot contain, not even as references."""


def junit(run: Run, verdict: Verdict) -> str:
    """The document. A check with an unexpected outcome is a failure. An unknown outcome and a run that did not finish
    are errors, so that a build never passes without a verdict."""
    meta = run.meta
    suite = ElementTree.Element("testsuite", name=_clean(meta.scenario), timestamp=_clean(meta.began.split("+")[0]))
    properties = ElementTree.SubElement(suite, "properties")
    for name, value in _properties(run, verdict).items():
        ElementTree.SubElement(properties, "property", name=name, value=_clean(value))
    cases = [_case(suite, meta.scenario, name, judged) for name, judged in _by_name(verdict).items()]
    cases.append(_whole(suite, run, verdict))
    counts = {
        "tests": len(cases),
        "failures": sum(case.find("failure") is not None for case in cases),
        "errors": sum(case.find("error") is not None for case in cases),
        "skipped": 0,
    }
    for name, count in counts.items():
        suite.set(name, str(count))
    suite.set("time", f"{meta.seconds:.3f}")
    root = ElementTree.Element("testsuites")
    root.append(suite)
    ElementTree.indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + ElementTree.tostring(root, encoding="unicode") + "\n"


def _by_name(verdict: Verdict) -> dict[str, CheckResult]:
    """Numbers the checks of one kind from the second on, because GitLab shows only the first case of each name."""
    named: dict[str, CheckResult] = {}
    seen = Counter[str]()
    for judged in verdict.results:
        name = judged.finding.check
        seen[name] += 1
        if seen[name] > 1:
            name = f"{name} ({seen[name]})"
        named[name] = judged
    return named


def _properties(run: Run, verdict: Verdict) -> dict[str, str]:
    meta = run.meta
    found = {
        "title": meta.title,
        "world": meta.world,
        "seed": str(meta.seed),
        "engine": meta.engine,
        "profile": meta.profile,
        "replay": meta.replay,
        "digest": meta.digest,
        "outcome": verdict.outcome,
        "reason": verdict.reason,
        "complete": "true" if meta.complete else "false",
    }
    optional = {"runtime": verdict.runtime, "subject": verdict.subject}
    optional["atRisk"] = exposure(verdict)
    optional["podNetwork"] = "" if meta.pod_network == LOOPBACK else meta.pod_network
    found |= {name: value for name, value in optional.items() if value}
    for check, judged in _by_name(verdict).items():
        for name, value in judged.finding.figures.items():
            found[f"{check}.{name}"] = f"{value:g}"
    return found


def _case(suite: ElementTree.Element, scenario: str, name: str, judged: CheckResult) -> ElementTree.Element:
    finding = judged.finding
    case = ElementTree.SubElement(suite, "testcase", classname=_clean(scenario), name=_clean(name), time="0")
    text = "\n".join([finding.sentence, *map(str, finding.because), f"examined: {finding.looked_at}"])
    expected = "" if judged.expected == "ok" else f" (expected: {judged.expected})"
    if judged.as_expected:
        out = ElementTree.SubElement(case, "system-out")
        out.text = _clean(f"{finding.outcome}{expected}: {text}")
        return case
    tag = "error" if finding.outcome == "unknown" else "failure"
    wrong = ElementTree.SubElement(case, tag, type=finding.outcome, message=_clean(f"{finding.sentence}{expected}"))
    wrong.text = _clean(text)
    return case


def _whole(suite: ElementTree.Element, run: Run, verdict: Verdict) -> ElementTree.Element:
    """The case for what no check covers: the steady state, awaited conditions, and whether the run finished."""
    case = ElementTree.SubElement(
        suite, "testcase", classname=_clean(run.meta.scenario), name="the run", time=f"{run.meta.seconds:.3f}"
    )
    conditions = grounds_of(run, verdict.results).run.moments
    moments = [f"{m.time:.3f} s {m.place} {m.text}: {m.outcome}" for m in conditions if m.outcome not in ("", "ok")]
    if could_not_start(verdict):
        moments.insert(0, verdict.reason)
    elif is_unfinished(run):
        moments.insert(0, f"the run did not finish: {run.meta.problem or 'it was interrupted'}")
    explanation = [*explanation_lines(run, verdict), *control_lines(verdict)]
    headline = verdict.reason + limits(verdict)
    by_checks = any(not judged.as_expected for judged in verdict.results)
    if moments or (verdict.outcome != "holds" and not by_checks):
        tag = "failure" if verdict.outcome == "violated" else "error"
        wrong = ElementTree.SubElement(case, tag, type=outcome_word(verdict), message=_clean(headline))
        wrong.text = _clean("\n".join([*(moments or [verdict.reason]), *explanation]))
    elif explanation:
        ElementTree.SubElement(case, "system-out").text = _clean("\n".join([headline, *explanation]))
    return case


def _clean(text: str) -> str:
    return _NOT_XML.sub("\ufffd", text)
