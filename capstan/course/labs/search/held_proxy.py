"""In this sweep of lab 10, the events of a Service and of its slices arrive in every order that two watches allow.

A proxy keeps nothing across a restart, so the start of each order stands for one.
"""

from functools import partial
from itertools import combinations

from capstan.course.labs.search.fresh_rows import listed_rows
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.proxy import VariedProxy

_SERVICE_EVENTS, _ALL_EVENTS = 4, 9
_CLIENT = "10.3.0.1"


def _play(sim: Simulation, places: tuple[int, ...]) -> None:
    """Plays the order in which the events of the Service have these places."""
    proxy = VariedProxy(sim)
    proxy.change_service("cart")
    change = partial(proxy.change_service, "web")
    of_service = [change, change, partial(proxy.delete, proxy.services, "web"), change]
    of_slices = [
        partial(proxy.change_slice, "web-a", "web"),
        partial(proxy.change_slice, "web-b", "web"),
        partial(proxy.change_slice, "web-a", "web"),
        partial(proxy.change_slice, "web-b", "cart"),
        partial(proxy.delete, proxy.slices, "web-a"),
    ]
    for place in range(_ALL_EVENTS):
        (of_service if place in places else of_slices).pop(0)()
        for address in proxy.rules:
            proxy.connect(address, _CLIENT)


_TOPIC = "the events of a Service and those of its slices arrive in every order"
ROWS = list(listed_rows("events", _TOPIC, _play, list(combinations(range(_ALL_EVENTS), _SERVICE_EVENTS))))
