"""The places of a stage at which a violation is planted."""

from typing import NamedTuple


class Place(NamedTuple):
    """A plant has the share `before` of its length before `time`. `machine` is a worker on the `side` of the cut."""

    name: str
    time: float
    before: float
    side: str
    machine: str

    @property
    def is_during_cut(self):
        return self.name == self.side

    def start(self, length):
        return self.time - self.before * length


def places_of(stage):
    [cut] = stage.strikes
    minority, majority = (next(name for name in group if name.startswith("worker-")) for group in cut.groups)
    began, _ = stage.meta.phases["timeline"]
    return [
        Place("start", began + 0.01, 0, "majority", majority),
        Place("minority", cut.since + 0.5, 0, "minority", minority),
        Place("majority", cut.since + 0.5, 0, "majority", majority),
        Place("middle", (cut.until + stage.meta.seconds) / 2, 0.5, "minority", minority),
        Place("end", stage.meta.seconds - 0.001, 1, "majority", majority),
    ]
