"""Prepares the sweep of each record when a run has ended, or says why there can be none."""

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from capstan.checkers.application import application_of, without_addons
from capstan.checkers.inventory import Inventory, SeenPod
from capstan.checkers.validity.own_clients import unanswered_at_last
from capstan.crash_states import bundle
from capstan.crash_states.folder import StateFolder
from capstan.crash_states.judge import History, Judge
from capstan.crash_states.next_write import RULES
from capstan.crash_states.plan import Plan
from capstan.crash_states.recovery import Place, Reader, RecoveringPod
from capstan.crash_states.search import Found, Limits, Search
from capstan.crash_states.trial import Trials, Unjudged, may_have_written
from capstan.execution.context import RunContext
from capstan.execution.recordings import Recording
from capstan.history.crash_states import BUNDLES, Sweep
from capstan.history.record import FINAL_MODE
from capstan.history.run import Run
from capstan.history.secrets.values import Secrets
from capstan.scenario.actions import CRASH_POINT_TIMEOUT
from capstan.scenario.crash_states import bundle_of
from capstan.scenario.model import Workload
from capstan.workloads.own.operations import Request
from cluster.api import meta, views
from cluster.base.errors import StatusError, UsageError
from cluster.config.node_hosts import kubelet_of
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.record import Record, offset_of

_REPORT_EVERY = 10.0


async def sweep_all(context: RunContext, run: Run, secrets: Secrets, sweeps: list[Sweep]) -> None:
    """Adds a sweep for each recording, and fills it. So `sweeps` has what was found, also after an interruption."""
    sweeps += [Sweep(each.pod, each.step.place, order=each.step.args["order"]) for each in context.recordings]
    inventory = Inventory(run)
    for recording, sweep in zip(context.recordings, sweeps, strict=True):
        began = context.log.now()
        try:
            await _Sweeper(context, run, inventory, secrets, recording, sweep).run()
        except (Unjudged, StatusError, UsageError) as error:
            sweep.problem = secrets.in_text(str(error))
        except OSError as error:
            sweep.problem = f"a state cannot be written: {error.strerror or error}"
        finally:
            sweep.seconds = context.log.now() - began
            remove_tree(recording.folder)


class _Sweeper:
    def __init__(
        self, context: RunContext, run: Run, inventory: Inventory, secrets: Secrets, recording: Recording, sweep: Sweep
    ) -> None:
        self._context, self._run, self._inventory, self._secrets = context, run, inventory, secrets
        self._recording, self._sweep = recording, sweep
        self._within = recording.step.time_limit or CRASH_POINT_TIMEOUT
        self._reported = context.log.now()

    async def run(self) -> None:
        sweep, pod = self._sweep, self._seen(self._recording.pod)
        readers = list(self._readers(pod))
        sweep.workloads = [each.label for each in readers]
        sweep.without_write = [each.label for each in readers if each.workload.type not in RULES]
        if self._recording.problem:
            raise Unjudged(self._recording.problem)
        if not readers:
            raise Unjudged("no workload with a `client` has reached it")
        judge = Judge(self._context.scenario, self._run.meta, {each.label: each.workload.type for each in readers})
        self._keep_checks_that_hold(judge)
        if self._recording.step.args["state"]:
            await self._replay(pod, readers, judge)
        else:
            await self._search(self._trials(pod, readers, judge), judge)

    def _seen(self, name: str) -> SeenPod:
        pod = next((each for each in reversed(self._inventory.pods) if each.name == name), None)
        if pod is None or not views.pod_ready(pod.object) or meta.deleting(pod.object):
            raise Unjudged(f"pod {name} is not Ready at the end of the run")
        return pod

    def _trials(self, pod: SeenPod, readers: Sequence[Reader], judge: Judge) -> Trials:
        kubelet = kubelet_of(pod.node)
        return Trials(self._sweep, RecoveringPod(self._context, pod.name, kubelet, readers), judge)

    # ── the readers and the checks ───────────────────────────────────────────────────────────────────────────

    def _readers(self, pod: SeenPod) -> Iterator[Reader]:
        for workload in self._context.scenario.workloads:
            label = workload.name or workload.type
            application = without_addons(application_of(self._run, [label], self._inventory))
            if not workload.runs_program or pod.name not in application.pods:
                continue
            others = [each for each in application.members if each.name != pod.name and each.until == pod.until]
            if sharing := next((each for each in others if each.group == pod.group or _has_claim(each)), None):
                text = f"its data is not its own, since pod {sharing.name} of its application keeps some too"
                raise Unjudged(f"{text}; cut the power of such a system with `n` and `upTo`")
            yield self._reader(workload, label)

    def _reader(self, workload: Workload, label: str) -> Reader:
        assert workload.client is not None
        own = [o for o in self._run.operations if o.workload == label]
        finals = [o for o in own if o.mode == FINAL_MODE and o.outcome == "ok"]
        if not finals:
            why = unanswered_at_last(self._run, label)
            raise Unjudged(why or f"the workload {label} has no final reads; use another type, or give it some")
        requests = [Request(o.kind, o.key, o.value) for o in finals if o.client == finals[0].client]
        reader = Reader(workload, own[0].site, requests=requests if workload.type == "custom" else ())
        if workload.client.pod is None:
            return reader
        homes = [each.pod for each in self._run.contacts if each.workload == label and not each.address]
        home = self._seen(self._recording.pod if self._recording.pod in homes else homes[-1]).object
        container = workload.client.container or views.containers(home)[0]["name"]
        return replace(reader, container=f"{meta.uid_of(home)}/{container}/")

    def _keep_checks_that_hold(self, judge: Judge) -> None:
        """A check that the run violates without any power cut would blame every state."""
        own = [o for o in self._run.operations if o.workload in self._sweep.workloads]
        findings = judge.findings(own)
        if wrong := next((each for each in findings if each.outcome == "violated"), None):
            raise Unjudged(f"{wrong.check} is violated even without a power cut")
        if not findings:
            raise Unjudged("no check judges its data; add one, such as `own`")
        self._sweep.checks = list(dict.fromkeys(each.check for each in judge.checks))
        self._sweep.sees_losses, self._sweep.may_lose = judge.sees_losses, judge.may_lose

    # ── a record ─────────────────────────────────────────────────────────────────────────────────────────────

    async def _search(self, trials: Trials, judge: Judge) -> None:
        sweep, recording, args = self._sweep, self._recording, self._recording.step.args
        record, rng = Record(recording.record), self._context.rng(f"states/{recording.folder.name}")
        plan, offset = Plan(record, rng), offset_of(self._context.log.now)
        sweep.calls, sweep.pairs = plan.calls, len(plan.pairs)
        sweep.removals = sum(count for pair, count in plan.pairs.items() if pair.kind in ("rename", "remove"))
        taken = record.taken_as_durable(with_names=args["order"] != "ext4")
        sweep.taken_as_durable, sweep.example_of_taken = len(taken), next(iter(taken), "")
        history = History([o for o in self._run.operations if o.workload in sweep.workloads])
        during = (o for o in history.operations if recording.since < o.end < recording.until)
        sweep.writes = sum(map(may_have_written, during))
        if not sweep.writes:
            raise Unjudged("no write was acknowledged during the record; give `record` more time")
        if not plan.calls:
            text = "it has made no call on its volumes while it acknowledged writes"
            raise Unjudged(f"{text}; compare the `mountPath` with the folder of its data, or record for longer")
        limits = Limits(args["states"], args["search"], self._within, args["order"] == "ext4")
        search = Search(sweep, trials, history, limits, recording.folder / "scratch")
        search.offset, search.on_progress = offset, self._report
        search.publish = self._publisher(trials, judge)
        await search.run(record, plan, rng)

    def _report(self) -> None:
        log, sweep = self._context.log, self._sweep
        if log.now() >= self._reported + _REPORT_EVERY:
            self._reported = log.now()
            log.report_progress(f"states of pod {sweep.pod}: {sweep.tried} tried, {sweep.failed} failed")

    def _publisher(self, trials: Trials, judge: Judge) -> Callable[[Found], None]:
        context, secrets = self._context, self._secrets
        programs = [_program(each, secrets) for each in views.containers(self._seen(self._sweep.pod).object)]

        def publish(found: Found) -> None:
            finding, disk = found.finding, found.case.disk
            finding.harm = secrets.in_text(finding.harm)
            finding.bundle = finding.bundle or f"{BUNDLES}/{next(context.bundle_numbers)}"
            place, folder = Path(context.environment.place, finding.bundle), self._recording.folder / "bundle"
            files = StateFolder(folder)
            archives = {bundle.BEFORE: found.case._replace(state=()), bundle.AFTER: found.case}
            if found.case.first is not None:
                archives[bundle.FIRST_CUT] = found.case.first
            for name, case in archives.items():
                files.write(case.disk, case.state)
                bundle.pack(folder, place / name, is_private=bool(secrets))
            remove_tree(folder)
            output = {name: list(map(secrets.in_text, lines)) for name, lines in found.attempt.output.items()}
            history = [replace(o, error=secrets.in_text(o.error)) for o in found.history]
            mounts = {name: volume.mount for name, volume in disk.volumes.items()}
            requests = {each.label: each.requests for each in trials.pod.readers}
            evidence = bundle.Evidence(
                self._sweep.pod, finding, found.cuts, mounts, history, output, requests, programs
            )
            bundle.write(place, evidence, context.scenario, self._recording.step, judge.checks)
            context.log.report_progress(f"states of pod {self._sweep.pod}: {finding.bundle}: {finding.harm}")

        return publish

    # ── a bundle ─────────────────────────────────────────────────────────────────────────────────────────────

    async def _replay(self, pod: SeenPod, readers: Sequence[Reader], judge: Judge) -> None:
        sweep, source = self._sweep, bundle_of(self._recording.step)
        sweep.is_replay, stored = True, bundle.read(source)
        if strange := {o.workload for o in stored.history} - set(sweep.workloads):
            raise Unjudged(f"the bundle has operations of the workload {min(strange)}, which does not reach the pod")
        trials = self._trials(pod, [replace(r, requests=stored.requests.get(r.label, ())) for r in readers], judge)
        folder = self._recording.folder / "volumes"
        place = Place(folder, await asyncio.to_thread(bundle.unpack, source / bundle.AFTER, folder))
        attempt = await trials.recover(place, stored.history, self._within, is_judged=True, writes=True)
        sweep.states, sweep.written, sweep.ending = 1, int(attempt.has_written), "exhausted"
        if attempt.harm is not None:
            harm = self._secrets.in_text(attempt.harm.text)
            sweep.failed, sweep.findings = 1, [replace(stored.finding, harm=harm, kind=attempt.harm.kind)]
        elif attempt.doubt is not None:
            raise Unjudged(attempt.doubt.text)


def _program(container: Mapping[str, Any], secrets: Secrets) -> bundle.Program:
    command, args = (secrets.in_data(container.get(name) or []) for name in ("command", "args"))
    return bundle.Program(container["name"], container["image"], command, args)


def _has_claim(pod: SeenPod) -> bool:
    lasting = ("persistentVolumeClaim", "ephemeral", "hostPath")
    return any(kind in volume for volume in pod.object["spec"].get("volumes") or () for kind in lasting)
