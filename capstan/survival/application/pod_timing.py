"""Reads what delays the start and the end of a pod: the sleeps of hooks and init containers, and tolerations."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from string import Template

from capstan.scenario.user_workloads import Workload
from capstan.survival.application.environment import command_of, variables_of
from cluster.api import views
from cluster.api.meta import Object
from nodes.container_model.commands import seconds_of_sleep
from nodes.container_model.shell import Surroundings, follow
from nodes.container_model.syntax import NotFollowedError

_LOST_NODE = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}
_LONGEST = 86400.0
"""No run lasts so long, so this also stands for `sleep infinity`."""
_BLOCK_OR_SLEEP = re.compile(
    r"(?P<opens>(?:^|[;&])\s*(?:do|if|case)\s|\{\s)|(?P<closes>(?:^|;)\s*(?:done\b|fi\b|esac\b|\}))|(?<!\S)#.*"
    r"|(?:^|;|&&)\s*(?:exec +)?(?:\S*/)?sleep +(?P<time>[^;&|#>\n]+)(?=$|[;#>]|&&|\|\|)",
    re.MULTILINE,
)


def start_delay(workload: Workload) -> float:
    """Returns the seconds of its init containers and postStart hooks, which the kubelet runs one after the other."""
    first = (container for container in workload.pod.get("initContainers") or () if not views.is_sidecar(container))
    return sum(map(init_sleep, first)) + sum(hook_sleep(each, "postStart") for each in workload.lasting_containers)


def stop_delay(workload: Workload) -> float:
    """Returns the seconds for which preStop hooks keep a deleted pod running."""
    return min(max(map(pre_stop_sleep, workload.lasting_containers)), workload.grace_period())


def lost_node_toleration(workload: Workload) -> float | None:
    """Returns the seconds for which its pods stay on a lost node, or None if its manifest states no such limit."""
    own = _of_lost_node(workload)
    return views.eviction_delay([_LOST_NODE], own) if own else None


def stays_on_lost_node(workload: Workload) -> bool:
    return bool(_of_lost_node(workload)) and lost_node_toleration(workload) is None


def _of_lost_node(workload: Workload) -> list[Object]:
    return [each for each in workload.pod.get("tolerations") or () if views.tolerates(each, _LOST_NODE)]


def init_sleep(container: Object) -> float:
    return _sleep_of(command_of(container), container)


def pre_stop_sleep(container: Object) -> float:
    return hook_sleep(container, "preStop")


def hook_of(container: Object, name: str) -> Object:
    return (container.get("lifecycle") or {}).get(name) or {}


def hook_sleep(container: Object, name: str) -> float:
    hook = hook_of(container, name)
    if hook.get("exec"):
        return _sleep_of(hook["exec"]["command"], container)
    return float((hook.get("sleep") or {}).get("seconds", 0))


def _sleep_of(command: Sequence[str], container: Object) -> float:
    if not any("sleep" in word for word in command):
        return 0.0
    variables = variables_of(container)
    outcome = follow(tuple(command), Surroundings(variables, (), "/"))
    if not outcome.not_followed and not outcome.status and outcome.seconds < _LONGEST:
        return outcome.seconds
    script = "\n".join(command).replace("sleep\n", "sleep ")
    return min(sum(_certain_sleeps(Template(script).safe_substitute(variables))), _LONGEST)


def _certain_sleeps(script: str) -> Iterator[float]:
    """Reads a script with unknown programs. They count as succeeding at once, so no loop waits for one of them."""
    depth = 0
    for found in _BLOCK_OR_SLEEP.finditer(script):
        depth += bool(found["opens"]) - bool(found["closes"])
        if found["time"] and depth <= 0:
            with suppress(NotFollowedError):
                yield seconds_of_sleep([word.strip("\"'") for word in found["time"].split()])
