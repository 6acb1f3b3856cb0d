"""Groups names, and puts lists of them into a sentence."""

from collections.abc import Callable, Iterable, Sequence

_MOST_NAMED = 3


def listed(names: Sequence[str]) -> str:
    """Returns "a, b and c", or "a, b, c and 4 more"."""
    if len(names) > _MOST_NAMED + 1:
        names = [*names[:_MOST_NAMED], f"{len(names) - _MOST_NAMED} more"]
    if len(names) < 2:
        return "".join(names)
    return f"{', '.join(names[:-1])} and {names[-1]}"


def by_key[Key, Item](pairs: Iterable[tuple[Key, Item]]) -> dict[Key, list[Item]]:
    groups: dict[Key, list[Item]] = {}
    for key, item in pairs:
        groups.setdefault(key, []).append(item)
    return groups


def grouped[Item, Key](items: Iterable[Item], key: Callable[[Item], Key]) -> dict[Key, list[Item]]:
    return by_key((key(item), item) for item in items)


def distinct[Item](items: Iterable[Item]) -> list[Item]:
    return list(dict.fromkeys(items))
