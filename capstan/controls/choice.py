"""Chooses the controls of a run."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from capstan.checkers.application import application_of, pods_struck, without_addons
from capstan.checkers.validity.unmodelled import has_volume
from capstan.checkers.work.mechanisms import WORK, Mechanisms
from capstan.checkers.work.timers import WAITS
from capstan.controls import catalogue
from capstan.controls.claims import Claim
from capstan.controls.control import Control
from capstan.federation.checkers.losses import separates
from capstan.history.run import InjectedFault, Run
from capstan.scenario.model import Variant
from capstan.scenario.variants import applied


def of_variant(variant: Variant) -> Control:
    name = variant.name
    words = f"with the variant {name}", f"what {name} breaks"
    return Control(f"variant-{name}", *words, partial(applied, variant), variant.checks, is_variant=True)


def of_named_mechanisms(run: Run) -> list[Control]:
    mechanisms = Mechanisms(run)
    return [_control_of(name, mechanisms) for name in filter(mechanisms.is_own, run.meta.tests)]


def _control_of(name: str, mechanisms: Mechanisms) -> Control:
    """A control takes a wait away altogether. So it fails a run that has seen only the wait's beginning too."""
    control = catalogue.CONTROLS[name]
    return replace(control, tests=WAITS[name].shows) if mechanisms.was_cut_short(name) else control


def of_claims(claims: Sequence[Claim], run: Run) -> Iterator[Control]:
    """Yields the controls that can turn one of the claims red, and whose mechanisms had work."""
    mechanisms = Mechanisms(run)
    for name, control in catalogue.CONTROLS.items():
        if _bears_on(control, claims) and mechanisms.is_own(name) and mechanisms.had_work(name):
            yield _control_of(name, mechanisms)
    has_lost_member = any(separates(run, fault, member) for fault in run.strikes for member in run.members)
    if has_lost_member and _bears_on(catalogue.PROMPT_FAILOVER, claims):
        yield catalogue.PROMPT_FAILOVER
    kills = _kills_that_keep_volumes(run)
    if kills and _bears_on(catalogue.losing_volumes(kills), claims):
        yield catalogue.losing_volumes(kills)


def _bears_on(control: Control, claims: Sequence[Claim]) -> bool:
    """Returns whether it can turn one of them red. The store's clients meet only the store, and no others meet it."""
    is_of_store = control.key in WORK and WORK[control.key].components == ("store",)
    foreign = "application" if is_of_store else "store"
    fitting = (claim for claim in claims if claim.check.check in control.checks and claim.finding.about != foreign)
    steps = (claim.check.options.get("step") for claim in fitting)  # an await of operations only paces the timeline
    return any(step is None or step.args["condition"].subject != "operations" for step in steps)


def _kills_that_keep_volumes(run: Run) -> list[InjectedFault]:
    kills = [fault for fault in run.strikes if fault.args.get("disk") == "keep" and not fault.did("unsynced lost")]
    if not kills or not run.meta.runtime:
        return []
    application = without_addons(application_of(run))
    keeping = {pod.name for pod in application.members if has_volume(pod)}
    return [fault for fault in kills if not keeping.isdisjoint(pods_struck(run, application, fault))]
