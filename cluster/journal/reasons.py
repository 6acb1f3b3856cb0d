"""The events of the journal that explain something. A cluster keeps them longer than its messages."""

from cluster.bus.retransmission import AWAITS_RETRANSMISSION
from cluster.faults.hindrances import HINDERED
from cluster.journal.decisions.values import CHANGE, DECISION
from cluster.journal.timer_notes import TIMER
from cluster.world.starvation import STARVED

WITNESSED = "witnessed"
"""An apiserver's watch has shown `changes`, each with the fields of a `Change` in their order. They stand in for the
note of an apiserver that died, or gave up, before the store had answered its write."""
UNANSWERED = "unanswered-write"
"""The `Change` that a write would make, whose outcome is unknown. Its revision is the one that it was to replace."""
STRUCK, STRUCK_AGAIN, UNDONE = "struck", "struck-again", "undone"
"""The events of `World.note_fault`. There, a "heal" without a rule ends all faults."""
DOWN = "down"
"""The supervisor is about to end every process of the cluster."""
ORPHAN_REMOVED = "orphan-removed"
"""A kubelet that has started has removed the containers of the `pod` with this uid, which the API does not have."""

OF_PROCESSES = ("boot", "crash", "exit", "exited", "pause", "resume", "poweroff", "poweron", "remove", "wipe")
OF_FAULTS = ("heal", "expire", HINDERED, AWAITS_RETRANSMISSION)
REASONS = frozenset(
    (DECISION, CHANGE, WITNESSED, UNANSWERED, DOWN, STARVED, TIMER, ORPHAN_REMOVED, "role", *OF_PROCESSES, *OF_FAULTS)
)
