"""These rows of lab 14 try its rules in each role of a member, also on logs that the student's own leader wrote."""

from collections.abc import Callable, Sequence
from functools import partial

from capstan.course.labs.search.holding import Case, Row
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft import member_replays, member_roles, member_traffic


def _play(scenes: Sequence[Callable[[], None]], number: int) -> bool:
    if not 1 <= number <= len(scenes):
        return False
    scenes[number - 1]()
    return True


def _listed(scenes: Sequence[Callable[[Simulation], None]], sim: Simulation) -> Case:
    return partial(_play, [partial(scene, sim) for scene in scenes])


def _replayed(fates: Sequence[str], sim: Simulation) -> Case:
    return partial(_play, member_replays.replays(sim, fates))


_IN_EACH_ROLE = "a member in each role hears from its leader, a removed member or a stranger"
_REPLAYED = "followers get each step of a change that your own leader has made"
ROWS = [
    Row("loyal", 0, _IN_EACH_ROLE, partial(_listed, member_roles.UNDISTURBED)),
    Row("stranger", 0, _IN_EACH_ROLE, partial(_listed, member_roles.STRANGERS)),
    Row("lost", 0, "a change leaves the log, also at a loss of power", partial(_listed, member_roles.LOST_CHANGES)),
    Row("slow", 0, "one of two new members does not catch up", partial(_listed, member_roles.STRAGGLERS)),
    Row("steady", 0, "a time limit runs under steady traffic", partial(_listed, member_traffic.STEADY)),
    Row("single", 0, "a single voter with a slow disk loses power", partial(_listed, member_roles.SINGLE_VOTERS)),
    # With two fates in a row, its cases reach the sixth configuration of a change.
    *(
        Row("own", way, _REPLAYED, partial(_replayed, member_replays.FATES[2 * way : 2 * way + 2]))
        for way in range(len(member_replays.FATES) // 2)
    ),
]
