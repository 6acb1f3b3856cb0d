"""Makes rows whose cases each start the solution anew, which is cheap for the controllers of labs 6 to 10."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from capstan.course.labs.search.holding import MOST_MESSAGES, Row
from capstan.course.labs.simulation import Simulation


def counted_row(word: str, way: int, topic: str, play: Callable[[Simulation, int], bool]) -> Row:
    """Returns the row of `play(sim, k)`, which returns whether there is a k-th case."""

    def case(sim: Simulation, k: int) -> bool:
        # A case draws the same numbers alone as in its row, so that the order of a failure is one step long.
        sim.rng.seed(f"{word}/{way}/{k}/{sim.seed}")
        # Each case is a run of its own, with the whole limit on printed text.
        sim.solution.process.ask("begin", sim.solution.files, sim.solution.lab.imports)
        return k >= 1 and play(sim, k)

    return Row(word, way, topic, lambda sim: partial(case, sim))


def listed_rows[T](word: str, topic: str, play: Callable[[Simulation, T], None], cases: Sequence[T]) -> Iterator[Row]:
    """Yields as many rows as it takes to play each of the cases."""

    def play_one(part: Sequence[T], sim: Simulation, number: int) -> bool:
        if number > len(part):
            return False
        play(sim, part[number - 1])
        return True

    for way, first in enumerate(range(0, len(cases), MOST_MESSAGES)):
        yield counted_row(word, way, topic, partial(play_one, cases[first : first + MOST_MESSAGES]))
