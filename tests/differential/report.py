"""The figures of a run, and its differences grouped by their cause."""

import json
import re
from collections import Counter, defaultdict

from tests.differential.compare import ASPECTS
from tests.differential.suite import message_of

ACCEPTED, REFUSED, SAME = 0.005, 0.003, 0.97
"""The bars: the shares of creates that only Capstan may accept or refuse, and the share of cases that must agree."""
GENERATED = ("create", "update", "status", "patch", "read")
HEADINGS = ("accepted only here", "refused only here", "other code", "other field", "other object", "other warning")
TEMPLATE = re.compile(r"(spec\.jobTemplate\.)?(spec\.)?template\.(?=spec\b)")
PODS = "Pod PodTemplate Deployment ReplicaSet DaemonSet StatefulSet ReplicationController Job CronJob".split()


class Report:
    def __init__(self, known):
        self.verdicts = {excusing: defaultdict(Counter) for excusing in (False, True)}
        self.creates = Counter()
        """Counts the generated creates by whether Kubernetes accepts them."""
        self.set_aside = Counter()
        self.excused = Counter({entry: 0 for entry in known if entry.excuses})
        self.causes = Counter()
        self.examples = {}

    def add(self, result):
        case = result.case
        if result.is_set_aside:
            self.set_aside[case.section] += 1
            return
        for excusing, verdicts in self.verdicts.items():
            verdicts[case.section][result.verdict(excusing=excusing)] += 1
        if case.section == "create":
            self.creates[result.theirs[0].is_success] += 1
        self.excused.update({entry for _, entry in result.differences if entry})
        for cause, difference in {_cause(case, each): each for each in result.unlisted}.items():
            self.causes[cause] += 1
            self.examples.setdefault(cause, (result, difference))

    def figures(self):
        lines = []
        for excusing, title in ((False, "all differences"), (True, "without the listed ones")):
            rows = [(title, "cases", *HEADINGS, "same", "set aside")]
            for section, counts in self.verdicts[excusing].items():
                numbers = (counts.total(), *(counts[each] for each in (*ASPECTS, "same")), self.set_aside[section])
                rows.append((section, *map(str, numbers)))
            lines += [*_aligned(rows), ""]
        rows = [("", "all differences", "without the listed ones", "bar")]
        for (title, bar, plain), (_, _, excused) in zip(self._bars(False), self._bars(True), strict=True):
            rows.append((title, plain, excused, bar))
        return "\n".join([*lines, *_aligned(rows)])

    def _bars(self, excusing):
        def share(part, whole):
            return f"{part} of {whole} = {100 * part / whole:.2f} %" if whole else "-"

        creates, manifests = (self.verdicts[excusing].get(section, Counter()) for section in ("create", "manifest"))
        yield (
            "creates that Kubernetes refuses: accepted",
            f"{100 * ACCEPTED:g} %",
            share(creates["accepted"], self.creates[False]),
        )
        yield (
            "creates that Kubernetes accepts: refused",
            f"{100 * REFUSED:g} %",
            share(creates["refused"], self.creates[True]),
        )
        yield "manifests with another stored object", "0", share(manifests["object"], manifests.total())
        alike = share(creates["same"] + creates["warning"], creates.total())
        yield "creates with the same status, reason, fields, object", f"{100 * SAME:g} %", alike

    def failures(self):
        """Returns a sentence for each bar that is missed, not counting the listed differences.

        A fresh seed finds a few rare differences, so generated cases have bars. All other cases must agree.
        """
        found = []
        for section, counts in self.verdicts[True].items():
            if counts["same"] < counts.total() * (SAME if section in GENERATED else 1):
                found.append(
                    f"{counts.total() - counts['same']} of {counts.total()} cases of the section {section} differ."
                )
        creates = self.verdicts[True].get("create", Counter())
        for aspect, bar, whole in (
            ("accepted", ACCEPTED, self.creates[False]),
            ("refused", REFUSED, self.creates[True]),
        ):
            if creates[aspect] > bar * whole:
                found.append(f"{creates[aspect]} of {whole} creates are {aspect} only here.")
        return found

    def missed_bars(self):
        """Returns a sentence for each of the four bars that is missed when the listed differences count too.

        The bars are shares of a whole run, and say nothing about a selection of cases.
        """
        creates, manifests = (self.verdicts[False].get(section, Counter()) for section in ("create", "manifest"))
        missed = (
            creates["accepted"] > ACCEPTED * self.creates[False],
            creates["refused"] > REFUSED * self.creates[True],
            manifests["object"] > 0,
            creates["same"] + creates["warning"] < SAME * creates.total(),
        )
        return [
            f"{title}: {share}, with the listed differences."
            for (title, _, share), is_missed in zip(self._bars(False), missed, strict=True)
            if is_missed
        ]

    def differences(self, limit=None, *, with_requests=False):
        """Returns the unlisted differences by cause, the most frequent first, each with one example."""
        lines = []
        for cause, count in self.causes.most_common(limit):
            result, difference = self.examples[cause]
            lines += [f"{count:4} x {' '.join(filter(None, cause))}", f"       {result.case}"]
            step = result.case.steps[difference.step]
            if step.method == "SETTLE":
                lines.append(f"       at step {difference.step}: {difference.place}")
            elif with_requests or len(result.case.steps) > 1:
                sent = json.dumps(step.body if step.edits is None else step.edits)
                lines.append(f"       {step.method} {step.url} {sent if with_requests else sent[:200]}")
            for name, answers in (("kubernetes", result.theirs), ("capstan", result.ours)):
                value = json.dumps(getattr(difference, name))
                message = "" if difference.aspect == "object" else message_of(answers[difference.step])
                lines.append(f"       {name + ':':11} {_short(value)} {_short(message)}".rstrip())
        if limit is not None and len(self.causes) > limit:
            lines.append(f"... and {len(self.causes) - limit} more causes")
        return "\n".join(lines)

    def idle_entries(self):
        return [entry.what for entry, count in self.excused.items() if not count]


def _cause(case, difference):
    """Returns the aspect, kind, field and reason. A pod's spec counts as the same place in all kinds that have one."""
    place = re.sub(r"\[\d+\]|k:\{.*?\}", "[]", difference.place) or case.field
    kind = case.kind or f"{case.field} {case.origin}"
    if case.section == "scenario" and difference.place:
        kind, place = "", re.sub(r"/.*?#\d+", "", place)
    elif case.section in ("patch", "read") and difference.aspect != "object":
        kind, place = "*", f"{case.change.partition(':')[0]} {place if difference.place else case.kind}"
    if kind in PODS and (kind == "Pod" or TEMPLATE.search(place)):
        kind, place = "Pod", TEMPLATE.sub("", place)
    elif place.startswith("metadata.") and "managedFields" not in place and place != "metadata.name":
        kind = "*"
    if difference.aspect == "code" and case.section in ("create", "update", "status"):
        kind, place = "*", " ".join(re.findall(r"^[a-z ]+", case.change)).strip()
    reason = "" if difference.aspect == "object" else f"({difference.kubernetes} / {difference.capstan})"
    return difference.aspect, kind, place[:160], reason


def _short(text):
    text = re.sub(r"(.)\1{20,}", r"\1\1\1...", text).replace("\n", " ")
    return text if len(text) <= 420 else f"{text[:270]} ... {text[-150:]}"


def _aligned(rows):
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:], strict=False)]) for row in rows]
