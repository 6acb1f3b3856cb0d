"""The parts that the varied trials of labs 7 to 10 share."""

from collections.abc import Callable, Sequence
from random import Random

from capstan.course.labs.shells import Object
from capstan.course.labs.simulation import Simulation


def some[T](rng: Random, items: Sequence[T], most: int) -> list[T]:
    """Returns none, one or up to `most` of the items, in any order."""
    return rng.sample(items, rng.randint(0, most))


def node_labels(name: str) -> dict[str, str]:
    return {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}


def node_conditions(rng: Random, ready: str) -> list[Object]:
    """Returns the condition Ready at any place among others, which may have any status."""
    others = some(rng, ("MemoryPressure", "DiskPressure", "PIDPressure"), 3)
    conditions = [{"type": kind, "status": rng.choice(("False", "False", "True"))} for kind in others]
    conditions.insert(rng.randint(0, len(others)), {"type": "Ready", "status": ready})
    return conditions


def in_several_clusters(host: str, play: Callable[[Simulation], None]) -> Callable[[Simulation], None]:
    """Returns a trial that plays the game one to three times."""

    def trial(sim: Simulation) -> None:
        # Some seeds are short, so that one small mistake does not break the required check in all of them.
        for _ in range(sim.rng.choice((1, 2, 3))):
            sim.scene(f"{host} starts in a new cluster")
            play(sim)

    return trial
