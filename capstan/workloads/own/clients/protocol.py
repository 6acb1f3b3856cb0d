"""The loop that the ready clients share: it reads requests from standard input, and answers each with one line.

It needs only Python's standard library, so you can copy it for a client of your own.
"""

import json
import os
import sys
from typing import Any

NUMBER = int(os.environ.get("CAPSTAN_CLIENT", "0"))
"""The number of this client, from 0."""
TIMEOUT = float(os.environ.get("CAPSTAN_TIMEOUT", "1"))
"""Seconds after which Capstan gives up on an operation and kills this process."""
READS = os.environ.get("CAPSTAN_READS", "linearizable")
"""The kind of read that the workload asks for."""
WORKLOAD = os.environ.get("CAPSTAN_WORKLOAD", "register")
"""The type of the workload, which says what a `read`, an `add` or a `txn` means."""
ACCOUNTS = int(os.environ.get("CAPSTAN_ACCOUNTS", "0"))
"""The number of accounts in a bank."""


class Failed(Exception):
    """The operation certainly had no effect. Any other exception leaves its outcome unknown."""


class Client:
    """A connection to the system under test. A subclass overrides the operations that it has."""

    def open(self) -> None:
        """Connects and creates what the operations need. It is called again until it raises nothing."""

    def read(self, key: str) -> int | None:
        """Returns the value of a register, or None if it was never written."""
        raise SystemExit("this client has no registers: use the workload `append`")

    def write(self, key: str, value: int) -> None:
        raise SystemExit("this client has no registers: use the workload `append`")

    def cas(self, key: str, expected: int | None, new: int) -> bool:
        """Writes `new` if the register holds `expected`, where None means absent. Returns whether it did."""
        raise SystemExit("this client has no compare-and-set: give the workload the option `swaps: 0`")

    def txn(self, steps: list[list[Any]]) -> list[list[Any]]:
        """Performs steps ["r", key, None] and ["append", key, element] in one transaction. Returns the same steps,
        with the list that each read has seen in place of None."""
        raise SystemExit("this client has no transactions: use the workload `register`")

    def perform(self, workload: str, name: str, key: str, value: Any) -> Any:
        """Performs an operation of any workload but `register` and `append`, and returns the value of its answer."""
        raise SystemExit(f"this client does not know the operation {name!r} of the workload {workload}")


def serve(client: Client) -> None:
    """Answers requests until standard input ends."""
    for line in sys.stdin:
        request = json.loads(line)
        try:
            answer = {"type": "ok", "value": _perform(client, request)}
        except Failed as error:
            answer = {"type": "fail", "error": str(error)}
        except Exception as error:
            answer = {"type": "unknown", "error": f"{type(error).__name__}: {error}"}
        print(json.dumps({"id": request["id"], **answer}), flush=True)


def _perform(client: Client, request: dict[str, Any]) -> Any:
    match request["f"]:
        case "open":
            return client.open()
        case name if WORKLOAD not in ("register", "append"):
            return client.perform(WORKLOAD, name, request.get("key", ""), request.get("value"))
        case "read":
            return client.read(request["key"])
        case "write":
            return client.write(request["key"], request["value"])
        case "cas":
            return client.cas(request["key"], *request["value"])
        case "txn":
            return client.txn(request["value"])
    raise SystemExit(f"this client does not know the operation {request['f']!r}")
