"""The whole job of `survive`: reads the application, runs its trials, and writes the answer into a folder."""

from __future__ import annotations

import json
import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path

from cluster._base.durable import replace_file
from cluster._base.errors import UsageError
from cluster._base.program import program
from cluster._base.state_folder import RUNS, STATE, make_output_folder
from cluster._base.units import parse_duration
from cluster._entrances.admin.pod_network_choice import described
from cluster._entrances.admin.run_folders import new_folder
from cluster._entrances.admin.session import nearest
from cluster._entrances.admin.survive.answer import Survival
from cluster._entrances.admin.survive.sources import Sources
from cluster._entrances.admin.survive.workers import Order, Workers
from cluster._entrances.admin.survive.world import choose_pod_network, choose_world, imitated_images
from cluster._experiments.scenario.components import check_pod_network
from cluster._experiments.survival import layout, records, stand_ins
from cluster._experiments.survival.application import Application
from cluster._experiments.survival.bench import Step
from cluster._experiments.survival.intake import take_in
from cluster._experiments.survival.observation import Observation
from cluster._experiments.survival.options import Options
from cluster._experiments.survival.staging import Stage
from cluster._experiments.survival.study import study
from cluster._experiments.survival.topology import MOST_NODES, MOST_ZONES
from cluster._experiments.survival.trials import FIRST, Trial, to_yaml

PathLike = str | os.PathLike[str]
JSON, JUNIT, MARKDOWN = "survive.json", "junit.xml", "summary.md"
_MOST_JOBS = 64
_LONGEST, _LONGEST_START = 3600.0, 600.0


def survive(
    *paths: PathLike,
    on: str = "",
    world: str = "",
    urls: Sequence[str] = (),
    within: float | str = 10.0,
    timeout: float | str = 3.0,
    strict: bool = False,
    faults: Sequence[str] = (),
    skip: Sequence[str] = (),
    namespace: str = "",
    values: Sequence[PathLike] = (),
    settings: Sequence[str] = (),
    seed: int = 0,
    jobs: int = 0,
    out: PathLike | None = None,
    directory: PathLike = ".",
    on_progress: Callable[[Step], None] | None = None,
    cancel: threading.Event | None = None,
    pod_network: str = "",
    zones: int = 0,
    nodes: int = 0,
    start_times: Sequence[str] = (),
    release: str = "",
) -> Survival:
    """Puts an application through what production will do to it, as `capstan survive` does (docs/reference/survive.md).

    `paths` are manifests, kustomize folders or Helm charts; or else `on` names a running cluster. `directory` has the
    `.capstan` with that cluster and with the images. The other arguments are the command's options, where `settings`
    stands for --set and `start_times` for --start-time. `on_progress` is called after each run.
    Setting `cancel` raises KeyboardInterrupt here.

    Raises UsageError if the application cannot be read, does not start, or has a Service that never answers."""
    lists = {"urls": urls, "faults": faults, "skip": skip, "values": values, "settings": settings}
    for name, given in {**lists, "start_times": start_times}.items():
        if isinstance(given, str):
            raise UsageError(f"{name}={given!r} is not a list", place="survive", remedy=f"{name}=[{given!r}]")
    counts = (("--jobs", jobs, _MOST_JOBS), ("--zones", zones, MOST_ZONES), ("--nodes", nodes, MOST_NODES))
    for option, count, most in counts:
        if not 0 <= count <= most:
            raise UsageError(f"{count} is not possible", place=option, remedy=f"1 to {most}")
    limits = _seconds(within, "--within"), _seconds(timeout, "--timeout")
    check_pod_network(pod_network)
    options = Options(
        world, *limits, strict, tuple(faults), tuple(urls), tuple(skip), seed, on, pod_network=pod_network
    )
    options = replace(options, zones=zones, nodes=nodes, start_times=_start_times(start_times))
    home = Path(directory).absolute()
    names, value_files = [os.fspath(path) for path in paths], [os.fspath(file) for file in values]
    sources = Sources(names, namespace or "default", value_files, settings, release)
    found = _in_cluster(sources, options, home, namespace) if on else _in_files(sources, options, home)
    size = jobs or _jobs(found.options.world)
    with closing(Workers(size, home, cancel)) as workers:
        bench = _Bench(workers, home, None if out is None else Path(out), found.cluster, on_progress)
        if found.options.world == "sim":
            workers.warm_up()
        survival = study(found.application, found.options, bench, found.stage)
    notes = (*sources.notes, *survival.notes)
    survival = replace(survival, folder=bench.folder, notes=notes, files=dict(sources.files))
    bench.keep(JUNIT, records.junit(survival))
    bench.keep(MARKDOWN, layout.markdown(survival))
    bench.keep(JSON, json.dumps(records.to_data(survival), indent=1) + "\n")
    return Survival.of(survival)


@dataclass(frozen=True, slots=True)
class _Found:
    """An application with the options for it. `cluster` and `stage` are those of a cluster in which it is up."""

    application: Application
    options: Options
    cluster: Path | None = None
    stage: Stage | None = None


def _in_files(sources: Sources, options: Options, home: Path) -> _Found:
    if not sources.paths:
        remedy = "name manifests, a kustomize folder or a Helm chart, or a running cluster with --cluster"
        raise UsageError("there is no application to try", place="survive", remedy=remedy)
    application, changes = take_in(sources.read())
    stand_ins.refuse_deleted_hooks(application, sources.deleted_hooks)
    world = choose_world(application, options.world, home)
    pod_network, remarks = choose_pod_network(options.pod_network, world.name)
    sources.notes.extend([*changes, *world.notes, *remarks])
    if options.start_times and world.name != "sim":
        sources.notes.append("--start-time had no effect, because real programs take their own time.")
    return _Found(application, replace(options, world=world.name, pod_network=pod_network, imitated=world.imitated))


def _in_cluster(sources: Sources, options: Options, home: Path, namespace: str) -> _Found:
    from cluster._entrances.admin.loops import ThreadLoop
    from cluster._entrances.admin.runs import spec_to_run_on
    from cluster._entrances.admin.survive import standing  # a slow import that manifests do without
    from cluster._experiments.execution.cluster_setup import check_pod_network_fits

    if options.zones or options.nodes or options.start_times:
        remedy = "leave out --zones, --nodes and --start-time"
        raise UsageError("a running cluster has its own nodes and programs", place="--cluster", remedy=remedy)
    if sources.paths or sources.values or sources.settings or sources.release:
        remedy = "apply the manifests to the cluster first and leave them out here, or leave out --cluster"
        raise UsageError("takes the application from the cluster, and not from files", place="--cluster", remedy=remedy)
    if options.world not in ("", "proc"):
        raise UsageError("a running cluster is not simulated", place="--cluster", remedy="leave out --world")
    where = nearest(options.on, home)
    spec = spec_to_run_on(where)
    check_pod_network_fits(options.pod_network, spec, "--pod-network")
    sources.notes.append(described(spec.pod_network))
    options = replace(options, pod_network=spec.pod_network)
    with closing(ThreadLoop()) as loop:
        manifests, stage = loop.run(standing.read_cluster(where, namespace, sources.notes))
    application = Application(manifests)
    skipped = (*options.skipped, *standing.services_of_others(application))
    options = replace(options, world="proc", skipped=skipped, stamp=str(time.time_ns()))
    return _Found(application, replace(options, imitated=imitated_images(application, home)), where, stage)


def _start_times(given: Sequence[str]) -> dict[str, float]:
    """Returns the seconds by the names of workloads, from texts such as "20s" and "api=1m"."""
    times = {}
    for text in given:
        name, _, duration = text.rpartition("=")
        times[name] = parse_duration(duration, place="--start-time")
        if times[name] > _LONGEST_START:
            raise UsageError(f"{duration} is not possible", place="--start-time", remedy="10m at most")
    return times


def _seconds(given: float | str, place: str) -> float:
    seconds = parse_duration(given, place=place)
    if not 0.1 <= seconds <= _LONGEST:
        raise UsageError(f"{given} is not possible", place=place, remedy="100ms to 1h")
    return seconds


def _jobs(world: str) -> int:
    """A simulated run uses one core. A cluster of processes mostly waits, but its requests fail if it is starved."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(8, cores if world == "sim" else cores + cores // 2)


class _Bench:
    """Runs a study's trials, and keeps its files. The folder is made when the first file is written."""

    def __init__(
        self,
        workers: Workers,
        home: Path,
        out: Path | None,
        cluster: Path | None,
        on_progress: Callable[[Step], None] | None,
    ) -> None:
        if out is not None and out.exists() and (not out.is_dir() or any(out.iterdir())):
            raise UsageError("it exists already, and is not an empty folder", place=str(out), remedy="name a new one")
        self._workers, self._home, self._out, self._cluster = workers, home, out, cluster
        self._on_progress = on_progress
        self._folder: Path | None = None

    @property
    def folder(self) -> Path:
        if self._folder is None and self._out is not None:
            make_output_folder(self._out.absolute())
        self._folder = self._folder or (self._out or new_folder(self._home / STATE / RUNS, "survive")).absolute()
        return self._folder

    def keep(self, name: str, text: str) -> None:
        mode = 0o644 if name in (JSON, JUNIT, MARKDOWN) else 0o600  # the others may hold the application's Secrets
        replace_file(self.folder / name, text.encode(), mode, sync=False)

    def perform(self, trials: Sequence[Trial]) -> Iterator[tuple[Trial, Observation]]:
        orders = [
            Order(
                each.name,
                to_yaml(each.document),
                self.folder,
                self._cluster if each.is_running else None,
                program(),
                explains=each.name == FIRST,
            )
            for each in trials
        ]
        return ((trials[number], seen) for number, seen in self._workers.perform(orders))

    def report(self, step: Step) -> None:
        if self._on_progress is not None:
            self._on_progress(step)
