"""Shown values as text: short for a verdict, and exact for a target or a condition."""

import re
from collections.abc import Mapping
from typing import Any

from cluster.journal.shown_states import UP, Difference, State

_WORD = re.compile(r"[^\W\d][\w.:/-]*")
_MOST_NAMES, _MOST_ITEMS, _LONGEST_TEXT, _LONGEST_VALUE = 12, 5, 40, 100


def brief_state(state: State) -> str:
    """Returns a state in one line, such as `role=leader term=2 log=[(7 more), 1, 1, 2, 2, 2]`."""
    names = [name for name in state if name != UP]
    words = [f"{name}={brief_value(state[name])}" for name in names[:_MOST_NAMES]]
    if len(names) > _MOST_NAMES:
        words.append(f"({len(names) - _MOST_NAMES} more)")
    return " ".join(words if state[UP] else ["(down)", *words])


def brief_difference(difference: Difference) -> str:
    """Returns what a host does in one note of its state, such as `shows role=leader, and changes log`."""
    values = [f"{name}={brief_value(value)}" for name, value in difference.get("set", {}).items()][:_MOST_NAMES]
    edited = list(difference.get("edit", ()))[:_MOST_NAMES]
    parts = [f"shows {' '.join(values)}"] if values else []
    if edited:
        parts.append(f"changes {', '.join(edited)}")
    return ", and ".join(parts) or "shows its state"


def brief_value(value: Any) -> str:
    """Keeps the end of a long list or dict, where a log has its news."""
    if isinstance(value, list):
        return f"[{_last_items([brief_value(item) for item in value[-_MOST_ITEMS:]], len(value))}]"
    if isinstance(value, Mapping):
        pairs = [f"{brief_value(key)}: {brief_value(value[key])}" for key in list(value)[-_MOST_ITEMS:]]
        return f"{{{_last_items(pairs, len(value))}}}"
    is_word = isinstance(value, str) and _WORD.fullmatch(value) and value not in ("None", "True", "False")
    if type(value) is float and abs(value) < 1e6:
        return f"{value:.6g}"
    text = value if is_word else repr(value)
    return text if len(text) <= _LONGEST_TEXT else f"{text[:_LONGEST_TEXT]}..."


def _last_items(items: list[str], total: int) -> str:
    while len(items) > 1 and sum(map(len, items)) > _LONGEST_VALUE:
        del items[0]
    return ", ".join([f"({total - len(items)} more)", *items] if total > len(items) else items)


def has_values(state: State, wanted: str) -> bool:
    """Returns whether a host runs and shows all these values, which are written as `role=leader+term=2`."""
    pairs = (pair.partition("=") for pair in wanted.split("+"))
    return state[UP] and all(name in state and _is_written(state[name], text) for name, _, text in pairs)


def _is_written(value: Any, text: str) -> bool:
    if value is None:
        return text.lower() in ("none", "null")
    if isinstance(value, bool):
        return text.lower() == str(value).lower()
    if isinstance(value, int | float):
        return text in (str(value), str(value).removesuffix(".0"))
    return bool(value == text)
