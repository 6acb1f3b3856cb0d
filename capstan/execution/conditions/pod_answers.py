"""Runs the command of a `where ... prints ...` in pods, and reports which of them print the expected line.

The request goes from the observer straight to each kubelet, so no network fault and no lost apiserver is in its way.
"""

import asyncio
import fnmatch
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.execution.context import OBSERVER, RunContext
from capstan.scenario.model import PodQuery
from capstan.scenario.targets import pod_query
from cluster.api import meta, views
from cluster.base.errors import StatusError, UsageError
from cluster.config.node_hosts import kubelet_of

TARGET_TIMEOUT, CONDITION_TIMEOUT = 10.0, 3.0
"""Seconds that a command may take. A target has one attempt. A condition is evaluated again and again, and a command
that hangs in one pod delays each round."""
MAX_PODS = 100
"""The most pods that one query may select, since each starts a process at the same moment."""
MAX_SHOWN, MAX_TEXT = 8, 100
"""The most pods that a message names, and the most characters that it quotes from each."""
_NOT_RUN = re.compile(
    r"^(?:\S*sh|env|timeout|xargs|\S+: (?:line )?\d+): .*"
    r"(?:not found|permission denied|no such file|is a directory|exec format error|can(?:not|'t) (?:exec|open)).*",
    re.IGNORECASE | re.MULTILINE,
)
"""The line with which a shell, a script or a wrapper reports a command that it could not run. The exit status does
not show that, because a pipe or a list has the status of its last command, and dash has no `pipefail`."""

Object = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Answer:
    """The result of a command in one pod. `prints` is None if the command failed or could not be run."""

    pod: Object
    prints: bool | None
    seen: str


async def ask(context: RunContext, pods: Sequence[Object], query: PodQuery, timeout: float) -> list[Answer]:
    """Runs the command in all pods at once. Raises UsageError if there are too many, or if they run no programs."""
    if context.spec.runtime == "simulated":
        remedy = "use real processes, without packed workers"
        raise UsageError("simulated containers run no commands", remedy=remedy, status=1)
    if len(pods) > MAX_PODS:
        remedy = f"labels that select at most {MAX_PODS}"
        raise UsageError(f"a command would run in {len(pods)} pods", remedy=remedy, status=1)
    hosts = await context.world.host_statuses()

    async def one(pod: Object) -> Answer:
        node = views.pod_node(pod)
        kubelet = kubelet_of(node)
        names = [each["name"] for part in ("containers", "initContainers") for each in pod["spec"].get(part) or ()]
        if query.container and query.container not in names:
            return Answer(pod, None, f"has no container {query.container} (it has {', '.join(names)})")
        if not node or node in context.switched_off:
            return Answer(pod, False, f"is on {node}, which is off" if node else "is on no node")
        if kubelet not in hosts or hosts[kubelet].state != "running":
            return Answer(pod, None, f"is out of reach, because {kubelet} does not run")
        return await _execute(context, kubelet, pod, query, timeout)

    return await asyncio.gather(*map(one, pods))


async def _execute(context: RunContext, kubelet: str, pod: Object, query: PodQuery, timeout: float) -> Answer:
    rpc = await context.connect(OBSERVER, OBSERVER)
    place = {"namespace": meta.namespace_of(pod), "pod": meta.name_of(pod), "container": query.container}
    body = {**place, "argv": pod_query.argv(query), "timeout": timeout}
    try:
        done = await rpc.call(kubelet, "kubelet.exec", body, timeout=timeout + 1.0)
    except StatusError as error:
        if error.reason == "BadRequest":
            return Answer(pod, False, "does not run")
        why = f"gave no answer within {timeout:g} s" if error.reason == "Timeout" else f"could not be asked: {error}"
        return Answer(pod, None, why)
    out, errors = (bytes(done[stream]).decode(errors="replace") for stream in ("stdout", "stderr"))
    return judge(pod, query, out, errors, int(done["code"]))


def judge(pod: Object, query: PodQuery, out: str, errors: str, status: int) -> Answer:
    """Returns the answer that a command's output and exit status amount to."""
    if failure := _NOT_RUN.search(f"{errors}\n{out}" if "2>&1" in query.command else errors):
        return Answer(pod, None, f"could not run a command: {_excerpt(failure[0])}")
    pattern = re.sub(r"[?[]", r"[\g<0>]", query.line)  # only * is a wildcard
    if found := fnmatch.filter(filter(None, map(str.strip, out.splitlines())), pattern):
        return Answer(pod, True, f"printed {_excerpt(found[0])}")
    if status:
        return Answer(pod, None, f"exited with status {status} and printed {_excerpt(errors + out)}")
    return Answer(pod, False, f"printed {_excerpt(out)}")


def describe(answers: Sequence[Answer]) -> str:
    """Says what each pod printed, or why it printed nothing."""
    shown = [f"pod {meta.key_of(answer.pod)} {answer.seen}" for answer in answers[:MAX_SHOWN]]
    return "; ".join(shown) + (f"; and {len(answers) - MAX_SHOWN} more" if len(answers) > MAX_SHOWN else "")


def _excerpt(text: str) -> str:
    text = text.strip()
    return repr(text[:MAX_TEXT]) + ("..." if len(text) > MAX_TEXT else "") if text else "nothing"
