"""Chooses the container that Linux kills when a node has no memory left."""

from collections.abc import Mapping


def oom_victim[K](containers: Mapping[K, tuple[int, int]], room: int) -> K | None:
    """Returns the container with the highest OOM score, or None if all fit into `room` bytes.

    Each container has the bytes that it asks for, and its oom_score_adj, which counts in thousandths of the room."""
    if sum(wanted for wanted, _ in containers.values()) <= room:
        return None
    scores: dict[K, int] = {}
    left = room
    for key, (wanted, adjustment) in sorted(containers.items(), key=lambda item: item[1]):
        # The kernel acts when the memory is full, so the largest containers have not got all that they ask for.
        held = min(wanted, left // (len(containers) - len(scores)))
        left -= held
        scores[key] = held + adjustment * room // 1000
    return max(reversed(scores), key=scores.__getitem__)
