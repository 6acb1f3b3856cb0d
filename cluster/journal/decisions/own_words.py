"""The form and the sentence of a decision that a user's own host has recorded."""

import json
from collections.abc import Mapping
from typing import Any

from cluster.base.printable import printable
from cluster.journal.decisions.values import Decision

PREFIX = "own:"
"""Begins the rule, and a subject that is no object. So no word of the user's is taken for one of a component's."""
FACTS, NUMBER = "facts", "number"
"""The two facts of such a decision: the user's own, and its boot with its place in that boot."""
_LONGEST_FACTS = 120


def is_own(decision: Decision) -> bool:
    return decision.rule.startswith(PREFIX)


def as_stated(decision: Decision) -> tuple[str, str, Mapping[str, Any]]:
    """Returns the rule, the subject and the facts as the user has given them."""
    return decision.rule.removeprefix(PREFIX), decision.subject.removeprefix(PREFIX), decision.facts[FACTS]


def sentence(decision: Decision) -> str:
    rule, subject, facts = as_stated(decision)
    text = f"decided `{rule}` about {subject}" if subject else f"decided `{rule}`"
    listed = ", ".join(f"{name}={json.dumps(value, ensure_ascii=False)}" for name, value in facts.items())
    if len(listed) > _LONGEST_FACTS:
        listed = f"{listed[:_LONGEST_FACTS]}..."
    return printable(f"{text} ({listed})" if listed else text)
