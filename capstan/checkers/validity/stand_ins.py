"""Finds what ran in place of the user's application, or was not enforced around it."""

from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from itertools import chain

from capstan.checkers.object_checks import Object, journal_events, observer_events
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.api.placeholders import builtin_images, guessed_images, placeholder_images, started_images
from cluster.config.cluster_names import cluster_of
from nodes.images.entry_point import short_name

EVENTS = ("ImageAbsent", "SimulatorGuess")
"""Reasons of the Events with which a kubelet says that a container does not run what its manifest asks for."""


@dataclass(frozen=True, slots=True)
class StandIn:
    """What has stood in for an image in one pod, or in an unknown pod if `pod` is empty. `accepted`: the scenario says
    that it is good enough."""

    sentence: str
    images: tuple[str, ...]
    pod: str
    accepted: bool


def stand_ins(run: Run) -> list[StandIn]:
    """Returns one for each pod and image for which something stood in."""
    pods = {meta.uid_of(event.object): event.object for event in observer_events(run, "Pod")}
    found: dict[tuple[str, ...], StandIn] = {}
    for images, pod, sentence in chain(_in_pods(run, pods), _in_answers(run, pods.values())):
        accepted = any(fnmatchcase(image, pattern) for image in images for pattern in run.meta.stand_ins)
        found.setdefault((pod, *images), StandIn(sentence, tuple(images), pod, accepted))
    return list(found.values())


def among(found: Iterable[StandIn], pods: Container[str] | None) -> list[StandIn]:
    """Returns the first for each image that stood in for one of these pods, or with None for any."""
    first: dict[tuple[str, tuple[str, ...]], StandIn] = {}
    for each in found:
        if pods is None or not each.pod or each.pod in pods:
            first.setdefault((cluster_of(each.pod), each.images), each)
    return list(first.values())


def _in_pods(run: Run, pods: Mapping[str, Object]) -> Iterator[tuple[Sequence[str], str, str]]:
    """Yields the images, the pod and a sentence for each stand-in that a kubelet has reported."""
    guessed: dict[tuple[str, str], None] = {}
    own: dict[tuple[str, str], None] = {}
    for event in observer_events(run, "Pod"):
        key = meta.key_of(event.object)
        for image in placeholder_images(event.object):
            yield [image], key, f"a placeholder ran for the absent image {image} in pod {key}"
        if run.meta.real_images and meta.namespace_of(event.object) != "kube-system":
            for image in builtin_images(event.object):
                yield [image], key, f"a built-in imitation ran for the image {image} in pod {key}"
        guessed.update(dict.fromkeys((image, key) for image in guessed_images(event.object)))
        started = started_images(event.object) if run.meta.own_images else ()
        own.update(dict.fromkeys((image, key) for image in started if short_name(image) in run.meta.own_images))
    for event in observer_events(run, "Event"):
        pod = pods.get((event.object.get("involvedObject") or {}).get("uid", ""))
        if pod is not None and event.object.get("reason") in EVENTS:
            images, message = _images(pod), str(event.object.get("message"))
            named = [image for image in images if f'image "{image}"' in message]
            yield named[:1] or images, meta.key_of(pod), f"pod {meta.key_of(pod)}: {message}"
    for image, key in guessed:  # counts only if no Event has said more
        yield [image], key, f"the simulator guessed what a container with the image {image} does in pod {key}"
    for image, key in own:
        yield [image], key, f"the simulator took {image} in pod {key} for the built-in image, though you have your own"


def _in_answers(run: Run, pods: Collection[Object]) -> Iterator[tuple[Sequence[str], str, str]]:
    """Yields the stand-ins that clients have met. They note one for each image, so it counts for all pods with that."""
    found = []
    for report in (run.finals.get("clients") or {}).values():
        for image, key in (report.get("lookAlikes") or {}).items():
            text = f"a small built-in program, and not the real database, ran for the image {image} in pod {key}"
            found.append((image, f"{text} (`capstan image pull {image}` gets the real one)"))
    confirmed = {data["id"] for _, _, data, _ in journal_events(run, "guess-confirmed")}
    guesses = (guess for _, _, guess, _ in journal_events(run, "guess") if guess.get("id") not in confirmed)
    for image, text in (*found, *((guess["image"], guess["text"]) for guess in guesses)):
        for key in [meta.key_of(pod) for pod in pods if image in _images(pod)] or [""]:
            yield [image], key, text


def _images(pod: Object) -> list[str]:
    return [str(each.get("image")) for each in (*views.containers(pod), *views.init_containers(pod))]


def unenforced(run: Run) -> str:
    """Returns a sentence that says why the cluster's NetworkPolicies did not hold for all pods, or ""."""
    why = next((data["why"] for _, _, data, _ in journal_events(run, "unenforced")), "")
    return why and f"NetworkPolicies were not enforced on connections that pods open: {why}"
