"""Words for the values in a failure's sentence, so that it shows no list or dict of the grader's own."""

from collections.abc import Iterable, Mapping

from cluster.base.wording import in_series


def listed(items: Iterable[str], empty: str = "nothing") -> str:
    return in_series(list(items) or [empty])


def counted(noun: str, items: Iterable[str]) -> str:
    """Returns "no endpoint", "the endpoint a" or "the endpoints a and b"."""
    items = list(items)
    if not items:
        return f"no {noun}"
    return f"the {noun} {items[0]}" if len(items) == 1 else f"the {noun}s {listed(items)}"


def labels_text(labels: Mapping[str, str]) -> str:
    return counted("label", (f'{key}="{value}"' for key, value in labels.items()))
