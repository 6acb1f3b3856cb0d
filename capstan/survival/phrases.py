"""Groups the items that one sentence speaks of."""

from collections.abc import Callable, Iterable


def by_key[Key, Item](pairs: Iterable[tuple[Key, Item]]) -> dict[Key, list[Item]]:
    groups: dict[Key, list[Item]] = {}
    for key, item in pairs:
        groups.setdefault(key, []).append(item)
    return groups


def grouped[Item, Key](items: Iterable[Item], key: Callable[[Item], Key]) -> dict[Key, list[Item]]:
    return by_key((key(item), item) for item in items)


def distinct[Item](items: Iterable[Item]) -> list[Item]:
    return list(dict.fromkeys(items))
