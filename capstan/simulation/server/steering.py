"""Makes a user's choices in a simulated cluster, and says why one is not possible."""

from collections.abc import Callable
from dataclasses import replace

from capstan.nemesis.chosen_requests import ChosenRequests, Request, is_member
from capstan.simulation.server.following import Following
from cluster.base.errors import UsageError
from cluster.config.name_ranges import listed
from cluster.journal.records import Record
from cluster.sim import SimWorld
from cluster.sim.chooser import Chooser, Made
from cluster.sim.loop import timers_of
from cluster.sim.under_way import Sent, UnderWay
from cluster.world import choices
from cluster.world.choices import Choice

MOST_CHOICES = 1000
"""A scenario can list no more."""


class Steering:
    """The chooser of a cluster, with the requests that it has made. `is_own` says whether a host is the user's.

    `on_change` is called when a lasting choice begins or ends."""

    def __init__(self, world: SimWorld, is_own: Callable[[str], bool], on_change: Callable[[], None]) -> None:
        self.world = world
        self._on_change = on_change
        self.is_own = is_own
        self.requests = ChosenRequests(world, is_own)
        self.following = Following()
        self.requests.on_begin = self._follow
        self._record: Callable[[Record], None] | None = None
        """The network's own way to record, while requests are followed."""
        self.adopt(Chooser(world))

    def adopt(self, chooser: Chooser) -> None:
        """Goes on with the chooser of a scenario, whose cluster has not started yet."""
        self.chooser, self.sent = chooser, chooser.let_user_steer()
        chooser.on_request = self.requests.begin
        chooser.on_begin += [self._interrupt, self._announce]
        chooser.on_end.append(self._announce)

    def _announce(self, made: Made) -> None:
        """Notes the beginning or the end of a choice, so that `why` and the page know it as a fault."""
        if made.choice.action in choices.NO_FAULTS:
            return
        from capstan.nemesis import choices as of_runs  # a cluster without choices needs neither
        from capstan.nemesis import fault_notes

        fault, lasts = of_runs.as_fault(made, self.world.hosts()), not made.choice.is_instant
        if made.until is None:
            typed = ", ".join(f"{name}: {value}" for name, value in made.choice.to_data().items() if name != "at")
            fault_notes.note_choice(self.world, made.id, replace(fault, text=f"choose {typed}"), lasts=lasts)
        elif lasts:
            fault_notes.note_end_of_choice(self.world, fault)
        if lasts:
            self._on_change()

    def lasting(self) -> list[Made]:
        """Returns the choices in force. A kill is none if another command has started its hosts."""
        found = [made for made in self.chooser.in_force if not made.choice.is_instant]
        stops = (choices.KILL, choices.PAUSE)
        return [made for made in found if made.choice.action not in stops or self._any_stopped(made.choice)]

    def _any_stopped(self, choice: Choice) -> bool:
        return any(name in self.world.hosts() and not self.chooser.is_running(name) for name in choice.hosts)

    # ── what is possible ─────────────────────────────────────────────────────────────────────────────────────

    def check(self, choice: Choice) -> None:
        """Raises UsageError if the choice would change nothing now."""
        hosts = self.world.hosts()
        for name in (name for name in choice.named_hosts() if name not in hosts):
            roles = "a choice takes no roles, but " if ":" in name else ""
            raise UsageError(f"there is no host {name!r:.70}", remedy=f"{roles}one of {listed(list(hosts))}")
        if len(self.chooser.made) >= MOST_CHOICES:
            raise UsageError(f"a cluster takes {MOST_CHOICES:,} choices", remedy="go back, or start a new one")
        if obstacle := self._obstacle(choice):
            raise UsageError(obstacle, status=1)

    def _obstacle(self, choice: Choice) -> str:
        if choice.under_way is not None:
            return self._obstacle_of_message(choice)
        if choice.action == choices.DELIVER:
            return "" if self._in_reach(choice) else f"no {choice.messages} are under way"
        if choice.action == choices.HEAL:
            return "" if self.chooser.ended_by(choice) else "no such choice is in force, so there is nothing to heal"
        if any(_is_alike(made.choice, choice) for made in self.lasting()):
            return f"that choice is in force already: {choice.sentence()}"
        return next(filter(None, (self._obstacle_of_host(choice, name) for name in choice.hosts)), "")

    def _in_reach(self, choice: Choice) -> list[UnderWay]:
        """Leaves out the messages that arrive in the microsecond before the choice is made."""
        made_by = self.chooser.next_moment().seconds + 1e-6
        return [each for each in self.chooser.taken_by(choice) if each.arrives is None or each.arrives > made_by]

    def _obstacle_of_message(self, choice: Choice) -> str:
        name, found = choice.message, self._in_reach(choice)
        if not found and name.number > self.chooser.counts.get(name[:4], 0):
            return f"{name} has not been sent"
        if not found:
            return f"{name} is no longer under way: it is arriving, has arrived, or is lost"
        is_held = any(found[0].message is each for each in self.chooser.held())
        return f"{name} is held back already" if choice.action == choices.HOLD and is_held else ""

    def _obstacle_of_host(self, choice: Choice, name: str) -> str:
        action, boot = choice.action, self.world.network.hosts[name].boot
        if action in choices.OF_CLIENTS:
            return self._obstacle_of_request(choice, name)
        if action == choices.START:
            if self.chooser.is_running(name):
                return f"{name} runs already"
            is_held = self.world.held.record.wanted(name) in ("down", "paused")
            return f"a fault has stopped {name}, so heal that fault" if is_held else ""
        if action == choices.ISOLATE:
            return "no host would be on the other side" if len(choice.hosts) == len(self.world.hosts()) else ""
        if boot is None:
            return f"{name} is down"
        if action != choices.KILL and boot.parked is not None:
            return f"{name} stands still"
        has_no_timer = action == choices.TIMEOUT and not choice.seconds and not timers_of(self.world.loop, boot)
        return f"{name} has set no timer" if has_no_timer else ""

    def _obstacle_of_request(self, choice: Choice, name: str) -> str:
        if not self.requests.serves(name):
            return f"{name} is neither a member of the store nor a host of yours, so no client can use it"
        if choice.may_be_stale and not is_member(name):
            return "only a member of the store can be asked for a stale value"
        return ""

    # ── following requests ───────────────────────────────────────────────────────────────────────────────────

    def _follow(self, request: Request) -> None:
        """Looks at the records only while there is something to follow, since that slows a busy cluster."""
        self.following.begin(request)
        self.sent.on_send = self._take_sent
        if self._record is None:
            self._record, self.world.network.record = self.world.network.record, self._take_record

    def _take_sent(self, sent: Sent) -> None:
        self.following.take_sent(sent, self.world.time())
        if self._record is not None and self.following.is_over(self.world.time()):
            self.world.network.record, self._record, self.sent.on_send = self._record, None, None

    def _take_record(self, record: Record) -> None:
        assert self._record is not None
        self._record(record)
        self.following.take_record(record)

    def _interrupt(self, made: Made) -> None:
        for host in made.choice.hosts:
            self.following.interrupt(host)


def _is_alike(one: Choice, other: Choice) -> bool:
    is_of_links = one.action in (*choices.OF_MESSAGES, choices.ISOLATE)
    return is_of_links and (one.action, set(one.hosts), one.messages) == (
        other.action,
        set(other.hosts),
        other.messages,
    )
