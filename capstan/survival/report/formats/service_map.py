"""Lays out the map of an application's Services: the entrances on the left, and what each needs to its right."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise

from capstan.survival.report import entrances
from capstan.survival.report.result import Survival

HEIGHT, _ROW, _GAP, _MARGIN = 40, 52, 64, 6
_LETTER, _LONGEST_NAME, _LEAST_WIDTH = 7.6, 30, 120


@dataclass(frozen=True, slots=True)
class Box:
    """One Service on the map. Its `outcome` is the worst of its own cells."""

    name: str
    label: str
    x: float
    y: float
    outcome: str
    note: str
    is_entrance: bool


@dataclass(frozen=True, slots=True)
class Arrow:
    """One call. It `is_threat` if it is part of a chain that takes an entrance down."""

    path: str
    hint: str
    is_threat: bool
    is_assumed: bool


@dataclass(frozen=True, slots=True)
class Map:
    """Services that neither call nor are called, and are no entrances, stand `apart` below the picture."""

    width: float
    height: float
    box_width: float
    boxes: tuple[Box, ...]
    arrows: tuple[Arrow, ...]
    apart: tuple[Box, ...]


def map_of(survival: Survival) -> Map:
    roles = survival.roles
    linked = {name for caller, role in roles.items() for needed in role.needs for name in (caller, needed)}
    columns = _columns(survival, [name for name in roles if name in linked])
    longest = max((min(len(name), _LONGEST_NAME) for name in linked), default=0)
    width = max(_LEAST_WIDTH, longest * _LETTER + 24)
    boxes = {}
    for number, column in enumerate(columns):
        for row, name in enumerate(column):
            boxes[name] = _box(survival, name, _MARGIN + number * (width + _GAP), _MARGIN + row * _ROW)
    apart = tuple(_box(survival, name, 0, 0) for name in roles if name not in linked)
    size = len(columns) * (width + _GAP), max(map(len, columns), default=0) * _ROW + _MARGIN
    return Map(*size, width, tuple(boxes.values()), tuple(_arrows(survival, boxes, width)), apart)


def _columns(survival: Survival, names: list[str]) -> list[list[str]]:
    """Each Service stands right of its callers, unless they form a circle."""
    roles, depths = survival.roles, dict.fromkeys(names, 0)
    reach = {name: entrances.chains_from(name, roles).keys() for name in names}
    # A caller outside of a circle reaches more than what it calls, so this order has it first.
    for caller in sorted(names, key=lambda name: -len(reach[name])):
        for needed in roles[caller].needs:
            if caller not in reach[needed]:
                depths[needed] = max(depths[needed], depths[caller] + 1)
    columns = [[name for name in names if depths[name] == depth] for depth in sorted(set(depths.values()))]
    rows: dict[str, float] = {}
    for column in columns:  # near its callers, so that few arrows cross
        callers = {name: [row for each, row in rows.items() if name in roles[each].needs] for name in column}
        column[:] = sorted(column, key={name: sum(own) / max(1, len(own)) for name, own in callers.items()}.__getitem__)
        rows |= {name: float(row) for row, name in enumerate(column)}
    return columns


def _box(survival: Survival, name: str, x: float, y: float) -> Box:
    cells, role = [row[name] for row in survival.table.values()], survival.roles[name]
    down = sum(cell.outcome == "down" for cell in cells)
    outcome, note = "unharmed", "unharmed"
    if down:
        outcome, note = "down", f"down under {down} of {len(cells)}"
    elif any(cell.outcome == "unknown" for cell in cells):
        outcome = note = "unknown"
    elif all(cell.harm is None for cell in cells):
        outcome, note = "not-tried", "not struck"
    elif any(cell.harm for cell in cells):
        outcome = note = "degraded"
    label = name if len(name) <= _LONGEST_NAME else f"{name[: _LONGEST_NAME - 2]}.."
    return Box(name, label, x, y, outcome, note, bool(role.entrance))


def _arrows(survival: Survival, boxes: dict[str, Box], width: float) -> Iterator[Arrow]:
    threatened = {pair for threat in survival.threats for pair in pairwise(threat.chain)}
    for caller, box in boxes.items():
        role = survival.roles[caller]
        for other in map(boxes.__getitem__, role.needs):
            hint = f"{caller} needs {other.name}"
            yield Arrow(_path(box, other, width), hint, (caller, other.name) in threatened, role.ground == "assumed")


def _path(box: Box, other: Box, width: float) -> str:
    x, y, end = box.x + width, box.y + HEIGHT / 2, other.y + HEIGHT / 2
    start, near = f"M{x:g} {y:g}", other.x - _GAP
    if other.x <= box.x:  # a call in a circle comes back from the right
        back = other.x + width
        return f"{start}C{x + _GAP / 2:g} {y:g} {back + _GAP / 2:g} {end:g} {back + 2:g} {end:g}"
    if near - x < _GAP:
        return start + _curve(x, y, other.x - 2, end)
    lane = other.y + (HEIGHT + _ROW) / 2  # between two rows, since behind a box it would seem to start there
    return f"{start}{_curve(x, y, x + _GAP, lane)}H{near:g}{_curve(near, lane, other.x - 2, end)}"


def _curve(x: float, y: float, to_x: float, to_y: float) -> str:
    middle = (x + to_x) / 2
    return f"C{middle:g} {y:g} {middle:g} {to_y:g} {to_x:g} {to_y:g}"
