"""Knows whose each rule is, and keeps the rules that are out of force for a while. It changes nothing in a world."""

from collections.abc import Iterable

from cluster.faults.held.owners import Borrower, Owner, Sender
from cluster.faults.rules import Rule


class RuleOwners:
    """The sender of each rule, the fault that it is a part of, and the borrower that has set it aside."""

    def __init__(self) -> None:
        self.wholes: dict[str, str] = {}
        """Maps a rule to the ID of its fault, if one action has installed several rules."""
        self._senders: dict[str, tuple[Rule, Sender]] = {}
        self._borrowers: dict[str, Borrower] = {}

    def add(self, rules: Iterable[Rule], sender: Sender) -> None:
        self._senders.update((rule.id, (rule, sender)) for rule in rules)

    def unite(self, id: str, parts: Iterable[str]) -> None:
        """Makes rules the parts of one fault with this ID. Each keeps its own ID too."""
        self.wholes.update((part, id) for part in parts if part in self._senders)

    def of_fault(self, key: str) -> list[str]:
        return [id for id, (_, sender) in self._senders.items() if sender.key == key]

    def of_owner(self, owner: Owner) -> list[str]:
        return [id for id, (_, sender) in self._senders.items() if sender.owner is owner]

    def expired(self, now: float) -> list[str]:
        return [id for id, (rule, _) in self._senders.items() if 0 < rule.expires <= now]

    def aside(self) -> list[Rule]:
        """Returns the rules that are set aside. They can still be healed, and expire."""
        return [self._senders[id][0] for id in self._borrowers]

    def lend(self, id: str, healer: Sender) -> bool:
        """Sets a rule aside if its healer only borrows it. Returns False if this healer ends it for good."""
        if id not in self._senders:
            return False
        installer = self._senders[id][1]
        if healer.key and healer.key != installer.key:
            self._borrowers.setdefault(id, healer.key)
            return True
        if not healer.key and healer.owner.borrows and healer.owner is not installer.owner:
            self._borrowers.setdefault(id, healer.owner)
            return True
        return False

    def give_back(self, borrower: Borrower) -> list[Rule]:
        """Returns the rules that were lent to a borrower, which are to be in force again."""
        lent = [id for id, to in self._borrowers.items() if to == borrower]
        for id in lent:
            del self._borrowers[id]
        return [self._senders[id][0] for id in lent]

    def remove(self, ids: Iterable[str]) -> None:
        for id in ids:
            self.wholes.pop(id, None)
            known, borrower = self._senders.pop(id, None), self._borrowers.pop(id, None)
            if known is not None and borrower is not None:
                self._pass_on(*known, borrower)

    def _pass_on(self, ended: Rule, sender: Sender, borrower: Borrower) -> None:
        """Lends what a fault had replaced with the rule `ended` to the borrower of that rule.

        It would otherwise come back at the end of that fault, beside the rule that has replaced both."""
        for id, to in self._borrowers.items():
            rule = self._senders[id][0]
            is_same_setting = type(rule) is type(ended) and rule.src == ended.src
            if to == sender.key and is_same_setting:
                self._borrowers[id] = borrower
