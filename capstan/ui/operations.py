"""What a page can ask for and do, by name; and the clusters and runs that all open pages share."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext, suppress
from dataclasses import asdict, dataclass, field
from functools import cached_property
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any

from capstan.connection.cluster_folder import SPEC, folder
from capstan.connection.running_cluster import RunningCluster
from capstan.gym import moves
from capstan.gym.catalogue import PARTS
from capstan.gym.catalogue import catalogue as gym_catalogue
from capstan.gym.round import Answer
from capstan.scenario import files
from capstan.simulation import progress
from capstan.simulation.choosing import Choosing
from capstan.simulation.control import TimeControl
from capstan.ui import cluster_time
from capstan.ui.clicks import apply_entry
from capstan.ui.clicks import command_line as clicks_command
from capstan.ui.live import Live
from capstan.ui.view.history import State, embedded, encode
from cluster.base.errors import UsageError
from cluster.base.files.state_search import visible_clusters
from cluster.base.program import command_line, program
from cluster.bus.message_filter import MessageFilter
from cluster.config.cluster_names import HUB
from cluster.proc.layout import Layout

if TYPE_CHECKING:
    from capstan.ui.runs import Job, Runs
    from capstan.ui.why import Question


@dataclass(frozen=True, slots=True)
class Body:
    """Of a request. Each operation reads the fields that it needs. `run`: it is about this run, not the cluster."""

    token: str = ""
    cluster: str = ""
    run: str = ""
    time: float = 0.0
    id: str = ""
    name: str = ""
    text: str = ""
    entry: Mapping[str, Any] = field(default_factory=dict)
    checks: tuple[str, ...] = ()
    world: str = "sim"
    seed: int | None = None
    on: bool = False
    member: str = ""
    """The member of a federation that it is about."""
    faults: tuple[str, ...] = ()
    ends: tuple[str, ...] = ()
    """Those of a link. They are machines, or else `clusters` of a federation."""
    clusters: bool = False
    at: float | None = None
    """The moment that a question is about, unless it is the present."""


Operation = Callable[[Body], Awaitable[Any]]


class Operations:
    """`first`: the cluster that a new page shows."""

    def __init__(self, first: str, notify: Callable[[], None], *, has_runs: bool = True) -> None:
        self._has_runs = has_runs
        self._first = first
        self._notify = notify
        self._clusters: dict[str, Live] = {}
        self.reading: dict[str, Operation] = {
            "moment": self._moment,
            "clusters": self._overview,
            "catalogue": self._catalogue,
            "known-checks": self._known_checks,
            "offered-checks": self._offered_checks,
            "find-runs": self._find_runs,
            "survive-faults": self._survive_faults,
            "gym-words": self._gym_words,
            "messages": self._messages,
            "follow": self._follow,
            "why": self._why,
            "manifest": self._manifest,
            "log": self._log,
        }
        self.changing: dict[str, Operation] = {
            "strike": self._strike,
            "heal": self._heal,
            "clients": self._switch_clients,
            "requests": self._switch_requests,
            "gym": self._play,
            "checks": self._set_checks,
            "ask": self._ask_in_draft,
            "forget": self._forget,
            "save": self._save,
            "run": self._run,
            "survive": self._survive,
            "verify": self._verify,  # it changes nothing, but like a run it starts a process with the user's code
            "time": self._control_time,
            "choose": self._choose,
            "stop": lambda body: self.runs.stop(lambda job: job.id == body.id),
        }

    @cached_property
    def runs(self) -> Runs:
        """Returns the runs. They import half of Capstan, so a browser loads them only at their first use."""
        from capstan.ui.runs import Runs

        return Runs(self._notify)

    def _jobs(self) -> Mapping[str, Job]:
        return self.runs.jobs if self._has_runs else {}

    async def _catalogue(self, body: Body) -> Any:
        from capstan.ui.runs import catalogue

        return await asyncio.to_thread(catalogue)

    def _names(self) -> list[str]:
        found = (where.name for where in visible_clusters() if (where / SPEC).exists())
        return sorted({self._first, *(name for name in found if re.fullmatch(r"[\w-]+", name))})

    def live(self, name: str) -> Live:
        """Returns the page of a cluster. That of a federation's member is a part of its hub's."""
        name = name or self._first
        if name not in self._clusters and name not in self._names():
            raise UsageError(f"there is no cluster {name!r} here", remedy=f"one of {', '.join(self._names())}")
        if self.member(name):
            name = Layout.of(folder(name)).world.root.name
        if name not in self._clusters:
            self._clusters[name] = Live(name, self._notify)
        return self._clusters[name]

    def member(self, name: str) -> str:
        """Returns the name of a cluster if it is a member of a federation, and otherwise ""."""
        return Layout.of(folder(name or self._first)).member

    def state(self, live: Live) -> State:
        """All that a page is sent without asking."""
        runs = {f"run/{id}": encode(job.shown()) for id, job in self._jobs().items()}
        time = {"time": live.shown_time} if live.shown_time else {}
        steering = {"steering": live.shown_steering} if live.shown_steering else {}
        return {
            **live.history.current,
            **runs,
            **time,
            **steering,
            "span": encode(live.history.span()),
            "draft": live.shown_draft(),
        }

    async def rest(self) -> None:
        """No page is open: undo what pages have broken, and leave the clusters alone."""
        if self._jobs():
            await self.runs.stop(lambda job: bool(job.on))
        await asyncio.gather(*(live.close() for live in self._clusters.values()))

    async def _moment(self, body: Body) -> dict[str, Any]:
        if not body.run:
            return {"state": embedded(self.live(body.cluster).history.at(body.time))}
        return await self._moment_of_run(body)

    async def _moment_of_run(self, body: Body) -> dict[str, Any]:
        from capstan.ui.runs import recording

        history, timeline = await asyncio.to_thread(recording, self.runs.finished(body.run).folder)
        return {"state": embedded(history.at(body.time)), "span": history.span() | {"timeline": timeline}}

    async def _overview(self, body: Body) -> list[dict[str, Any]]:
        found = list(dict.fromkeys(map(self.live, self._names())))
        for live in found:
            live.open()
        return [live.summary() for live in found]

    async def _find_runs(self, body: Body) -> dict[str, int]:
        return {"more": await self.runs.find()}

    async def _survive_faults(self, body: Body) -> list[dict[str, str]]:
        from capstan.ui.survival import fault_choices

        return fault_choices()

    async def _offered_checks(self, body: Body) -> dict[str, Any]:
        from capstan.ui.offers import offers

        return offers(self.live(body.cluster).draft)

    async def _known_checks(self, body: Body) -> dict[str, str]:
        from capstan.checkers.registry import CHECKS

        return {name: check.doc for name, check in sorted(CHECKS.items())}

    async def _why(self, body: Body) -> dict[str, Any]:
        """Returns the chain of causes of the subject `id`."""
        return (await self._question(body)).chain()

    async def _verify(self, body: Body) -> dict[str, Any]:
        """Returns what replays say of the answer about the subject `id`."""
        return await self.runs.replays.verify(await self._question(body))

    async def _question(self, body: Body) -> Question:
        from capstan.ui.why import ask_cluster, ask_run

        if body.run:
            run = self.runs.finished(body.run).folder
            return await asyncio.to_thread(ask_run, run, body.member, body.id, body.at)
        live = self.live(body.cluster)
        name = body.member if body.member in live.picture.parts else live.name
        return await asyncio.to_thread(ask_cluster, name, body.id, body.at)

    async def _follow(self, body: Body) -> dict[str, Any]:
        if not body.id.isdecimal() or len(body.id) > 9:
            raise UsageError("a request has a number", place="id")
        return await self.live(body.cluster).connection.follow(int(body.id))

    async def _manifest(self, body: Body) -> dict[str, str]:
        return {"text": self.live(body.cluster).manifest(body.id, body.member)}

    async def _messages(self, body: Body) -> dict[str, Any]:
        """`text` has the patterns of kinds."""
        if len(body.ends) != 2:
            raise UsageError("a link has two ends", place="ends")
        live = self.live(body.cluster)
        hosts, peers = (live.hosts_at(end, body.member, is_cluster=body.clusters) for end in body.ends)
        return live.messages(MessageFilter(hosts, peers, tuple(body.text.replace(",", " ").split())))

    async def _strike(self, body: Body) -> dict[str, str]:
        """An `entry`, or the `text` of the manifest `name`."""
        file = "" if body.entry else body.name or "manifest.yaml"
        entry = body.entry or apply_entry(body.text, file)
        if body.member not in ("", HUB) and "heal" not in entry:
            entry = {**entry, "cluster": body.member}
        if not body.run:
            with (live := self.live(body.cluster)).in_cluster_time():
                return await live.click(entry, file)
        job = await self.runs.branch(body.run, body.time, entry)
        return {"text": f"another future from {body.time:.2f} s on", "command": job.command, "run": job.id}

    async def _heal(self, body: Body) -> dict[str, str]:
        live = self.live(body.cluster)
        for job in self._jobs().values():
            if job.on == live.name and not body.id:
                job.stop()
        with live.in_cluster_time():
            return await live.heal(body.id)

    async def _log(self, body: Body) -> dict[str, str]:
        live = self.live(body.cluster)
        with live.in_cluster_time(drives=False) if body.id.startswith("Pod/") else nullcontext():
            return await live.log(body.id, body.name, body.member)

    async def _control_time(self, body: Body) -> dict[str, str]:
        """Controls the time. `id` is the verb, `text` its argument, and `name` that of a scenario to be saved."""
        if body.id == "stop" and await progress.long_repetition(where := self.live(body.cluster).layout.root):
            progress.interrupt(where)
        async with RunningCluster.at(self.live(body.cluster).layout.root, observer=True, time="real") as running:
            if body.id != "save":
                result = await cluster_time.carry_out(running, body.id, body.text, self._patience(body.cluster))
                self.live(body.cluster).look()
                return result
            text = await TimeControl(running).scenario(_checked_name(body.name))
        return _save_as_new(body.name, text, running.folder)

    def _patience(self, cluster: str) -> float:
        live = self.live(cluster)
        timers = [value for key, value in live.picture.values.items() if key.startswith("timer/")]
        return cluster_time.patience_for(timers, live.history.until)

    async def _choose(self, body: Body) -> dict[str, str]:
        """Makes the choice `text`. With `on`, the hosts of a stopped cluster then react to it."""
        async with RunningCluster.at(self.live(body.cluster).layout.root, observer=True, time="real") as running:
            sentence = await Choosing(running).make(body.text)
            if body.on:
                await TimeControl(running).let_react()
                self.live(body.cluster).look()
            return {"text": sentence, "command": clicks_command(running.name, "time", "choose", *body.text.split())}

    async def _switch_clients(self, body: Body) -> None:
        self.live(body.cluster).connection.clients.switch(body.on)

    async def _switch_requests(self, body: Body) -> dict[str, str] | None:
        return self.live(body.cluster).switch_requests(body.id, body.member, body.on)

    async def _ask_in_draft(self, body: Body) -> dict[str, str] | None:
        return self.live(body.cluster).ask_in_draft(body.id, body.member, body.on)

    async def _gym_words(self, body: Body) -> dict[str, Any]:
        return {"causes": {name: asdict(cause) for name, cause in gym_catalogue().causes.items()}, "parts": PARTS}

    async def _play(self, body: Body) -> dict[str, Any]:
        """Makes the move `id` in the gym. `name` is a cause or a part, and `text` has the places."""
        connection = self.live(body.cluster).connection
        where = connection.running.folder
        match body.id:
            case "check":
                move = await moves.check(where, moves.WITHIN)
            case "answer":
                move = await moves.answer(where, Answer(body.name, tuple(body.text.replace(",", " ").split())))
            case "repair" if body.name in PARTS:
                move = await moves.repair(where, body.name, body.text)
            case "hint":
                move = await moves.hint(where)
            case "give-up":
                move = await moves.give_up(where)
            case _:
                remedy = f"check, answer, hint, give-up, or repair with one of {', '.join(PARTS)}"
                raise UsageError("not a move of the gym", place=body.id[:80], remedy=remedy)
        connection.show_round()
        return {"lines": move.lines, "good": move.good}

    async def _set_checks(self, body: Body) -> None:
        live = self.live(body.cluster)
        live.draft.set_checks(body.checks)
        live.draft_changed()

    async def _forget(self, body: Body) -> None:
        """The click with the number `id`, or all."""
        live = self.live(body.cluster)
        live.draft.clicks = [click for n, click in enumerate(live.draft.clicks) if body.id not in ("", str(n))]
        live.draft_changed()

    def _draft(self, body: Body) -> str:
        _checked_name(body.name)
        draft = self.live(body.cluster).draft
        if not draft.clicks:
            raise UsageError("the scenario is empty", remedy="break something first")
        return draft.text(body.name)

    async def _save(self, body: Body) -> dict[str, str]:
        return _save_as_new(body.name, self._draft(body), self.live(body.cluster).layout.root)

    async def _run(self, body: Body) -> dict[str, str]:
        """The shipped scenario `id`, or the draft. `on`: in the cluster that the page shows."""
        shipped = {files.name_of(file): file for file in files.shipped()}
        if body.id and body.id not in shipped:
            raise UsageError("there is no such scenario", place=body.id, remedy=f"see `{program()} scenario list`")
        text = shipped[body.id].read_text("utf-8") if body.id else self._draft(body)
        live = self.live(body.cluster)
        if body.on and live.connection.in_gym:
            raise UsageError("the gym's incident would spoil a run", remedy="run it in the simulator")
        job = await self.runs.start(text, body.world, body.seed, live.name if body.on else "")
        if body.on and live.connection.clients.wanted is None:
            live.connection.clients.switch(True)
        return {"text": f"started {body.id or body.name}", "command": job.command, "run": job.id}

    async def _survive(self, body: Body) -> dict[str, str]:
        from capstan.survival.sources.running_cluster import refuse_gym

        live = self.live(body.cluster)
        connection = live.connection
        refuse_gym(connection.running.folder)
        if await connection.refresh():
            raise UsageError("a fault is in force, which would spoil the answer", remedy="press Heal all first")
        job = await self.runs.survive(live.name, body.faults, connection.world.time())
        return {"text": "started survive", "command": job.command, "run": job.id}


def _checked_name(name: str) -> str:
    if not re.fullmatch(r"[a-z0-9]+(-[a-z0-9]+)*", name) or len(name) > 60:
        raise UsageError("not a scenario's name", place="name", remedy="up to 60 small letters, digits and -")
    return name


def _save_as_new(name: str, text: str, cluster: Path) -> dict[str, str]:
    """Writes NAME.yaml in the working directory, or NAME-2.yaml and so on: no file is overwritten."""
    from capstan.output.private_files import write_unmasked  # a browser starts without this import

    for number in count(1):
        path = Path.cwd() / (f"{name}.yaml" if number == 1 else f"{name}-{number}.yaml")
        with suppress(FileExistsError):
            warning = write_unmasked(path, text, cluster=cluster)
            break
    return {"text": "; ".join(filter(None, (f"saved as {path}", warning))), "command": command_line("run", path)}
