"""Finds what ran in place of the user's application, or was not enforced around it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from cluster._containers.images.entry_point import short_name
from cluster._experiments.checkers.object_checks import Object, journal_events, observer_events
from cluster._experiments.history.run import Run
from cluster._kubernetes.api import meta, views
from cluster._kubernetes.api.placeholders import guessed_images, placeholder_images, started_images

EVENTS = ("ImageAbsent", "SimulatorGuess")
"""Reasons of the Events with which a kubelet says that a container does not run what its manifest asks for."""


@dataclass(frozen=True, slots=True)
class StandIn:
    """One stand-in, as a sentence. `accepted`: the scenario says that it is good enough."""

    sentence: str
    image: str
    accepted: bool


def stand_ins(run: Run) -> list[StandIn]:
    """Returns one for each image for which something stood in."""
    found: dict[str, StandIn] = {}
    for images, sentence in _seen(run):
        accepted = any(fnmatchcase(image, pattern) for image in images for pattern in run.meta.stand_ins)
        found.setdefault(" ".join(images), StandIn(sentence, images[0], accepted))
    return list(found.values())


def _seen(run: Run) -> Iterator[tuple[Sequence[str], str]]:
    pods: dict[str, Object] = {}
    guessed: dict[str, str] = {}
    own: dict[str, str] = {}
    for event in observer_events(run, "Pod"):
        pods[meta.uid_of(event.object)] = event.object
        for image in placeholder_images(event.object):
            yield [image], f"a placeholder ran for the absent image {image} in pod {meta.key_of(event.object)}"
        for image in guessed_images(event.object):
            guessed.setdefault(image, meta.key_of(event.object))
        for image in started_images(event.object) if run.meta.own_images else ():
            if short_name(image) in run.meta.own_images:
                own.setdefault(image, meta.key_of(event.object))
    for event in observer_events(run, "Event"):
        pod = pods.get((event.object.get("involvedObject") or {}).get("uid", ""))
        if pod is not None and event.object.get("reason") in EVENTS:
            images = [str(each.get("image")) for each in (*views.containers(pod), *views.init_containers(pod))]
            message = str(event.object.get("message"))
            named = [image for image in images if f'image "{image}"' in message]
            yield named[:1] or images, f"pod {meta.key_of(pod)}: {message}"
    for image, key in guessed.items():  # counts only if no Event has said more
        yield [image], f"the simulator guessed what a container with the image {image} does in pod {key}"
    for image, key in own.items():
        yield [image], f"the simulator took {image} in pod {key} for the built-in image, though you have your own"
    for report in (run.finals.get("clients") or {}).values():
        for image, key in (report.get("lookAlikes") or {}).items():
            text = f"a small built-in program, and not the real database, ran for the image {image} in pod {key}"
            yield [image], f"{text} (`capstan image pull {image}` gets the real one)"
    confirmed = {data["id"] for _, _, data, _ in journal_events(run, "guess-confirmed")}
    for _, _, guess, _ in journal_events(run, "guess"):  # of what a pod answers to a simulated request
        if guess.get("id") not in confirmed:
            yield [guess["image"]], guess["text"]


def unenforced(run: Run) -> str:
    """Returns a sentence that says why the cluster's NetworkPolicies did not hold for all pods, or ""."""
    why = next((data["why"] for _, _, data, _ in journal_events(run, "unenforced")), "")
    return why and f"NetworkPolicies were not enforced on connections that pods open: {why}"
