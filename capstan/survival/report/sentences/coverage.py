"""Words how much of the application was tried, and which parts of it could not be read."""

import shlex
import textwrap

from capstan.report.code_spans import ours
from capstan.survival.application.unread import FETCH_SCRIPT, Unread, downloads
from capstan.survival.report.result import Survival
from cluster.base.wording import capitalized, counted, listed

NO_VERDICT = "So there is no verdict on the whole application."
NOT_COMPARED = "This holds only for what was read: the rest may have got worse."
_LONGEST_REASON = 240
"""helm can say pages. `survive.json` has them."""


def extent(survival: Survival) -> str:
    """Returns the beginning of every answer."""
    tried = f"Tried {survival.workloads_tried} of {counted(len(survival.workloads), 'workload')}"
    if survival.unread:
        tried += f", and could not read {counted(len(survival.unread), 'more part')}"
    if survival.other_productions:
        tried += f". Not chosen, and so not tried: {listed(survival.other_productions)}"
    if survival.undeclared and not survival.unread:  # an unread part may be their declaration
        first, *others = survival.undeclared
        places = f"{first} and {counted(len(others), 'more place')}" if others else first
        tried += f". The workloads in {places} were left out, because no declaration that was read deploys them"
    return f"{tried}."


def part_text(part: Unread) -> str:
    text = f"{part.title}: {textwrap.shorten(part.reason, _LONGEST_REASON, placeholder=' ...').rstrip('.')}."
    if part.standing == "accepted":
        return f"{text} That is accepted: {part.why_accepted}"
    if part.standing == "known":
        text += " The baseline lacked it too."
    remedy = capitalized(part.remedy)
    if part.command:
        return ours("{} {}: `{}`", text, remedy or "Run", part.command)
    return f"{text} {remedy}." if remedy else text


def way_on(survival: Survival) -> str:
    if not survival.missing:
        return ""
    first = survival.missing[0]
    text = "To do without a part, exclude it as in `--exclude={}`, or accept it in survive.yaml as `{}`."
    words = [shlex.quote(first.name), first.id]
    if downloads(survival.unread):
        text += " To fetch all that is missing, run `sh {}`."
        words.append(shlex.quote(str(survival.folder / FETCH_SCRIPT)))
    return ours(text, *words)
