"""Changes one field of an object, which finds a solution that takes such an event for no news."""

import json
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from capstan.course.labs.shells import Object
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects
from cluster.api.meta import name_of


@dataclass(frozen=True)
class FieldChange:
    """This gives one field of the object `name` a new value. The value None removes the field.

    `path` has the keys and list indexes that lead to the field, with spaces between them.
    """

    name: str
    path: str
    value: object

    def applied_to(self, obj: Object) -> Object:
        changed = deepcopy(obj)
        holder, last = self._place_in(changed)
        if self.value is None:
            del holder[last]
        else:
            holder[last] = self.value
        return changed

    def there_and_back(self, sim: Simulation, obj: Object, begins_changed: bool) -> Iterator[Object]:
        """Yields the object in one state, in the other, and in the first again. A scene tells of each change."""
        holder, last = self._place_in(obj)
        usual = holder.get(last) if isinstance(holder, dict) else holder[last]
        states = [(obj, _spell(usual)), (self.applied_to(obj), _spell(self.value))]
        (first, first_value), (second, second_value) = reversed(states) if begins_changed else states
        field = f"{'.'.join(self.path.split())} of {self.name}"
        sim.scene(f"{field} is {first_value} at first")
        yield first
        sim.scene(f"{field} changes to {second_value}")
        yield second
        sim.scene(f"{field} changes back to {first_value}")
        yield first

    def _place_in(self, obj: Object) -> tuple[Any, int | str]:
        """Returns the dict or the list that holds the field, and the field's key or index."""
        steps: list[int | str] = [int(step) if step.isdigit() else step for step in self.path.split()]
        holder: Any = obj
        for step in steps[:-1]:
            holder = holder[step]
        return holder, steps[-1]


def _spell(value: object) -> str:
    return "absent" if value is None else json.dumps(value)


def store(objects: Objects, obj: Object) -> Object:
    """Stores a whole object as its next revision."""
    return objects.put(name_of(obj), **obj)
