"""A bank: transfers move money between accounts, so every read has the same total, and no balance is negative."""

from collections.abc import Mapping, Sequence
from typing import Any

from capstan.checkers.datatypes.final_reads import MAY_BE_STALE, answered_final_reads, is_foreign
from capstan.checkers.datatypes.tally import Tally, by_key
from capstan.history.datatypes import balances_of
from capstan.history.record import Operation

_READ = "the read by {0.client} at {0.end} "
_UNEXPECTED = _READ + "has the account {account}, which was never opened"
_ABSENT = _READ + "has no balance for the account {account}"
_NEGATIVE = _READ + "shows the account {account} overdrawn, with {balance}"
_TOTAL = _READ + "sums to {found} ({balances!s:.200}), but "
_NOT_AS_OPENED = _TOTAL + "the bank holds {total}"
_NOT_AS_FIRST = _TOTAL + "the first read, at {1.end}, sums to {total}"
_ONE_READ = "the only read has no total to be compared with; state it, as with --check bank:total=100"
_UNMOVED = "no read shows that money has moved; check that the client performs the transfers"


def judge_banks(history: Sequence[Operation], *, total: int | None = None, overdrafts: bool = False) -> Tally:
    """Judges each key. Without `total`, a bank holds what its `init` put in, or else what its first read shows."""
    tally, foreign, moved = Tally("reads", frozenset(["negative-value"] * overdrafts)), is_foreign(history), False
    tally.start_counts("transfers", "wrong-total", "negative-value", "nil-balance", "unexpected-key")
    for operations in by_key(history):
        tally.counts["transfers"] += sum(o.result is not False for o in tally.answered(operations, "transfer"))
        inits = [o for o in operations if o.kind == "init"]
        opened = next((o for o in inits if o.outcome == "ok"), None)
        if inits and opened is None:
            tally.gap("the accounts were never opened ({0.error})", inits[-1])
            continue
        bank, judged = _Bank(tally, opened, total), tally.judged
        finals = set() if foreign else set(map(id, answered_final_reads(operations, tally)))
        for read in tally.answered(operations, "read"):
            bank.judge(read, may_be_stale=read.mode in MAY_BE_STALE and id(read) not in finals)
        moved |= bank.moved
        if total is None and not opened and tally.judged == judged + 1:
            tally.gap(_ONE_READ)
    if tally.judged and not moved and not foreign:
        tally.gap(_UNMOVED)
    return tally


class _Bank:
    def __init__(self, tally: Tally, opened: Operation | None, total: int | None) -> None:
        self._tally, self._opened = tally, opened
        self._initial: dict[Any, int] = dict(enumerate(opened.value)) if opened else {}
        self._total = sum(opened.value) if opened and total is None else total
        self._first: list[Operation] = []
        """The read that the total was taken from, if it was."""
        self.moved = False

    def judge(self, read: Operation, *, may_be_stale: bool) -> None:
        """Counts the first anomaly of a read only, as Jepsen does."""
        tally, balances = self._tally, balances_of(read)
        absent = [account for account in self._initial or balances if balances.get(account) is None]
        if self._opened and absent and (read.start <= self._opened.end or (may_be_stale and self._unused(balances))):
            tally.left_out["reads of the state before the accounts were opened"] += 1
            return
        tally.judged += 1
        if self._opened and (more := [account for account in balances if account not in self._initial]):
            tally.found("unexpected-key", _UNEXPECTED, read, account=more[0])
        elif absent:
            tally.found("nil-balance", _ABSENT, read, account=absent[0])
        else:
            self.moved |= balances != self._initial
            self._judge_money(read, balances)

    def _unused(self, balances: Mapping[Any, int | None]) -> bool:
        return all(balance in (None, self._initial.get(account)) for account, balance in balances.items())

    def _judge_money(self, read: Operation, balances: Mapping[Any, int]) -> None:
        tally, found = self._tally, sum(balances.values())
        if self._total is None:
            self._total, self._first = found, [read]
            tally.left_out["the total of the first read, which is taken as right"] += 1
        tally.measures["lowest-total"] = min(found, tally.measures.get("lowest-total", found))
        tally.measures["highest-total"] = max(found, tally.measures.get("highest-total", found))
        if found != self._total:
            template = _NOT_AS_FIRST if self._first else _NOT_AS_OPENED
            tally.found("wrong-total", template, read, *self._first, found=found, balances=balances, total=self._total)
        elif min(balances.values(), default=0) < 0:
            account = min(balances, key=balances.__getitem__)
            tally.found("negative-value", _NEGATIVE, read, account=account, balance=balances[account])
