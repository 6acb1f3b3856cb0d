"""Says what cannot go with the options `computed` and `history` of a workload, each time with the remedy."""

from collections.abc import Collection, Iterable, Iterator

from capstan.scenario.model import CheckSpec, Workload

_CHECKS_OF_REQUESTS = ("availability", "latency")


def problems(workload: Workload, worlds: Collection[str]) -> Iterator[tuple[str, str]]:
    if not workload.options.get("computed"):
        if _lacks_history(workload):
            yield "requests that are sent are always in the history", "add `computed: true`, or leave out `history`"
        return
    obstacles = [f"with `{name}`" for name in ("keepAlive", "host", "resolve") if workload.options.get(name)]
    if workload.cluster:
        obstacles.append("in a member of a federation")
    if "sim" not in worlds:
        obstacles.append("on real processes")
    for obstacle in obstacles:
        yield f"requests cannot be computed {obstacle}", "leave out the option `computed`"


def check_problems(check: CheckSpec, workloads: Iterable[Workload]) -> Iterator[tuple[str, str]]:
    if check.check not in _CHECKS_OF_REQUESTS:
        return
    judged = check.options.get("workload")
    for workload in filter(_lacks_history, workloads):
        name = workload.name or workload.type
        if workload.options.get("computed") and str(judged or name) == name:
            yield f"{check.check} needs the requests of {name} in the history", "leave out `history: false`"


def _lacks_history(workload: Workload) -> bool:
    return workload.asks_service and not workload.options.get("history", True)
