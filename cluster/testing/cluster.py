"""A cluster of a test's own, with blocking methods: objects, faults, conditions, and a reset."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Coroutine, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, TypeVar

from cluster._admin.certificates import KUBECONFIG
from cluster._admin.session import STATE, load_spec
from cluster.api.kinds import kind_key
from cluster.client.client import Client, Object
from cluster.errors import UsageError
from cluster.experiments.cluster_setup import wait_nodes_ready
from cluster.experiments.conditions import ConditionEvaluator
from cluster.experiments.context import OBSERVER, RunContext, RunEnvironment
from cluster.experiments.nemesis.action import ActionContext, ActionResult
from cluster.experiments.nemesis.registry import ACTION_FUNCTIONS
from cluster.experiments.observer import Observer
from cluster.experiments.run_log import RunLog
from cluster.experiments.targets import TargetResolver
from cluster.scenario import reader
from cluster.scenario.actions import ACTIONS
from cluster.scenario.model import ClusterShape, Scenario, Step
from cluster.testing import objects
from cluster.testing.baseline import Baseline
from cluster.topology import apiservers
from cluster.world.proc.world import ProcWorld

T = TypeVar("T")
CAPSTAN = (sys.executable, str(Path(__file__).resolve().parents[2] / "launch.py"))
DEFAULTS = ("--masters", "1", "--workers", "2", "--runtime", "simulated")
PATIENCE = 60.0
DAY = 86400.0


class Fault:
    """It lasts until `heal`, the end of its `with` block, or the reset."""

    def __init__(self, cluster: Cluster, result: ActionResult) -> None:
        self.name, self.targets = result.name, result.targets
        self._cluster, self._result = cluster, result

    @property
    def hits(self) -> int:
        """The messages, requests or processes that it has changed: without any it has shown nothing."""
        counts = self._cluster.run(self._cluster.world.fault_counts())
        rows = [*self._result.hits, *(row for rule in self._result.rules for row in counts.get(rule, ()))]
        return sum(hit for source, _, hit, _ in rows if source != OBSERVER)

    def heal(self) -> None:
        self._cluster.run(self._undo())

    async def _undo(self) -> None:
        undo, self._result.undo = self._result.undo, None
        if undo:
            await undo()

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, *error: object) -> None:
        self.heal()


class Cluster:
    """with Cluster(folder, ["--workers", "3"]) as cluster: ...

    `options`: of `up`. The apiserver's refusals are raised as StatusError."""

    world: ProcWorld
    client: Client

    def __init__(self, directory: Path, options: Sequence[str] = ()) -> None:
        self.directory = directory.resolve()
        """Commands find the cluster when they are called here."""
        self.folder = self.directory / STATE / "dev"
        self.kubeconfig = str(self.folder / KUBECONFIG)
        self._options = options
        self._faults: list[Fault] = []

    def __enter__(self) -> Cluster:
        if self.folder.exists():
            raise UsageError("there is a cluster already", place=str(self.folder), remedy="take an empty folder")
        with ExitStack() as stack:
            self._up(stack)
            self._loop = asyncio.new_event_loop()
            stack.callback(self._loop.close)
            thread = threading.Thread(target=self._loop.run_forever, name="capstan", daemon=True)
            thread.start()
            stack.callback(thread.join)
            stack.callback(self._loop.call_soon_threadsafe, self._loop.stop)
            self.world = self.run(ProcWorld.connect(self.folder))
            stack.callback(lambda: self.run(self._disconnect()))
            self.run(self._connect())
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        self._stack.close()

    def _up(self, stack: ExitStack) -> None:
        keeper = subprocess.Popen(  # its stdin ends with this process, even if that is killed
            ["sh", "-c", 'read line; exec "$@"', "sh", *CAPSTAN, "down", "--wipe"],
            cwd=self.directory,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        stack.callback(keeper.communicate, b"\n")
        words = [*CAPSTAN, "up", *DEFAULTS, *self._options, "--name", self.folder.name]
        done = subprocess.run(words, cwd=self.directory, text=True, capture_output=True)
        if done.returncode:
            raise UsageError(done.stderr.strip().removeprefix("error: "), place="up")

    async def _connect(self) -> None:
        spec = load_spec(self.folder)
        shape = ClusterShape(masters=spec.masters, workers=spec.workers, zones=spec.zones, engine=spec.engine)
        scenario, log = Scenario("test", "test", "test", shape=shape), RunLog(self.world.time)
        self._context = RunContext(self.world, scenario, spec, RunEnvironment("proc", spec), 0, log)
        self.client = await self._context.client()
        if len(apiservers(spec)) == 1:  # there is none to fail over to
            self.client.timeout = PATIENCE / 2
        self._baseline = Baseline(self.client)
        await self._baseline.take()

    async def _disconnect(self) -> None:
        await self.world.close()
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """For the coroutines of `client` and `world`, which belong to a loop in another thread."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    def keep(self) -> None:
        """Resets come back to the objects that there are now."""
        self.run(self._baseline.take())

    def reset(self) -> None:
        """Heal, remove new objects whatever their finalizers, and put back those that were changed or deleted."""
        struck = bool(self._faults)
        self.heal()
        self._faults.clear()
        if struck:
            self.run(self.client.with_timeout(PATIENCE).list("Node"))
        self.run(self._baseline.restore(PATIENCE))
        if struck:
            self.run(wait_nodes_ready(self.client, list(self._context.workers), PATIENCE))

    # ── objects ──────────────────────────────────────────────────────────────────────────────────────────────

    def apply(self, given: Object | str | Path) -> Object:
        """Create an object or those of a file or folder, or merge them into what is there. Returns the last."""
        found = [given] if isinstance(given, dict) else objects.read_objects(given)
        return [self._wrote(self.run(objects.apply(self.client, obj))) for obj in found][-1]

    def get(self, kind: str, name: str, namespace: str = "default") -> Object | None:
        kind, namespace = self.run(objects.locate(self.client, kind, namespace))
        return self.run(objects.unless_missing(self.client.get(kind, name, namespace)))

    def list(self, kind: str, namespace: str = "default", labels: str = "") -> Sequence[Object]:
        kind, namespace = self.run(objects.locate(self.client, kind, namespace))
        return [*self.run(self.client.list(kind, namespace, labels=labels))["items"]]

    def delete(self, kind: str, name: str, namespace: str = "default") -> None:
        kind, namespace = self.run(objects.locate(self.client, kind, namespace))
        self._wrote(self.run(self.client.delete(kind, name, namespace)))

    def wait(self, condition: str | Callable[[], Any], within: float = PATIENCE) -> Any:
        """For a condition of scenarios, or until a function returns something, which is returned. AssertionError."""
        __tracebackhide__ = True
        found: Any
        if isinstance(condition, str):
            found = self.run(self._await(self._step({"await": condition}), within))
        else:
            end = time.monotonic() + within
            while not (found := condition()) and time.monotonic() < end:
                time.sleep(objects.POLL_SECONDS)
        if not found:
            raise AssertionError(f"not within {within:g} s: {getattr(condition, '__name__', condition)}")
        return found

    async def _await(self, step: Step, within: float) -> bool | None:
        observer = self._observer()
        try:
            await observer.start()
            return await ConditionEvaluator(observer, TargetResolver(observer)).wait(step.args["condition"], within)
        finally:
            await observer.stop()
            self._context.log.events.clear()

    def _wrote(self, obj: Object) -> Object:
        """No condition is judged on an older view."""
        self._context.wrote(kind_key(obj), obj)
        return obj

    def _observer(self) -> Observer:
        self._context.log.on_operation.clear()
        return Observer(self._context)

    def _step(self, entry: Object) -> Step:
        return reader.entry(json.dumps(entry), self._context.scenario.shape, next(iter(entry))).timeline[0]

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def fault(self, action: str, value: Any, **fields: Any) -> Fault:
        """Any action of scenarios that can be undone: fault("disk", "store-0", way="slow"). `from_` is `from`."""
        possible = [name for name in ACTION_FUNCTIONS if ACTIONS[name].reversible]
        if action not in possible:
            raise UsageError(f"there is no fault {action!r}", remedy=f"one of {', '.join(possible)}")
        fields, known = {name.rstrip("_"): given for name, given in fields.items()}, ACTIONS[action].fields
        for name in fields.keys() - known.keys():
            raise UsageError(f"it has no field {name!r}", place=action, remedy=f"one of {', '.join(known)}")
        self._faults.append(Fault(self, self.run(self._strike(self._step({action: value, **fields})))))
        return self._faults[-1]

    async def _strike(self, step: Step) -> ActionResult:
        observer, rng = self._observer(), self._context.rng(f"fault {len(self._faults)}")
        self._context.deadline = self.world.time() + DAY
        act = ActionContext(self._context, TargetResolver(observer), observer, step, rng)
        return await ACTION_FUNCTIONS[step.action](act)

    def heal(self) -> None:
        for fault in reversed(self._faults):
            fault.heal()

    def kill(self, target: str) -> Fault:
        return self.fault("kill", target)

    def pause(self, target: str) -> Fault:
        return self.fault("pause", target)

    def poweroff(self, machine: str) -> Fault:
        return self.fault("poweroff", machine)

    def isolate(self, target: str, **fields: Any) -> Fault:
        return self.fault("isolate", target, **fields)

    def partition(self, *sides: str, **fields: Any) -> Fault:
        return self.fault("partition", [[side] for side in sides], **fields)

    def delay(self, by: str | float, **fields: Any) -> Fault:
        return self.fault("delay", by, **fields)

    def loss(self, share: str | float, **fields: Any) -> Fault:
        return self.fault("loss", share, **fields)

    def api(self, way: str, **fields: Any) -> Fault:
        """`way`: slow, overloaded, error, stale or missed."""
        return self.fault("api", way, **fields)
