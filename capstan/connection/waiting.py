"""Waits for a condition outside of a scenario. If it does not come to hold, says what was seen instead, and why."""

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from cluster.api.core.printers import pod_status
from cluster.api.meta import name_of, namespace_of
from cluster.base.errors import StatusError, UsageError
from cluster.base.printable import printable
from cluster.base.units import parse_duration

if TYPE_CHECKING:
    from capstan.execution.conditions.evaluation import ConditionEvaluator
    from capstan.execution.recording.observer import Observer
    from capstan.nemesis.injector import Injector
    from capstan.scenario.model import Condition

POLL_SECONDS = 0.05
MAX_NAMED, MAX_CAUSES = 8, 3
ABOUT_PODS = ("pod", "pods", "deployment", "replicaset", "daemonset", "statefulset", "job", "endpoints")


def seconds(duration: float | str, place: str) -> float:
    """Reads 2.5 or "2.5s". Raises UsageError for what is no duration."""
    return parse_duration(duration, place=place)


def limit(condition: object, within: float | str) -> float:
    """Returns the seconds to wait. Raises UsageError if the condition is neither text nor a function."""
    if not isinstance(condition, str) and not callable(condition):
        raise UsageError(f"{condition!r:.100} is no condition", place="wait", remedy="text, or a function: lambda: ...")
    return seconds(within, "within")


def timed_out(function: Any, within: float, found: object) -> AssertionError:
    name = getattr(function, "__name__", function)
    return AssertionError(f"not within {within:g} s: {name}; its last result was {found!r:.200}")


async def wait_for(injector: Injector, text: str, within: float) -> None:
    """Returns when the condition holds. Raises AssertionError after `within` seconds."""
    from capstan.execution.conditions.evaluation import ConditionEvaluator
    from capstan.execution.recording.observer import Observer
    from capstan.nemesis.targets import TargetResolver

    context = injector.context
    condition: Condition = (await injector.read({"await": text}, "wait")).timeline[0].args["condition"]
    if condition.predicate in ("changed", "changed hands"):
        remedy = "remember `find(TARGET)` before the fault, and wait for a function that compares with it"
        raise UsageError(f"{text!r} compares with the fault before it in a timeline", place="wait", remedy=remedy)
    observer = Observer(context)
    conditions = ConditionEvaluator(observer, TargetResolver(observer))
    try:
        await observer.start()
        if not await conditions.wait(condition, within):
            seen = f"not within {within:g} s: {text}; {await _seen(conditions, condition)}"
            causes = [line for part in conditions.parts(condition) for line in _causes(part.observer, condition)]
            raise AssertionError("\n".join([seen, *causes]))
    finally:
        context.log.on_operation.remove(observer.notify)
        await observer.stop()
        for cluster in context.clusters():
            cluster.log.events.clear()


def _causes(observer: Observer, condition: Condition) -> list[str]:
    """Returns the explainer's headlines about the condition's subjects in one cluster, and what their pods wait for."""
    from capstan.execution.conditions.evaluation import as_asked
    from capstan.why import failed_conditions
    from capstan.why.explainer import Explainer
    from capstan.why.gathering.why import evidence_in_context  # slow imports, which a wait that ends well avoids

    if not failed_conditions.is_explained(as_asked(condition)):
        return []
    try:
        explainer = Explainer(evidence_in_context(observer.context))
    except UsageError, OSError:  # as in a round of the gym
        return []
    answers = failed_conditions.answers_to(explainer, as_asked(condition), observer.objects, None)
    headlines = [f"Why: {answer.headline}" for answer in failed_conditions.with_new_roots(answers)[:MAX_CAUSES]]
    waits = map(failed_conditions.as_sentence, failed_conditions.waits_of_pods(answers)[:MAX_CAUSES])
    return [printable(line) for line in (*headlines, *waits)]


async def _seen(conditions: ConditionEvaluator, condition: Condition) -> str:
    value = None
    if conditions.is_behind(condition):
        return "no apiserver has shown the current objects"
    if printed := conditions.unseen(condition) or conditions.details(condition)[0]:
        return printed
    with suppress(StatusError, UsageError):
        value = await conditions.value(condition)
    if value is None:
        seen = "its subject does not exist, or does not answer"
    elif isinstance(value, bool):
        seen = "the opposite was seen"
    else:
        seen = f"it is {value:g}" if isinstance(value, float) else f"it is {value}"
    if condition.subject not in ABOUT_PODS:
        return seen
    pods = [pod for part in conditions.parts(condition) for pod in part.observer.objects("Pod")]
    pods.sort(key=lambda pod: (pod_status(pod) == "Running", namespace_of(pod) != "default"))
    shown = [f"{name_of(p)} {pod_status(p)} on {p['spec'].get('nodeName') or 'no node'}" for p in pods[:MAX_NAMED]]
    more = f" and {len(pods) - MAX_NAMED} more" if len(pods) > MAX_NAMED else ""
    return f"{seen}; pods: {', '.join(shown) or 'none'}{more}"
