"""Makes the run without faults: whether the application starts, how its Services answer, and which calls which."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from cluster._base.errors import UsageError
from cluster._experiments.survival import questions, trials
from cluster._experiments.survival.application import Application, Ref, Service, Workload
from cluster._experiments.survival.bench import Bench
from cluster._experiments.survival.causes import mistakes_in
from cluster._experiments.survival.causes.kind import Mistake, Reading
from cluster._experiments.survival.observation import Observation, Request
from cluster._experiments.survival.options import Options
from cluster._experiments.survival.phrases import listed
from cluster._experiments.survival.questions import Question
from cluster._experiments.survival.refusals import refuse_all
from cluster._experiments.survival.setup import Setup
from cluster._experiments.survival.staging import Stage, stage_for
from cluster._experiments.survival.stalls import why_stuck

Ways = Mapping[Ref, Sequence[Question]]
OBJECTS = "application.yaml"
_IN_A_ROW = 5


@dataclass(frozen=True, slots=True)
class FirstRun:
    """Holds what the run without faults has shown.

    `setup` has the part of the application that works, and `reading` all of it, with what does not."""

    setup: Setup
    seen: Observation
    reading: Reading
    notes: tuple[str, ...]
    runs: int


def first_run(application: Application, options: Options, bench: Bench, running: Stage | None) -> FirstRun:
    """Raises UsageError if no Service answers.

    In the simulator, a workload that does not start is left out, so that the others can be tried. Real programs
    call each other, so there every workload has to start, and every Service has to answer."""
    reading = Reading(application, options)
    ways, notes = ways_to_ask(reading)
    stage = running or stage_for(application, options, OBJECTS)
    setup, runs = Setup(application, stage, options), 0
    while True:
        if running is None:
            bench.keep(OBJECTS, trials.to_yaml(*setup.stage.objects))
        ((_, seen),) = bench.perform([trials.first_trial(setup, ways)])
        runs += 1
        if not seen.problem:
            break
        stuck = seen.unsteady & setup.application.workloads.keys()
        ways = {ref: own for ref, own in ways.items() if stuck.isdisjoint(application.services[ref].workloads)}
        if setup.is_real or not stuck or not ways:
            raise UsageError("\n".join([f"the application could not start: {seen.problem}", *seen.explanation]))
        unstarted = {ref: why_stuck(seen, ref) for ref in sorted(stuck)}
        reading = replace(reading, unstarted={**reading.unstarted, **unstarted})
        rest = setup.application.without(stuck)
        setup = Setup(rest, stage_for(rest, options, OBJECTS, stage.topology), options)
    chosen, silent = _choose_all(setup, ways, seen)
    setup = replace(setup, questions=chosen, calls=_calls(setup, seen), start_time=_start_time(setup, seen))
    return FirstRun(setup, seen, replace(reading, silent=silent), (*notes, *stage.notes, *_gaps(setup)), runs)


def ways_to_ask(reading: Reading) -> tuple[Ways, list[str]]:
    """Returns the ways to try for each Service, and a sentence for those that are not asked."""
    application, options = reading.application, reading.options
    services, unasked = questions.choose_services(application, options.skipped)
    by_reason: dict[str, list[str]] = {}
    for ref, why in unasked.items():
        by_reason.setdefault(why, []).append(application.services[ref].name)
    notes = [f"Not asked, because {why}: the Service {listed(names)}." for why, names in by_reason.items()]
    if not services:
        refuse_all([_refusal(reading, mistake) for _, mistake in mistakes_in(reading) if mistake.is_fatal])
        remedy = " ".join(notes).rstrip(".") or "add the Service through which its clients reach it"
        raise UsageError("the application has no Service that could be asked", remedy=remedy[0].lower() + remedy[1:])
    ways = {service.ref: questions.candidates(application, service, options.world) for service in services}
    stated = questions.from_urls(application, services, options.urls)
    return ways | {ref: [question] for ref, question in stated.items()}, notes


def _refusal(reading: Reading, mistake: Mistake) -> UsageError:
    account = mistake.account
    place = reading.application.manifests[account.ref].place_of(account.path) if account.ref else ""
    return UsageError(account.sentence.rstrip("."), place=place, remedy=mistake.advice)


def _calls(setup: Setup, seen: Observation) -> dict[Ref, frozenset[Ref]]:
    owners = {pod.name: pod.owner for pod in seen.pods if pod.owner in setup.application.workloads}
    calls: dict[Ref, frozenset[Ref]] = {}
    for contact in seen.contacts:
        caller, called = owners.get(contact.source), owners.get(contact.pod)
        if caller and called and caller != called:
            calls[caller] = calls.get(caller, frozenset()) | {called}
    return calls


def _start_time(setup: Setup, seen: Observation) -> float:
    """A pod without a probe is ready at once, so the wait for the last Service's first answer counts too."""
    pods = [pod for pod in seen.pods if pod.owner in setup.application.workloads and pod.is_serving(seen.since)]
    times = [pod.ready_since - pod.born for pod in pods]
    for requests in seen.requests.values():
        if answer := next((request for request in requests if not request.failure), None):
            times.append(answer.end - requests[0].due)
    return max(times, default=0.0)


def _choose_all(setup: Setup, ways: Ways, seen: Observation) -> tuple[dict[Ref, Question], dict[Ref, str]]:
    """Returns the question for each Service that answers, and what the clients of each other one got."""
    chosen, silent = {}, {}
    for ref, own in ways.items():
        question, requests = _choose(setup.application.services[ref], own, seen)
        if _are_answered(requests):
            chosen[ref] = question
        else:
            errors = Counter(request.error for request in requests if request.failure)
            silent[ref] = f"{question}: {errors.most_common(1)[0][0] if errors else 'no answer'}"
    if setup.is_real or not chosen:
        refuse_all([_never_answers(setup.application, ref, got, seen) for ref, got in silent.items()])
    return chosen, silent


def _are_answered(requests: Sequence[Request]) -> bool:
    return bool(requests) and not any(request.failure for request in requests)


def _choose(service: Service, ways: Sequence[Question], seen: Observation) -> tuple[Question, Sequence[Request]]:
    """Returns the first way that is answered, or else the most telling one, with its last requests.

    A connection alone does not count for a server that speaks HTTP, and neither does a probe's path if a page fails
    with an error of the server."""
    last = [seen.requests.get(trials.way_name(service, number), [])[-_IN_A_ROW:] for number in range(len(ways))]
    speaks_http = False
    for question, requests in zip(ways, last, strict=True):
        if speaks_http and question.protocol == "tcp":
            continue
        if _are_answered(requests) or any(request.status >= 500 for request in requests):
            return question, requests
        speaks_http |= any(request.status for request in requests)
    return ways[0], last[0]


def _never_answers(application: Application, ref: Ref, got: str, seen: Observation) -> UsageError:
    name = application.services[ref].name
    text = f"Service {name} does not answer even without a fault: {got}"
    remedy = f"check its targetPort, name a page that answers with --url, or leave it out with --skip {name}"
    place = application.manifests[ref].place_of("spec.ports")
    return UsageError(text, place=place, remedy="\n".join([remedy, *seen.explanation]))


def _gaps(setup: Setup) -> Iterator[str]:
    """Yields a sentence for each part of the application about which the trials will show less than it may seem."""
    application = setup.application
    for ref, question in setup.questions.items():
        service = application.services[ref]
        if "status" in question.options:
            text = f"No page of {service.name} was found, so an error below 500 counted as an answer"
            yield f"{text}; name one with --url."
        if service.spec.get("externalTrafficPolicy") == "Local":
            text = f"{service.name} has externalTrafficPolicy: Local, and no load balancer was tried. Its pods have to "
            yield f"{text}go on serving until your balancer's health check has noticed that they left a node."
    if setup.is_real:
        return
    for workload in setup.workloads:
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
        values = (entry.get("value", "") for entry in container.get("env") or () if entry["name"] in text)
        words |= set(re.findall(r"[a-z0-9-]+", " ".join([text, *values])))
    others = (service for service in application.services.values() if workload.ref not in service.workloads)
    return [f"the Service {service.name}" for service in others if service.ref.name in words]
