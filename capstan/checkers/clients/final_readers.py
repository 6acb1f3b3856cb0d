"""What each of a workload's clients found when it read the keys after healing.

The runner reads again while the readers disagree, so only the last final read of each reader and key counts.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from capstan.history.record import FINAL_MODE, Operation
from cluster.base.wording import counted, first_few, in_series

READ_BY_ALL = ("register", "append", "set", "counter", "bank", "rw-register")
"""The types of workload whose final reads change nothing, so that every reader should get the same answer."""
MAX_NAMES = 3


class FinalRead(NamedTuple):
    """The value that one reader found, and the `number` of that read in the history."""

    reader: str
    value: Any
    number: int


class FinalReaders:
    """The final reads of a history that count.

    `answers` has them by key, and `silent` has for a key the readers that owe an answer. `superseded` are the numbers
    of the answered reads that were made again."""

    def __init__(self, history: Sequence[Operation]) -> None:
        self.answers: dict[str, list[FinalRead]] = {}
        self.silent: dict[str, list[str]] = {}
        self._errors: dict[str, str] = {}
        last: dict[str, dict[str, FinalRead]] = {}
        readers: dict[str, set[str]] = {}
        answered = set()
        finals = (n for n, o in enumerate(history) if o.mode == FINAL_MODE)
        for number in sorted(finals, key=lambda n: history[n].start):
            o = history[number]
            for key, value in _values_read(o):
                last.setdefault(key, {})[o.client] = FinalRead(o.client, value, number)
                readers.setdefault(o.workload, set()).add(o.client)
                if o.outcome == "ok":
                    answered.add(number)
                else:
                    self._errors[o.client] = o.error
        for key, reads in last.items():
            self.answers[key] = [reads[name] for name in sorted(reads) if reads[name].number in answered]
            # A reader that gives up at one key never tries the others, so it is expected wherever its peers have read.
            workloads = {history[read.number].workload for read in reads.values()}
            expected = {name for workload in workloads for name in readers[workload]}
            if silent := expected - {read.reader for read in self.answers[key]}:
                self.silent[key] = sorted(silent)
        self.superseded = answered - {read.number for reads in last.values() for read in reads.values()}
        self.are_several = any(len(names) > 1 for names in readers.values())

    def describe_silence(self) -> str:
        """Returns a sentence on the readers that owe an answer, or "" if there are none."""
        if not self.silent:
            return ""
        names = sorted({name for each in self.silent.values() for name in each})
        error = next((f" ({self._errors[name]})" for name in names if self._errors.get(name)), "")
        keys = f'{counted(len(self.silent), "key")}, such as "{next(iter(self.silent))}"'
        return f"{some_names(names)} got no answer to the final read of {keys}{error}"


def _values_read(o: Operation) -> Iterator[tuple[str, Any]]:
    if o.kind == "read":
        yield o.key, o.result
    elif o.kind in ("txn", "rw-txn"):
        for step, key, value in o.result if o.outcome == "ok" else o.value:
            if step == "r":
                yield key, tuple(value or ()) if o.kind == "txn" else value


def some_names(names: Sequence[str]) -> str:
    """Returns a text such as "a and b", or "a, b, c and 2 more"."""
    return first_few(names, MAX_NAMES) if len(names) > MAX_NAMES else in_series(names)
