"""Makes a scenario's choices during its run, and records each as a fault, so that checks, reports and `why` know it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from capstan.execution.recording.run_log import RunLog
from capstan.history.effects import Direction
from capstan.history.fault_record import LinkCount
from capstan.history.run import InjectedFault
from capstan.nemesis.chosen_requests import ChosenRequests
from capstan.nemesis.evidence import proof_of
from capstan.scenario.model import Scenario
from cluster.base.wording import counted
from cluster.sim import SimWorld
from cluster.sim.chooser import Chooser, Made
from cluster.world import choices
from cluster.world.choices import Choice, Moment

_STRUCK = {choices.KILL: "ended", choices.PAUSE: "stopped", choices.TIMEOUT: "had its clocks moved"}
_COUNTED = {
    choices.SYNC: ("began", "sync"),
    choices.START: ("had", "start"),
    choices.DECISION: ("made", "decision"),
    choices.CHANGE: ("showed", "change"),
    choices.MESSAGE: ("sent", "message"),
}


class RunChoices:
    """Joins a `Chooser` to the log of a run."""

    def __init__(self, world: SimWorld, scenario: Scenario, log: RunLog) -> None:
        self.chooser = Chooser(world, scenario.choices)
        self._listed = dict(zip(scenario.choices, scenario.choice_places, strict=False))
        self._scenario, self._log = scenario, log
        self._numbers: dict[Made, int] = {}
        self.chooser.on_begin.append(self._add_fault)
        self.chooser.on_end.append(self._end_fault)
        self.requests = ChosenRequests(world, lambda host: host.rpartition("-")[0] in scenario.shape.add)
        self.requests.on_end = lambda request: self._note(request.choice, str(request))
        self.chooser.on_request = self.requests.begin

    def heal(self) -> None:
        """Ends the choices. A run that has had its whole time is unknown if one of them did not fit."""
        self.chooser.stop()
        self.chooser.end_all()
        misfit = None if self._log.problem else next(self._misfits(), None)
        if misfit is not None:
            choice, why = misfit
            number, count = self._scenario.choices.index(choice) + 1, len(self._scenario.choices)
            text = f"the choices stopped fitting at number {number} of {count}: {why}; hunt again, or mend the list"
            self._log.add_timeline_event(text, self._listed.get(choice, ""), "unknown")

    def abandon(self) -> None:
        """Records what the choices have hit that are still in force when a run ends early."""
        self.chooser.stop()
        for made in self.chooser.in_force:
            if made in self._numbers:
                self._record_hits(made)

    def _misfits(self) -> Iterator[tuple[Choice, str]]:
        made = {each.choice: each for each in self.chooser.made}
        for choice in self._scenario.choices:
            if choice not in made:
                yield choice, f"`{choice.at}` never came, because {self._why_not(choice.at)} before the healing"
            elif not made[choice].hits and not _may_meet_nothing(made[choice]):
                yield choice, f"`{choice}` {_in_vain(choice)}"

    def _why_not(self, moment: Moment) -> str:
        if moment.event == choices.TIME:
            return f"only {self._log.now():g} s passed"
        if moment.host not in self.chooser.world.network.hosts:
            return f"there was no host {moment.host}"
        verb, noun = _COUNTED[moment.event]
        words = [moment.host, verb, counted(self.chooser.counts.get(moment[:4], 0), noun)]
        if moment.name:
            words.append(f"of `{moment.name}`" if moment.event == choices.CHANGE else f"`{moment.name}`")
        if moment.to:
            words.append(f"to {moment.to}")
        return " ".join(words)

    def _note(self, choice: Choice, text: str) -> None:
        self._log.add_timeline_event(text, self._listed.get(choice, self._scenario.place))

    def _add_fault(self, made: Made) -> None:
        choice = made.choice
        if choice.action in choices.NO_FAULTS:
            self._note(choice, choice.sentence())
            return
        place = self._listed.get(choice, self._scenario.place)
        fault = as_fault(made, self.chooser.world.hosts())
        self._numbers[made] = self._log.add_fault(replace(fault, place=place, since=self._log.now()))

    def _end_fault(self, made: Made) -> None:
        if made in self._numbers:
            self._record_hits(made)
            self._log.end_fault(self._numbers[made])

    def _record_hits(self, made: Made) -> None:
        choice, number = made.choice, self._numbers[made]
        struck = _STRUCK.get(choice.action, "")
        links = tuple(LinkCount(src, dst or struck, count, 0) for (src, dst), count in made.hits.items())
        if not links:
            effect = f"it {_in_vain(choice)}"
        elif struck:
            effect = ", ".join(f"{link.src} {struck}" for link in links)
        else:
            effect = f"it hit {counted(made.hits.total(), 'message')}"
        self._log.update_fault(number, links=links, proof=proof_of(links), effect=effect)
        self._log.update_fault(number, name=str(choice), args=_arguments(choice))  # a policy may have shortened it


def as_fault(made: Made, everyone: Sequence[str]) -> InjectedFault:
    """Returns a choice that has just begun among these hosts, as checks, reports and `why` know it."""
    choice = made.choice
    return InjectedFault(
        id="",  # the log numbers them
        action=_action_in_timeline(choice),
        name=str(choice),
        place="",
        since=made.since,
        until=None,
        targets=_targets(choice, tuple(everyone)),
        args=_arguments(choice),
        rules=(made.id,),
        directions=_directions(choice, tuple(everyone)),
        may_miss=True,  # `heal` says more exactly what did not fit
    )


def _targets(choice: Choice, everyone: tuple[str, ...]) -> tuple[str, ...]:
    if choice.is_of_one_message:
        return choice.message.host, choice.message.to
    if choice.messages is None:
        return choice.hosts
    named = (*choice.messages.senders, *choice.messages.receivers)
    return tuple(dict.fromkeys(named or everyone))


def _directions(choice: Choice, everyone: tuple[str, ...]) -> tuple[Direction, ...]:
    if choice.is_of_one_message:
        return (((choice.message.host,), (choice.message.to,)),)
    if choice.messages is not None:
        return ((choice.messages.senders or everyone, choice.messages.receivers or everyone),)
    if choice.action != choices.ISOLATE:
        return ()
    others = tuple(name for name in everyone if name not in choice.hosts)
    return (choice.hosts, others), (others, choice.hosts)


def _action_in_timeline(choice: Choice) -> str:
    if choice.action == choices.HOLD:
        return choices.REORDER
    return "clockJump" if choice.action == choices.TIMEOUT else choice.action


def _arguments(choice: Choice) -> dict[str, Any]:
    """Returns the fields that the action of the same name in a timeline would have, with a sentence and its host."""
    arguments: dict[str, Any] = {"choice": choice.sentence(), "host": choice.at.host}
    kind = choice.message.name if choice.is_of_one_message else choice.messages and choice.messages.kind
    if kind:
        arguments["kinds"] = [kind]
    if choice.action == choices.KILL:
        arguments["disk"] = choice.disk
    return arguments


def _may_meet_nothing(made: Made) -> bool:
    """A user may cut a quiet host off and heal that again, or hold messages back only to look at them."""
    return made.choice.holds_all or (made.choice.action == choices.ISOLATE and made.is_healed)


def _in_vain(choice: Choice) -> str:
    if choice.action == choices.TIMEOUT:
        return "met no running host with a timer"
    if choice.action in choices.OF_CLIENTS:
        return "met neither a member of the store nor a host of yours"
    if choice.action in (choices.START, choices.HEAL):
        return "had nothing to end"
    return "met no running host" if choice.action in _STRUCK else "met no message"
