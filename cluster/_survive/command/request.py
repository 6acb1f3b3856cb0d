"""The whole job of `survive`: reads the application, runs its trials, and writes the answer into a folder."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from cluster._base.address_plan import PRIVATE
from cluster._base.errors import UsageError
from cluster._experiments.checkers.numbers import counted
from cluster._library.experiments.pod_network_choice import described
from cluster._library.real_hunt import load
from cluster._survive.application import stand_ins
from cluster._survive.application.intake import take_in
from cluster._survive.application.model import Application
from cluster._survive.application.options import Options
from cluster._survive.application.staging import Stage
from cluster._survive.application.unread import naming_unread
from cluster._survive.command import answer, arguments
from cluster._survive.command.answer import Survival
from cluster._survive.command.arguments import Arguments
from cluster._survive.command.provenance import provenance_of
from cluster._survive.command.settings import NAME
from cluster._survive.command.settings_files import find_settings, read_baseline, tried_by
from cluster._survive.command.study import check, study
from cluster._survive.command.world import choose_pod_network, choose_world, imitated_images
from cluster._survive.patches.editor import Editor
from cluster._survive.report.baseline import Baseline
from cluster._survive.report.unread import Lacked, judged
from cluster._survive.sources import pod_counts
from cluster._survive.sources.output_filter import OutputFilter
from cluster._survive.sources.reading import Sources
from cluster._survive.trials.answer_folder import AnswerFolder
from cluster._survive.trials.executor import Step
from cluster._survive.trials.pool_executor import Means, PoolExecutor

PathLike = str | os.PathLike[str]


def survive(
    *paths: PathLike,
    on: str = "",
    world: str = "",
    urls: Sequence[str] = (),
    within: float | str | None = None,
    timeout: float | str | None = None,
    strict: bool = False,
    faults: Sequence[str] = (),
    skip: Sequence[str] = (),
    namespace: str = "",
    values: Sequence[PathLike] = (),
    settings: Sequence[str] = (),
    seed: int | None = None,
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
    kube_version: str = "",
    api_versions: Sequence[str] = (),
    config: PathLike = "",
    baseline: PathLike = "",
    fail_on: str = "",
    entrances: Sequence[str] = (),
    judge: Sequence[str] = (),
    outside: Sequence[str] = (),
    dask: str = "",
    init: bool = False,
    apps: Sequence[str] = (),
    exclude: Sequence[PathLike] = (),
    second_replicas: Sequence[str] = (),
) -> Survival:
    """Puts an application through what production will do to it, as `capstan survive` does (docs/reference/survive.md).

    `paths` are manifests, kustomize folders or Helm charts; or else `on` names a running cluster. `directory` has the
    `.capstan` with that cluster and with the images. The other arguments are the command's options, where `settings`
    stands for --set and `start_times` for --start-time, and `judge` is a program with its arguments. What is left out
    is taken from `survive.yaml`, if there is one. `on_progress` is called after each run. Setting `cancel` raises
    KeyboardInterrupt here.

    Raises UsageError if the application cannot be read, does not start, or has a Service that never answers."""
    given = Arguments(
        paths=[os.fspath(path) for path in paths],
        on=on,
        world=world,
        urls=urls,
        within=within,
        timeout=timeout,
        strict=strict,
        faults=faults,
        skip=skip,
        namespace=namespace,
        values=values,
        settings=settings,
        seed=seed,
        jobs=jobs,
        pod_network=pod_network,
        zones=zones,
        nodes=nodes,
        start_times=start_times,
        release=release,
        kube_version=kube_version,
        api_versions=api_versions,
        fail_on=fail_on,
        entrances=entrances,
        judge=judge,
        outside=outside,
        dask=dask,
        apps=apps,
        exclude=exclude,
        second_replicas=second_replicas,
        config=os.fspath(config),
        baseline=os.fspath(baseline) if baseline else "",
        init=init,
        out=None if out is None else Path(out),
    )
    return _answer(given, Path(directory).absolute(), on_progress, cancel)


def _answer(
    given: Arguments, home: Path, on_progress: Callable[[Step], None] | None, cancel: threading.Event | None
) -> Survival:
    output = OutputFilter()
    with output.masking_errors(), ExitStack() as stack:
        output.secrets.add(given.paths, given.values, given.outside, given.dask)  # each may hold a password
        given.check()
        if given.init and os.path.lexists(NAME):
            raise UsageError("it exists already, and is left as it is", place=NAME, remedy="leave out --init")
        stated = find_settings(given.config or ("none" if given.init else ""), given.paths, output)
        earlier = read_baseline(given.baseline) if given.baseline else None
        sources, options = given.sources(stated, output), given.options(stated)
        if earlier:
            sources = replace(sources, tried_before=partial(tried_by, earlier, sources.scope))
        output.learn_options(options, sources.settings)
        found = _in_cluster(given, sources, options, home) if given.on else _in_files(sources, options, home, earlier)
        options = _for_its_world(found.options, sources.notes, given.dask)
        if options.world == "proc":
            options = replace(options, imitated=imitated_images(found.application, home))
        with naming_unread(found.application.unread):
            check(found.application, options, earlier)
        variables = arguments.variables_for(options, stated)
        output.secrets.add_values([*stated.variables.values(), *variables.values()])
        provenance = provenance_of(found.application, options, sources, stated)
        means = Means(home, options.world == "proc", found.cluster, given.jobs, given.dask, variables)
        folder = stack.enter_context(closing(AnswerFolder(home, given.out)))
        with closing(PoolExecutor(means, folder, output, on_progress, cancel)) as executor:
            editor = None if given.on else Editor(sources, found.application)
            survival = study(found.application, options, executor, found.stage, earlier, editor, provenance)
        notes = _all_notes([*sources.notes, *survival.notes], stated.place, executor.spoiled)
        survival = replace(survival, other_productions=tuple(sources.not_chosen), undeclared=tuple(sources.undeclared))
        survival = output.masked(replace(survival, folder=folder.path, notes=notes, files=dict(sources.files)))
        survival = replace(survival, files_with_secrets=tuple(sorted(output.files_with_secrets)))
        answer.write(survival, folder)
        if given.init:
            given.write_first_settings(survival, found.application, output)
    return Survival.of(survival)


async def survive_in_cluster(where: Path, **options: Any) -> Survival:
    """Returns the answer for the cluster in the folder `where`. `options` are further arguments of `survive`.

    The work has a thread of its own, which also calls `on_progress`. If this is cancelled, it ends only after the fault
    that is under way has been undone."""
    cancel = threading.Event()

    def work() -> Survival:
        try:
            return survive(on=where.name, directory=where.parent.parent, cancel=cancel, **options)
        except KeyboardInterrupt:  # in a task, this would end the whole loop
            raise InterruptedError("survive was interrupted") from None

    done = asyncio.get_running_loop().run_in_executor(None, work)
    try:
        return await asyncio.shield(done)
    except asyncio.CancelledError:
        cancel.set()
        await asyncio.gather(done, return_exceptions=True)
        raise


def _all_notes(notes: list[str], settings_file: str, spoiled: int) -> tuple[str, ...]:
    if settings_file:
        notes.insert(0, f"What the options left open was read from {settings_file}.")
    if spoiled:
        notes.insert(
            0, f"This machine was overloaded in {counted(spoiled, 'run')}, which did not count; {load.REMEDY}."
        )
    return tuple(notes)


@dataclass(frozen=True, slots=True)
class _Found:
    """An application with the options for it. `cluster` and `stage` are those of a cluster in which it is up."""

    application: Application
    options: Options
    cluster: Path | None = None
    stage: Stage | None = None


def _in_files(sources: Sources, options: Options, home: Path, earlier: Baseline | None) -> _Found:
    if not sources.paths:
        remedy = "name manifests, a kustomize folder or a Helm chart, or a running cluster with --cluster"
        raise UsageError("there is no application to try", place="survive", remedy=remedy)
    application, changes = take_in(sources.read())
    pod_counts.check(application)
    scope, lacked = sources.scope, earlier.lacked if earlier else Lacked()
    of_objects = [scope.located(part) for part in application.unread if not scope.excludes_part(part)]
    present = [application.title_of(ref) for ref, _ in application.templates()]
    application.unread = [judged(part, options, lacked, present) for part in (*sources.unread, *of_objects)]
    stand_ins.refuse_deleted_hooks(application, sources.deleted_hooks)
    world, costs = choose_world(application, options.world, home)
    pod_network, remarks = choose_pod_network(options.pod_network, world)
    sources.notes.extend([*scope.notes(), *changes, *costs, *remarks])
    if options.start_times and world != "sim":
        sources.notes.append("The times to start had no effect, because real programs take their own time.")
    return _Found(application, replace(options, world=world, pod_network=pod_network))


def _in_cluster(given: Arguments, sources: Sources, options: Options, home: Path) -> _Found:
    from cluster._experiments.execution.cluster_setup import check_pod_network_fits
    from cluster._library.connection.loops import ThreadLoop
    from cluster._library.connection.session import nearest
    from cluster._library.experiments.runs import spec_to_run_on
    from cluster._survive.sources import running_cluster

    given.check_for_cluster()
    where = nearest(options.on, home)
    spec = spec_to_run_on(where)
    check_pod_network_fits(given.pod_network, spec, "--pod-network")
    sources.notes.append(described(spec.pod_network))
    # What survive.yaml says of the manifests and of a usual cluster is not about this one.
    options = replace(options, pod_network=spec.pod_network, zones=0, nodes=0, start_times={})
    with closing(ThreadLoop()) as loop:
        manifests, stage = loop.run(running_cluster.read_cluster(where, given.namespace, sources.notes))
    sources.output.secrets.add([manifest.object for manifest in manifests])
    application = Application(manifests)
    skipped = (*options.skipped, *running_cluster.services_of_others(application))
    options = replace(options, world="proc", skipped=skipped, stamp=str(time.time_ns()))
    return _Found(application, options, where, stage)


def _for_its_world(options: Options, notes: list[str], dask: str) -> Options:
    """Returns the options without what this world cannot do, and says so. The simulator runs no command of anyone's."""
    if options.world == "sim":
        unused = {
            "Your judge was not run": options.judge,
            "No dependency outside of the cluster was tried": options.outside,
            "No answer to the requests that you have stated was checked": any(
                stated.request for stated in options.services.values()
            ),
        }
        notes.extend(f"{what}, because the simulator runs no programs." for what, given in unused.items() if given)
        return replace(options, judge=None, outside=())
    if options.outside and options.pod_network != PRIVATE:
        remedy = "use the pod network `private`"
        raise UsageError("on `loopback`, no fault reaches a way out of the cluster", place="--outside", remedy=remedy)
    if dask and (options.judge or options.outside):
        remedy = "leave out --dask, or the judge and the dependencies outside of the cluster"
        raise UsageError("its workers would lack what only this machine has", place="--dask", remedy=remedy)
    if any(stated.needs is not None for stated in options.services.values()):
        notes.append("`needs` had no effect, because real containers show which Services they call.")
    return options
