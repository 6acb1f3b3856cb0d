"""The runs on the page: those of the folder, and those that it starts and follows line by line.

A scenario runs as the command `run`. A whole `survive` counts as one run. The replays of `why --verify` run in a
process of their own too, and are not listed."""

import asyncio
import json
import logging
import os
import secrets
import sys
import tempfile
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

from capstan.checkers.registry import CHECKS
from capstan.connection.cluster_folder import folder as cluster_folder
from capstan.execution.recording import recorded_files, run_directory
from capstan.history.secrets.values import mode_for
from capstan.report.compare import compare
from capstan.report.verdict import exposure, from_data
from capstan.runs.run_folders import new_folder
from capstan.runs.runs import COMPARISON, load_run, replaying
from capstan.scenario import files, writer
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario
from capstan.scenario.semantics import possible_worlds, walk_steps
from capstan.survival.command.request import survive_in_cluster
from capstan.survival.report.harm_text import step_text
from capstan.survival.report.result import Survival
from capstan.survival.sources.own_files import ANSWER
from capstan.survival.trials.executor import Step
from capstan.survival.trials.faults import FAULTS
from capstan.ui import verifying
from capstan.ui.branch import branch, same_until
from capstan.ui.clicks import read_click
from capstan.ui.survival import TITLE, read_answer
from capstan.ui.view.history import History
from capstan.ui.view.replay import history_of
from capstan.ui.why import Question
from capstan.workloads.registry import WORKLOADS
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.state_folder import RUNS
from cluster.base.files.state_search import STATE
from cluster.base.installation import ROOT, python_path
from cluster.base.program import TYPED_VARIABLE, command_line, program

MAX_RUNNING, MAX_LISTED, MAX_LINES = 2, 20, 200
_FAULTS = {
    "network": "network faults",
    "process": "crashes and pauses",
    "container": "crashes and pauses",
    "machine": "lost machines",
    "api": "misbehaving APIs",
    "disk": "disks and clocks",
    "clock": "disks and clocks",
}
"""The words for each group of actions."""


@cache
def catalogue() -> list[dict[str, Any]]:
    found = {files.name_of(file): files.load(file) for file in files.shipped()}
    return [
        {"name": name, "title": s.title, "teaches": s.teaches, "worlds": possible_worlds(s), "group": _group(s)}
        for name, s in found.items()
    ]


def _group(scenario: Scenario) -> str:
    """Returns the heading under which a scenario is listed: what it is about, and the kind of its first fault."""
    if files.is_outage(scenario):
        return "After published outages"
    if scenario.shape.members is not None:
        return "Federations"
    if scenario.name.startswith("lesson-"):
        return "Lessons"
    groups = (ACTIONS[step.action].group for step in walk_steps(scenario.timeline))
    faults = next((_FAULTS[group] for group in groups if group in _FAULTS), "other faults")
    if any(w.client or (w.type in WORKLOADS and WORKLOADS[w.type].asks_pods) for w in scenario.workloads):
        return "Applications and their traffic"
    return f"{'The store' if scenario.shape.only == 'store' else 'Kubernetes'}: {faults}"


@lru_cache(maxsize=2)
def recording(folder: Path) -> tuple[History, tuple[float, float]]:
    """Of a run that is over; and when its timeline began and ended."""
    run, _ = run_directory.load(folder)
    return history_of(run), run.meta.phases.get("timeline", (0.0, 0.0))


@dataclass(slots=True)
class Job:
    """`id` cannot be guessed: a link to the report can carry no header. `on`: a running cluster, or "".

    A scenario runs in a `process`, and a `survive` in a `task`. A run that was found in the folder has neither, and no
    `scenario`, whose manifests may be gone by now. A `survive` has none either, and knows its `folder` only at its end.
    `changed` is when the page started it, or when the run that was found was last written."""

    scenario: Scenario | None
    folder: Path
    world: str
    on: str
    command: str
    parent: Job | None
    process: asyncio.subprocess.Process | None
    id: str = field(default_factory=lambda: secrets.token_hex(16))
    lines: deque[str] = field(default_factory=lambda: deque(maxlen=MAX_LINES))
    result: dict[str, Any] = field(default_factory=lambda: {"outcome": "running"})
    stopped: bool = False
    changed: float = 0.0
    task: asyncio.Task[Survival] | None = None

    @property
    def was_found(self) -> bool:
        return self.process is None and self.task is None

    def shown(self) -> dict[str, Any]:
        about = {name: getattr(self, name) for name in ("id", "world", "on", "command", "changed")}
        about["title"] = self.scenario.title if self.scenario else TITLE
        about |= {"folder": str(self.folder)} if self.was_found else {}
        return {**about, "parent": self.parent.id if self.parent else "", "lines": list(self.lines), **self.result}

    def stop(self) -> None:
        """It undoes its faults, and records what it has."""
        if self.was_found or self.result["outcome"] != "running" or self.stopped:
            return
        with suppress(ProcessLookupError):  # it has just ended by itself
            if self.process is not None:
                self.process.terminate()
            if self.task is not None:
                self.task.cancel()
            self.stopped = True


class Runs:
    def __init__(self, notify: Callable[[], None]) -> None:
        self.jobs: dict[str, Job] = {}
        self.replays = Replays()
        self._notify = notify
        self._running: dict[str, asyncio.Task[None]] = {}
        self._starting = asyncio.Lock()
        self._found: dict[Path, Job] = {}

    async def find(self) -> int:
        """Lists the latest runs in the folder that the page has not started itself. Returns how many it leaves out."""
        async with self._starting:
            own = {job.folder for job in self.jobs.values() if not job.was_found}
            found, total = await asyncio.to_thread(_latest, Path(STATE) / RUNS, own, self._found)
            for folder in self._found.keys() - found.keys():
                del self.jobs[self._found[folder].id]
            self._found = found
            self.jobs |= {job.id: job for job in found.values()}
        self._notify()
        return total - len(found)

    def job(self, id: str) -> Job:
        if id not in self.jobs:
            raise UsageError("there is no such run", remedy="start it again")
        return self.jobs[id]

    def finished(self, id: str) -> Job:
        if not self.job(id).result.get("recorded"):
            raise UsageError("this run has recorded nothing yet", remedy="wait for its end")
        return self.jobs[id]

    async def start(self, text: str, world: str, seed: int | None, on: str = "", parent: Job | None = None) -> Job:
        """`text`: a scenario. `seed`: None for its own."""
        scenario = files.parse(text, "scenario", None, CHECKS)
        seed = scenario.seed if seed is None else seed
        if world not in possible_worlds(scenario):
            raise UsageError(f"it cannot run in {world!r}", remedy=" or ".join(possible_worlds(scenario)))
        async with self._starting:
            self._require_room(on)
            folder = new_folder(Path(STATE) / RUNS, f"{scenario.name}-{world}-{seed}")
            file = str(folder / run_directory.SCENARIO)
            replace_file(folder / run_directory.SCENARIO, text.encode(), mode_for(text))
            words = ("run", file, "--world", world, f"--seed={seed}", "--out", str(folder), f"--cluster={on}")
            process = await _start_command(words)
            command = replaying(file, world, seed, on=on)
            job = Job(files.parse(text, file), folder, world, on, command, parent, process)
            job.changed = folder.stat().st_mtime
            return self._add(job, self._outcome_of_command(job, process))

    async def survive(self, on: str, faults: Sequence[str], now: float) -> Job:
        """Starts `survive` for the application in the running cluster `on`. Without `faults` it tries all."""
        if unknown := [name for name in faults if name not in FAULTS]:
            raise UsageError(f"there is no fault {unknown[0]!r}", remedy=f"some of {', '.join(FAULTS)}")
        loop = asyncio.get_running_loop()

        def report(step: Step) -> None:
            loop.call_soon_threadsafe(self._say, job, step_text(step))

        async with self._starting:
            self._require_room(on)
            work = asyncio.create_task(survive_in_cluster(cluster_folder(on), faults=faults, on_progress=report))
            chosen = ("--faults", ",".join(faults)) if faults and set(faults) != set(FAULTS) else ()
            command = command_line("survive", "--cluster", on, *chosen, folder=Path.cwd())
            job = Job(None, Path(STATE) / RUNS, "proc", on, command, None, None, changed=now, task=work)
            job.lines.append("asking each Service while nothing is broken")
            return self._add(job, _outcome_of_survive(job, work))

    def _require_room(self, on: str) -> None:
        if len(self._running) >= MAX_RUNNING or (on and any(self.jobs[id].on == on for id in self._running)):
            raise UsageError("other runs are still going on", remedy="wait for them, or stop one")

    def _add(self, job: Job, outcome: Coroutine[Any, Any, dict[str, Any]]) -> Job:
        self.jobs[job.id] = job
        self._running[job.id] = asyncio.create_task(self._follow(job, outcome))
        ended = [id for id, each in self.jobs.items() if not each.was_found and id not in self._running]
        for id in ended[:-MAX_LISTED]:
            del self.jobs[id]
        self._notify()
        return job

    def _say(self, job: Job, line: str) -> None:
        job.lines.append(line[:500])
        self._notify()

    async def branch(self, id: str, time: float, entry: Mapping[str, Any]) -> Job:
        parent = self.finished(id)
        run, _ = await asyncio.to_thread(run_directory.load, parent.folder)
        scenario = parent.scenario or recorded_files.scenario_in(parent.folder, run.scenario)
        text = writer.dump(branch(scenario, run, time, read_click(entry, scenario.shape)))
        return await self.start(text, "sim", run.meta.seed, parent=parent)

    async def _outcome_of_command(self, job: Job, process: asyncio.subprocess.Process) -> dict[str, Any]:
        assert process.stdout is not None
        try:
            async for line in process.stdout:
                self._say(job, line.decode(errors="replace").rstrip())
            await process.wait()
            return await asyncio.to_thread(_result, job)
        except (OSError, ValueError, UsageError) as error:
            return {"outcome": "failed", "reason": job.lines[-1] if job.lines else str(error)}

    async def _follow(self, job: Job, outcome: Coroutine[Any, Any, dict[str, Any]]) -> None:
        try:
            job.result = await outcome
        except Exception as error:
            logging.getLogger(__name__).exception("`%s` has failed", job.command)
            job.result = {"outcome": "failed", "reason": f"a bug in Capstan: {type(error).__name__}: {error}"}
        finally:
            if job.stopped:
                job.result |= {"outcome": "stopped", "reason": "Its faults are undone."}
            del self._running[job.id]
            self._notify()

    async def stop(self, chosen: Callable[[Job], bool]) -> None:
        ending = {id: task for id, task in self._running.items() if chosen(self.jobs[id])}
        for id in ending:
            self.jobs[id].stop()
        if ending:
            await asyncio.wait(ending.values())


class Replays:
    """Runs `why --verify`. The latest question ends the one before it, so clicks cannot pile up processes.

    A replay in this process would switch off its garbage collector and compete with its event loop, and a thread
    could not be ended."""

    def __init__(self) -> None:
        self._latest: asyncio.Task[verifying.Verification] | None = None

    async def verify(self, question: Question) -> dict[str, Any]:
        """Raises UsageError if the question cannot be verified, or the replays are stopped."""
        if self._latest is not None:
            self._latest.cancel()
        work = self._latest = asyncio.create_task(_verify_in_worker(verifying.request_for(question)))
        await asyncio.wait((work,))
        if work.cancelled():
            raise UsageError("these replays were stopped, since only the latest question is verified")
        return verifying.shown(work.result(), question)

    async def stop(self) -> None:
        if self._latest is not None:
            self._latest.cancel()
            await asyncio.wait((self._latest,))


async def _start_command(words: Sequence[str]) -> asyncio.subprocess.Process:
    return await asyncio.create_subprocess_exec(
        sys.executable,
        ROOT / "launch.py",
        *words,
        env=os.environ | {TYPED_VARIABLE: program()},
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
        start_new_session=True,  # Ctrl-C reaches it once, through `stop`
        limit=1 << 24,
    )


async def _verify_in_worker(request: verifying.Request) -> verifying.Verification:
    """The worker has nothing to undo, so it is killed if this is cancelled."""
    with tempfile.TemporaryFile() as file:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-P", "-m", "capstan.cli.experiments.verify_worker"),
            *(json.dumps(request._asdict()), str(file.fileno())),
            env=os.environ | {TYPED_VARIABLE: program(), "PYTHONPATH": python_path()},
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.DEVNULL,
            pass_fds=(file.fileno(),),
            start_new_session=True,
        )
        try:
            status = await process.wait()
        except asyncio.CancelledError:
            with suppress(ProcessLookupError):  # it has just ended by itself
                process.kill()
            await process.wait()
            raise
        file.seek(0)
        if status or not (data := file.read()):
            raise UsageError(f"the replays have ended with status {status}; `why --verify` in a terminal says more")
    outcome = json.loads(data)
    if "error" in outcome:
        raise UsageError(outcome["error"])
    verification: verifying.Verification = outcome["verification"]
    return verification


async def _outcome_of_survive(job: Job, work: asyncio.Task[Survival]) -> dict[str, Any]:
    await asyncio.wait((work,))
    if work.cancelled():
        return {"outcome": "stopped"}
    try:
        job.folder /= work.result().folder.name
        return await asyncio.to_thread(read_answer, job.folder)
    except (UsageError, StatusError, OSError) as error:
        return {"outcome": "failed", "reason": str(error) or "the cluster gave no answer in time"}


def _latest(base: Path, own: Collection[Path], known: Mapping[Path, Job]) -> tuple[dict[Path, Job], int]:
    """Returns the latest runs below `base` that are not in `own`, and how many there are in all."""
    written = []
    for file in (*base.glob(f"*/{run_directory.SUMMARY}"), *base.glob(f"*/{ANSWER}")):
        with suppress(OSError):  # a new run removes the oldest
            if file.parent not in own:
                # `capstan check` replaces the verdict, and the report comes last: both change the folder's time.
                written.append((file.parent.stat().st_mtime, file.parent))
    found = {}
    for when, folder in sorted(written, reverse=True)[:MAX_LISTED]:
        before = known.get(folder)
        found[folder] = before if before and before.changed == when else _read(folder, when)
        found[folder].id = (before or found[folder]).id
    return found, len(written)


def _read(folder: Path, when: float) -> Job:
    job = Job(None, folder, "", "", "", None, None, result={"title": folder.name, "outcome": "unknown"}, changed=when)
    if (folder / ANSWER).exists():
        try:
            job.result = read_answer(folder)
        except UsageError as error:
            job.result["reason"] = str(error)
        except OSError, ValueError, LookupError, TypeError:
            job.result["reason"] = f"its {ANSWER} cannot be read; run `{command_line('survive')}` again"
        return job
    try:
        meta = json.loads((folder / run_directory.SUMMARY).read_bytes())["meta"]
        job.world, job.command = meta["world"], meta.get("replay", "")
        job.result |= {"title": meta.get("title") or folder.name, "reason": meta.get("problem") or "it is not judged"}
        if (folder / run_directory.VERDICT).exists():
            job.result |= _result(job)
    except OSError, ValueError, LookupError, TypeError:
        job.result["reason"] = f"its files cannot be read; `{command_line('check', folder)}` says why"
    return job


def _result(job: Job) -> dict[str, Any]:
    verdict = json.loads((job.folder / run_directory.VERDICT).read_bytes())
    result = {"outcome": verdict["outcome"], "reason": verdict["reason"], "recorded": True}
    result["report"] = (job.folder / run_directory.REPORT).exists()
    shown = ("check", "subject", "said", "expected", "as_expected", "summary")
    result["checks"] = [{key: check.get(key) for key in shown} for check in verdict["checks"]]
    result["caveats"] = verdict.get("caveats", [])
    if exposed := exposure(from_data(verdict)):
        result["atRisk"] = exposed
    if job.parent is not None:
        first, second = load_run(job.parent.folder), load_run(job.folder)
        replace_file(job.folder / COMPARISON, compare(*first[:2], *second[:2]).encode())
        result["sameUntil"] = same_until(first[0], second[0])
    return result
