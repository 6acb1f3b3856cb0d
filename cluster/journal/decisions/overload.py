"""The decisions about a full store, an overloaded apiserver and the lists behind it, and their sentences."""

from cluster.journal.decisions.values import Earlier
from cluster.world.host import Address

CAPACITY = "capacity:apiserver"
LISTS = "lists-begun"
OVERLOADED = "apiserver-overloaded"
QUOTA = "capacity:store"
ALARM_RAISED, ALARM_CLEARED = "store-alarm-raised", "store-alarm-cleared"
"""The members of Capstan's own store note these."""
STORE_FULL, STORE_HAS_ROOM = "store-full", "store-has-room"
"""An apiserver notes these, on any engine."""

SENTENCES = {
    LISTS: "began to list {kinds}",
    STORE_FULL: "could not write, since the store's quota was used up",
    STORE_HAS_ROOM: "could write again, after the store had been full",
    ALARM_RAISED: "has the alarm NOSPACE at a size of {size} bytes, and refuses writes until it is cleared",
    ALARM_CLEARED: "cleared the alarm NOSPACE, and takes writes again",
    OVERLOADED: "is overloaded: at {capacity:g} objects a second, the requests that wait need "
    "{seconds:.1f} s, and {share:.0%} of that is for {user}",
    "apiserver-caught-up": "has caught up with its requests",
}


def lists_of(pod: Address) -> Earlier:
    return Earlier(pod, CAPACITY, LISTS)
