"""Changes of one field of an object, which find a solution that takes such an event for no news."""

from __future__ import annotations

import json
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from cluster._course.labs.shells import Object
from cluster._course.labs.simulation import Simulation
from cluster._course.labs.trials.objects import Objects
from cluster._kubernetes.api.meta import name_of


@dataclass(frozen=True)
class FieldChange:
    """A new value for one field of the object `name`. The value None removes the field.

    `path` has the keys and list indexes that lead to the field, with spaces between them.
    """

    name: str
    path: str
    value: object

    def applied_to(self, obj: Object) -> Object:
        changed = deepcopy(obj)
        *parents, last = [int(step) if step.isdigit() else step for step in self.path.split()]
        holder: Any = changed
        for step in parents:
            holder = holder[step]
        if self.value is None:
            del holder[last]
        else:
            holder[last] = self.value
        return changed

    def there_and_back(self, sim: Simulation, obj: Object, begins_changed: bool) -> Iterator[Object]:
        """Yields the object in one state, in the other, and in the first again. A scene tells of each change."""
        changed = self.applied_to(obj)
        if not begins_changed:
            yield obj
        sim.scene(str(self))
        yield changed
        sim.scene(f"it is no longer so that {self}")
        yield obj
        if begins_changed:
            sim.scene(f"{self} again")
            yield changed

    def __str__(self) -> str:
        state = "absent" if self.value is None else json.dumps(self.value)
        return f"{'.'.join(self.path.split())} of {self.name} is {state}"


def store(objects: Objects, obj: Object) -> Object:
    """Stores a whole object as its next revision."""
    return objects.put(name_of(obj), **obj)
