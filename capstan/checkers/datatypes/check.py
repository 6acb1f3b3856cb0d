"""The checks of data types as a scenario or `capstan check` names them: their options, and the operations they read."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.datatypes.answers import judge_ids
from capstan.checkers.datatypes.banks import judge_banks
from capstan.checkers.datatypes.counters import judge_counters
from capstan.checkers.datatypes.logs import judge_logs
from capstan.checkers.datatypes.queues import judge_queues
from capstan.checkers.datatypes.sets import judge_sets
from capstan.checkers.datatypes.tally import Tally, full_finding
from capstan.checkers.datatypes.tokens import judge_tokens
from capstan.checkers.options import Option, Options
from capstan.checkers.validity.gaps import Detail
from capstan.history.datatypes import KINDS_OF, first_misfit, operations_on
from capstan.history.record import Operation
from capstan.history.run import Run
from cluster.base.wording import counted

_KEEPING = ("set", "counter", "queue", "log")
"""The data types whose checks say that no acknowledged write is lost."""


def _operations(run: Run, datatype: str) -> Sequence[Operation]:
    if types := run.meta.own_clients:
        return [o for o in run.operations if types.get(o.workload) == datatype and o.kind in KINDS_OF[datatype]]
    return operations_on(datatype, run.operations)


def _forgiven(name: str, tally: Tally) -> Iterator[Detail]:
    """Yields a clause for each kind of anomaly that was seen, and that an option lets pass."""
    if "stale" in tally.allowed and (count := tally.counts["stale"]):
        yield Detail(
            "stale-reads-allowed",
            f"later reads lacked {counted(count, 'element')}, and `{name}` allows that without `linearizable: true`",
        )
    if "duplicated" in tally.allowed and (count := tally.counts["duplicated"]):
        yield Detail(
            "duplicates-allowed",
            f"`{name}` saw {counted(count, 'duplicate')}, and allows that without `duplicates: false`",
        )


def _check(name: str, datatype: str, decide: Callable[..., Tally], doc: str, **declared: Option) -> dict[str, Check]:
    """Returns a check under its name. `decide` gets the operations, and the options as keywords."""

    def judge(run: Run, options: Options) -> Finding:
        operations = _operations(run, datatype)
        if misfit := first_misfit(datatype, operations):
            place = f"{misfit.operation.client} at {misfit.operation.start:.3f} s"
            return Finding(name, "unknown", f"{place}: {misfit.sentence()}", missing="client")
        tally = decide(operations, **{option: options[option] for option in declared})
        tally.left_out["operations on other data"] += len(run.operations) - len(operations)
        return replace(full_finding(name, tally, run.operations), details=tuple(_forgiven(name, tally)))

    needs = Needs(clients=(datatype,), stake="writes" if datatype in _KEEPING else "operations")
    needs = replace(needs, sees_losses=datatype != "bank")  # a transfer that is lost whole leaves the total as it was
    return {name: Check(doc, judge, ("operations",), declared, about="store", needs=needs)}


_LINEARIZABLE = Option("flag", "every read must have the adds that were acknowledged before it", False)
CHECKS: Mapping[str, Check] = {
    **_check(
        "set",
        "set",
        judge_sets,
        "Every element that was acknowledged or read is in each final read, and no read has one that was not added.",
        linearizable=_LINEARIZABLE,
        duplicates=Option("flag", "a read may list an element twice", False),
    ),
    **_check(
        "counter",
        "counter",
        judge_counters,
        "A read of a counter has the sum of the acknowledged adds, and of some that are open or unanswered.",
        linearizable=replace(_LINEARIZABLE, default=True),
    ),
    **_check(
        "bank",
        "bank",
        judge_banks,
        "Every read of a bank has all accounts and the same total, and no balance is negative.",
        total=Option("integer", "the money in the bank; by default what it was opened with, or its first read"),
        overdrafts=Option("flag", "a balance may be negative", False),
    ),
    **_check(
        "queue",
        "queue",
        judge_queues,
        "Every acknowledged element comes out of the queue, and none that did not go in.",
        duplicates=Option("flag", "an element may come out more than once", True),
    ),
    **_check("fencing-tokens", "lock", judge_tokens, "Each holder of a lock gets a higher token than all before it."),
    **_check("unique-ids", "unique-ids", judge_ids, "No id is given twice."),
    **_check(
        "log",
        "log",
        judge_logs,
        "A message of a log has one offset, polls neither skip nor go back, and no acknowledged message is lost.",
        interleaving=Option("flag", "in Jepsen's histories, the sends of transactions may interleave", True),
        rebalances=Option("flag", "in Jepsen's histories, a subscribed consumer may move between transactions", True),
    ),
}
