"""The table of the workloads that an own client can perform: their operations, answers and final reads."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial

from capstan.history.record import DatatypeKind, Kind
from capstan.workloads import append, register
from capstan.workloads.client import Perform, WorkloadClient
from capstan.workloads.own import final, values
from capstan.workloads.own import operations as draw
from capstan.workloads.own.values import FLAG, NOTHING, NUMBER, NUMBER_OR_NULL

Generate = Callable[[WorkloadClient, Perform], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class Form:
    """One kind of operation, with the shape of its `value`. Without a `result`, its answer needs no value."""

    kind: Kind | DatatypeKind
    value: values.Shape = NOTHING
    result: values.ReadResult | None = None


@dataclass(frozen=True, slots=True)
class OwnType:
    """A type of workload. `forms` has its operations by their `f`, and `opening` yields those that precede all others.

    With `unique`, its checks rely on no value being written twice to a key."""

    generate: Generate
    forms: Mapping[str, Form]
    read_finally: final.ReadKey | None = None
    opening: Callable[[WorkloadClient], Iterable[draw.Request]] | None = None
    unique: bool = True


OWN_TYPES: Mapping[str, OwnType] = {
    "register": OwnType(
        register.generate,
        {
            "read": Form("read", result=NUMBER_OR_NULL),
            "write": Form("write", NUMBER),
            "cas": Form("cas", values.SWAP, FLAG),
        },
        final.read_value,
    ),
    "append": OwnType(
        append.generate,
        {"txn": Form("txn", values.LIST_STEPS, partial(values.transaction, values.ELEMENTS, "LIST"))},
        final.read_list,
    ),
    "set": OwnType(
        partial(draw.one_by_one, draw.of_set),
        {"add": Form("add", NUMBER), "read": Form("read", result=values.ELEMENTS)},
        final.read_set,
    ),
    "counter": OwnType(
        partial(draw.one_by_one, draw.of_counter),
        {"add": Form("add", NUMBER), "read": Form("read", result=values.COUNT)},
        final.read_value,
        unique=False,
    ),
    "bank": OwnType(
        partial(draw.one_by_one, draw.of_bank),
        {"transfer": Form("transfer", values.TRANSFER, FLAG), "read": Form("read", result=values.BALANCES)},
        final.read_value,
        draw.opening_of_banks,
        unique=False,
    ),
    "queue": OwnType(
        partial(draw.one_by_one, draw.of_queue),
        {"enqueue": Form("enqueue", NUMBER), "dequeue": Form("dequeue", result=NUMBER_OR_NULL)},
        final.drain,
    ),
    "lock": OwnType(
        draw.use_locks,
        {"acquire": Form("acquire", values.CLAIM, values.TOKEN), "release": Form("release", values.NAME, FLAG)},
    ),
    "unique-ids": OwnType(
        partial(draw.one_by_one, draw.of_ids), {"generate": Form("generate", result=values.NAME)}, final.generate_again
    ),
    "rw-register": OwnType(
        partial(draw.one_by_one, draw.of_registers),
        {"txn": Form("rw-txn", values.REGISTER_STEPS, partial(values.transaction, NUMBER_OR_NULL, "VALUE"))},
        final.read_in_transaction,
    ),
    "log": OwnType(
        draw.use_logs,
        {"send": Form("send", NUMBER, values.OFFSET), "poll": Form("poll", values.POSITIONS, values.polled)},
        final.read_log,
    ),
}
