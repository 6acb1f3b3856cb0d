"""Reads the run without faults: whether the application starts, how its Services answer, and which calls which."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from cluster._base.errors import UsageError
from cluster._experiments.survival import questions
from cluster._experiments.survival.application import Application, Ref, Service, Workload
from cluster._experiments.survival.observation import Observation, Request
from cluster._experiments.survival.questions import Question
from cluster._experiments.survival.setup import Options, Setup
from cluster._experiments.survival.trials import listed, way_name

Ways = Mapping[Ref, Sequence[Question]]
_IN_A_ROW = 5


def ways_to_ask(application: Application, options: Options) -> tuple[Ways, list[str]]:
    """Returns the ways to try for each Service, and a sentence for each Service that is not asked."""
    services, notes = questions.choose_services(application, options.skipped)
    for service in services:
        questions.require_a_server(application, service, options.world)
    stated = questions.from_urls(application, services, options.urls)
    ways = {each.ref: questions.candidates(application, each, options.world) for each in services}
    return ways | {ref: [question] for ref, question in stated.items()}, notes


def conclude(setup: Setup, ways: Ways, seen: Observation) -> Setup:
    """Returns the setup with a question for each Service, and with the calls between workloads."""
    if seen.problem:
        raise UsageError("\n".join([f"the application could not start: {seen.problem}", *seen.explanation]))
    services = setup.application.services
    chosen = {ref: _choose(setup.application, services[ref], own, seen) for ref, own in ways.items()}
    owners = {pod.name: pod.owner for pod in seen.pods if pod.owner in setup.application.workloads}
    calls: dict[Ref, frozenset[Ref]] = {}
    for contact in seen.contacts:
        caller, called = owners.get(contact.source), owners.get(contact.pod)
        if caller and called and caller != called:
            calls[caller] = calls.get(caller, frozenset()) | {called}
    return replace(setup, questions=chosen, calls=calls, start_time=_start_time(setup, seen))


def _start_time(setup: Setup, seen: Observation) -> float:
    """A pod without a probe is ready at once, so the wait for the last Service's first answer counts too."""
    pods = [pod for pod in seen.pods if pod.owner in setup.application.workloads and pod.is_serving(seen.since)]
    answered = [(own[0].due, each.end) for own in seen.requests.values() for each in _first_answer(own)]
    return max([0.0, *(pod.ready_since - pod.born for pod in pods), *(end - due for due, end in answered)])


def _first_answer(requests: Sequence[Request]) -> list[Request]:
    return [each for each in requests if not each.failure][:1]


def _choose(application: Application, service: Service, ways: Sequence[Question], seen: Observation) -> Question:
    """Returns the first way that is answered. A connection alone does not count for a server that speaks HTTP, and
    neither does a probe's path if a page fails with an error of the server."""
    last = [seen.requests.get(way_name(service, number), [])[-_IN_A_ROW:] for number in range(len(ways))]
    speaks_http = False
    for question, requests in zip(ways, last, strict=True):
        if requests and not any(each.failure for each in requests) and not (speaks_http and question.protocol == "tcp"):
            return question
        if any(each.status >= 500 for each in requests):
            raise _never_answers(application, service, question, requests, seen)
        speaks_http |= any(each.status for each in requests)
    raise _never_answers(application, service, ways[0], last[0], seen)


def _never_answers(
    application: Application, service: Service, question: Question, requests: Sequence[Request], seen: Observation
) -> UsageError:
    errors = Counter(each.error for each in requests if each.failure)
    got = errors.most_common(1)[0][0] if errors else "no answer"
    text = f"Service {service.name} does not answer even without a fault: {question}: {got}"
    remedy = f"check its targetPort, name a page that answers with --url, or leave it out with --skip {service.name}"
    place = application.manifests[service.ref].place_of("spec.ports")
    return UsageError(text, place=place, remedy="\n".join([remedy, *seen.explanation]))


def gaps(setup: Setup) -> Iterator[str]:
    """Yields a sentence for each part of the application about which the trials will show less than it may seem."""
    application = setup.application
    watched = {each.ref for each in setup.workloads}
    if unseen := [application.title_of(ref) for ref in application.workloads if ref not in watched]:
        yield f"No Service that was asked leads to {listed(unseen)}, so nothing shows what the faults do there."
    for ref, question in setup.questions.items():
        if "status" in question.options:
            name = application.services[ref].name
            yield f"No page of {name} was found, so an error below 500 counted as an answer; name one with --url."
    for workload in () if setup.is_real else setup.workloads:
        if named := listed(_named_by_liveness(application, workload)):
            title = application.title_of(workload.ref)
            yield f"The liveness probe of {title} names {named}. If it fails without that, healthy pods are restarted."


def _named_by_liveness(application: Application, workload: Workload) -> list[str]:
    """Returns the other Services whose names a liveness probe has, itself or in a variable that it uses."""
    words: set[str] = set()
    for container in workload.containers:
        probe = container.get("livenessProbe") or {}
        hosts = ((probe.get(kind) or {}).get("host", "") for kind in ("httpGet", "tcpSocket"))
        text = " ".join([*hosts, *((probe.get("exec") or {}).get("command") or ())])
        values = (each.get("value", "") for each in container.get("env") or () if each["name"] in text)
        words |= set(re.findall(r"[a-z0-9-]+", " ".join([text, *values])))
    others = (each for each in application.services.values() if workload.ref not in each.workloads)
    return [f"the Service {each.name}" for each in others if each.ref.name in words]
