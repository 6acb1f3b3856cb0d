"""The hosts that a user adds to a cluster, as values: `up --add`, and `cluster.add` of a scenario."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from cluster.base.errors import UsageError

HOSTS: Final = "hosts"
"""The value of `only` for a cluster that has nothing but added hosts."""
STORE: Final = "store"
"""The value of `only` for a cluster that has the members of the store, and perhaps added hosts."""
PRINTED = "printed"
"""The event of the journal that has the `text` of a `print` or of `logging` in the user's code."""
TRACEBACK = "traceback"
"""The event that has the `text` of the traceback of an exception that the user's code has not caught."""
TASK_ENDED = "task-ended"
"""The event that has the `error` which has ended a task but not its host, and that error's `place`."""
UNASKED = "operation-unasked"
"""The event that a workload's call of this `kind` has timed out before the user's code first asked for that kind."""
LOGGED = {
    PRINTED: "{text}",
    TRACEBACK: "{text}",
    TASK_ENDED: "a task has ended: {error}",
    UNASKED: "a client's {kind} has timed out, and this host has not called host.receive() for that kind",
}
"""The line that each of these events gets in the host's log."""
MESSAGE_KIND = re.compile(r"[\w.:-]{1,60}", re.ASCII)
WRONG_ANSWER = "workload/wrong-answer"
"""The kind of message by which a workload's client sends back the `problem` with the reply to its `call`. It is no
MESSAGE_KIND, so no host of the user's can send it."""
CALLER = "timeline"
"""The host that sends the messages of a timeline's action `call`."""
MOST_HOSTS = 200
"""Each is a process, and each machine of their own takes one of 255 addresses."""
FIELDS = ("run", "at", "count", "args")
_NAME = re.compile(r"[a-z][a-z0-9]*(-[a-z][a-z0-9]*)*", re.ASCII)
_RUN = re.compile(r"(.+\.py)(?::([^\W\d]\w*))?", re.DOTALL)
_RESERVED = (
    *("store", "apiserver", "controller", "scheduler", "kubelet", "proxy", "balancer", "cloud", "federation"),
    *("master", "worker", "observer", "cli", "pack", "pod", "etcd", "hub", "supervisor", "datapath"),
)
"""The first words of the names of Capstan's own hosts and machines."""


@dataclass(frozen=True, slots=True)
class AddedHosts:
    """Hosts of one kind. They run the function `run`, which is "FILE.py:FUNCTION", with `args` as its keywords.

    `at` is "workers", "masters" or one machine. Without it, each of `count` hosts has a machine of its own, which
    has the host's name."""

    run: str
    at: str = ""
    count: int = 1
    args: Mapping[str, Any] = field(default_factory=dict)

    @property
    def file(self) -> str:
        return self.run.rpartition(":")[0]

    @property
    def function(self) -> str:
        return self.run.rpartition(":")[2]

    def in_folder(self, folder: str) -> AddedHosts:
        """Returns the same with an absolute path. The folder "" is the current one."""
        return replace(self, run=f"{Path(folder, self.file).resolve()}:{self.function}")

    def to_data(self) -> str | dict[str, Any]:
        """Returns what `hosts_of` reads, without the defaults."""
        default = AddedHosts(self.run)
        stated = {name: getattr(self, name) for name in FIELDS if getattr(self, name) != getattr(default, name)}
        return {"run": self.run, **stated} if stated else self.run


def hosts_of(kind: str, data: Any) -> AddedHosts:
    """Reads "FILE.py:FUNCTION", or a mapping of the FIELDS. Raises UsageError without a place."""
    _check_kind(kind)
    given = dict(data) if isinstance(data, Mapping) else {"run": data}
    for name in given:
        if name not in FIELDS:
            remedy = f"the fields are {', '.join(FIELDS)}; the function's own arguments belong under `args`"
            raise UsageError(f"{kind} has no field {name!r}", remedy=remedy)
    run = given.get("run")
    if not isinstance(run, str) or not (named := _RUN.fullmatch(run)):
        raise UsageError(f"{run!r} names no function for {kind}", remedy=f"write it as {kind}.py:run")
    at, count, args = given.get("at", ""), given.get("count", 1), given.get("args") or {}
    if not isinstance(at, str):
        raise UsageError(f"{at!r} is no place for {kind}", remedy="`workers`, `masters`, or one machine")
    if type(count) is not int or not 1 <= count <= MOST_HOSTS:
        raise UsageError(f"{count!r} is no count of {kind}", remedy=f"1 to {MOST_HOSTS}")
    if at and "count" in given:
        remedy = "`count` gives each host a machine of its own, so leave out one of the two"
        raise UsageError(f"{kind} has both `at` and `count`", remedy=remedy)
    return AddedHosts(f"{named[1]}:{named[2] or 'run'}", at, count, _plain_arguments(kind, args))


def _check_kind(kind: str) -> None:
    if not _NAME.fullmatch(kind) or len(kind) > 30:
        remedy = "use up to 30 small letters and digits, such as `detector`; each host gets a number after it"
        raise UsageError(f"{kind!r} is no name for hosts", remedy=remedy)
    if kind.partition("-")[0] in _RESERVED:
        raise UsageError(f"{kind!r} is a name of Capstan's own hosts or machines", remedy=f"choose `my-{kind}`")


def _plain_arguments(kind: str, args: Any) -> dict[str, Any]:
    try:
        copy = json.loads(json.dumps(args, allow_nan=False))
    except TypeError, ValueError:
        copy = None
    if not isinstance(copy, dict):
        raise UsageError(f"the `args` of {kind} are no mapping of plain values", remedy="such as {timeout: 2}")
    return copy


def rule_name(options: Mapping[str, Any]) -> str:
    """Returns the name of a check `invariant` or `eventually` with these options."""
    return str(options.get("name") or str(options.get("run") or "the rule").rpartition(":")[2])


def placed(added: Mapping[str, AddedHosts], masters: Sequence[str], workers: Sequence[str]) -> dict[str, str]:
    """Returns the machine of each host. One on every worker or master has its machine's number.

    A worker that was removed has taken its hosts with it."""
    machines = {}
    for kind, hosts in added.items():
        if hosts.at in ("masters", "workers"):
            for machine in masters if hosts.at == "masters" else workers:
                machines[f"{kind}-{machine.rpartition('-')[2]}"] = machine
        elif not hosts.at:
            machines |= {f"{kind}-{number}": f"{kind}-{number}" for number in range(hosts.count)}
        elif hosts.at in masters or hosts.at in workers:
            machines[f"{kind}-0"] = hosts.at
    return machines


def check_placement(added: Mapping[str, AddedHosts], masters: Sequence[str], workers: Sequence[str], pack: int) -> None:
    """Raises UsageError, without a place, unless all these hosts fit into a cluster of these machines."""
    for kind, hosts in added.items():
        if not placed({kind: hosts}, masters, workers):
            groups = {"workers": workers, "masters": masters}
            places = [f"{group}, {machines[0]}" for group, machines in groups.items() if machines]
            remedy = f"choose one of {', '.join(places)}, or give a `count`" if places else "give a `count` instead"
            raise UsageError(f"{kind} cannot run at {hosts.at!r}, which this cluster does not have", remedy=remedy)
        if pack and hosts.at.startswith("worker"):
            raise UsageError(f"{kind} cannot run on packed workers", remedy="set `pack` to 0, or give a `count`")
    if (total := len(placed(added, masters, workers))) > MOST_HOSTS:
        raise UsageError(f"{total} added hosts are too many", remedy=f"at most {MOST_HOSTS}")
