"""get and describe: print objects as kubectl does."""

import asyncio
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.cluster.traffic import explain_low_ports, explain_missing_addons
from capstan.cli.kubectl.objects import namespace_options, print_error, scope
from capstan.cli.session import command
from capstan.connection.cluster_folder import suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.manifests.kinds import ResourceTarget, api_kind, resolve, split, with_type_meta
from cluster.api.kinds import Kind
from cluster.api.meta import Object, labels_of, name_of, namespace_of, revision_of
from cluster.base.errors import StatusError, UsageError
from cluster.base.wording import widths_of
from cluster.client.client import Client, WatchOptions

# ── get ──────────────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(frozen=True, slots=True)
class GetOptions:
    """The options of `get`."""

    output: str
    namespace: str
    labels: str
    fields: str
    show_labels: bool
    show_namespace: bool
    headers: bool = True
    label_columns: tuple[str, ...] = ()


@click.command("get")
@click.argument("words", nargs=-1, metavar="KIND [NAME...]")
@namespace_options
@click.option("-A", "--all-namespaces", "everywhere", is_flag=True, help="Look in all namespaces.")
@click.option("-l", "--selector", "labels", default="", help="Only objects with these labels, such as app=web.")
@click.option("--field-selector", "fields", default="", help="Only objects with these fields.")
@click.option("-o", "--output", "output", default="", help="wide, yaml, json or name.")
@click.option("-w", "--watch", "follow", is_flag=True, help="Then print every change.")
@click.option("--show-labels", is_flag=True, help="Add a column with all labels.")
@click.option("-L", "--label-columns", multiple=True, help="Add a column for these labels, such as app,tier.")
@click.option("--no-headers", is_flag=True, help="Leave out the names of columns.")
@click.option("--ignore-not-found", is_flag=True, help="An object that does not exist is no error.")
@command
async def get_command(
    words: tuple[str, ...],
    namespace: str,
    cluster: str,
    **flags: Any,
) -> int:
    """Print objects.

    \b
    get pods -A -o wide          get deploy,svc
    get pod web-0 -o yaml        get deployment/web -w"""
    out.check_format(flags["output"])
    named = split(words)
    everywhere = bool(flags["everywhere"])
    view = GetOptions(
        flags["output"],
        "" if everywhere else namespace,
        flags["labels"],
        flags["fields"],
        flags["show_labels"],
        everywhere,
        not flags["no_headers"],
        tuple(c for text in flags["label_columns"] for c in text.split(",")),
    )
    if everywhere and any(name for _, name in named):
        raise UsageError("a resource cannot be retrieved by name across all namespaces", place="-A")
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        wanted = await resolve(client, words)
        if flags["follow"] and len(wanted) > 1:
            raise UsageError("one kind at a time can be watched", place="-w")
        missing = NotFoundErrors(flags["ignore_not_found"])
        show = _get_whole if view.output in ("yaml", "json", "name") else _get_tables
        seen = await show(client, wanted, view, missing)
        if show is _get_tables and not seen.widths and any(target.kind.key == "Pod" for target in wanted):
            _point_to_members(running)
        if flags["follow"] and not missing.status:
            with running.world.following():
                await _follow(running, wanted[0], view, seen)
        if view.headers and view.output in ("", "wide") and any(target.kind.kind == "Service" for target in wanted):
            explain_low_ports(running)
        if view.headers and view.output in ("", "wide"):
            if running.spec.addresses.private:
                from capstan.cli.cluster.ways_in import explain_ways_in  # other clusters do without this import

                await explain_ways_in(running, wanted, view.namespace, view.labels, view.fields)
            await explain_missing_addons(running, {target.kind.key for target in wanted}, view.namespace)
        return missing.status


def _point_to_members(running: RunningCluster) -> None:
    if running.spec.federation is not None and running.spec.federation.members:
        flags = " or ".join(f"--cluster {name}" for name in running.spec.federation.members)
        print(f"note: a hub runs no pods; for those of a member, use {flags}", file=sys.stderr, flush=True)


@dataclass(slots=True)
class WatchPosition:
    """Where a watch begins: the revision of what was printed, and the widths of its columns."""

    version: str
    widths: list[int] = field(default_factory=list)


class NotFoundErrors:
    """Objects that do not exist: the others are printed first."""

    def __init__(self, ignore: bool) -> None:
        self.status = 0
        self._ignore = ignore
        self._errors: list[StatusError] = []

    def add(self, error: StatusError) -> None:
        """Raises any other error."""
        if error.reason != "NotFound":
            raise error
        if not self._ignore:
            self._errors.append(error)
            self.status = 1

    def print_all(self) -> None:
        for error in self._errors:
            print_error(error)


async def _get_whole(
    client: Client, wanted: list[ResourceTarget], view: GetOptions, missing: NotFoundErrors
) -> WatchPosition:
    """Print objects as data."""
    objects: list[Object] = []
    names: list[str] = []
    version = ""
    for target in wanted:
        if target.name:
            try:
                found = await client.get(api_kind(target.kind), target.name, scope(target.kind, view.namespace))
                objects.append(with_type_meta(target.kind, found))
            except StatusError as error:
                missing.add(error)
        else:
            listed = await client.list(
                api_kind(target.kind), scope(target.kind, view.namespace), labels=view.labels, fields=view.fields
            )
            version = listed.get("metadata", {}).get("resourceVersion", "")
            head = {"apiVersion": target.kind.api_version, "kind": target.kind.kind}
            objects += [with_type_meta(target.kind, {**head, **o}) for o in listed["items"]]
        names += [out.qualified_kind(target.kind)] * (len(objects) - len(names))
    if view.output == "name":
        for name, obj in zip(names, objects, strict=True):
            print(f"{name}/{name_of(obj)}", flush=True)
    elif objects or not wanted[0].name:
        single = len(wanted) == 1 and bool(wanted[0].name)
        _print_whole(objects[0] if single else out.as_list(objects), view)
    missing.print_all()
    return WatchPosition(version or (str(revision_of(objects[0])) if objects else ""))


def _print_whole(value: Object, view: GetOptions) -> None:
    print(out.to_json(value) if view.output == "json" else out.to_yaml(value).rstrip(), flush=True)


async def _get_tables(
    client: Client, wanted: list[ResourceTarget], view: GetOptions, missing: NotFoundErrors
) -> WatchPosition:
    """Print objects as tables, one for each kind."""
    printed, seen = False, WatchPosition("")
    kinds = {api_kind(t.kind): t.kind for t in wanted}
    prefixed = len(kinds) > 1
    for key, kind in kinds.items():
        names = [t.name for t in wanted if t.kind is kind]
        rows: list[list[str]] = []
        columns: list[str] = []
        options: dict[str, Any] = {"wide": view.output == "wide", "labels": view.labels, "fields": view.fields}
        for name in names:
            try:
                table = await client.table(key, scope(kind, view.namespace), name=name, **options)
            except StatusError as error:
                missing.add(error)
                continue
            columns = _columns(table["columns"], kind, view)
            rows += [_row(r, o, kind, view, prefixed) for r, o in zip(table["rows"], table["objects"], strict=True)]
            seen.version = table.get("metadata", {}).get("resourceVersion", "")
        if rows:
            if printed:
                print()
            seen.widths = widths_of([columns, *rows])
            print(out.render_table(columns, rows, header=view.headers), flush=True)
            printed = True
    if not printed and not wanted[0].name:
        print_none_found(view.namespace if any(t.kind.namespaced for t in wanted) else "")
    missing.print_all()
    return seen


def print_none_found(namespace: str) -> None:
    """As kubectl, on standard error."""
    where = f" in {namespace} namespace" if namespace else ""
    print(f"No resources found{where}.", file=sys.stderr, flush=True)


def _columns(columns: Sequence[str], kind: Kind, view: GetOptions) -> list[str]:
    result = ["NAMESPACE", *columns] if view.show_namespace and kind.namespaced else list(columns)
    result += [label.rpartition("/")[2].upper() for label in view.label_columns]
    return [*result, "LABELS"] if view.show_labels else result


def _row(row: Sequence[str], obj: Object, kind: Kind, view: GetOptions, prefixed: bool) -> list[str]:
    cells = list(row)
    if prefixed:
        cells[0] = f"{out.qualified_kind(kind)}/{cells[0]}"
    if view.show_namespace and kind.namespaced:
        cells.insert(0, obj.get("namespace", ""))
    labels = obj.get("labels") or {}
    cells += [labels.get(label, "") for label in view.label_columns]
    if view.show_labels:
        cells.append(",".join(f"{k}={v}" for k, v in sorted(labels.items())) or "<none>")
    return cells


async def _follow(running: RunningCluster, target: ResourceTarget, view: GetOptions, seen: WatchPosition) -> None:
    """Print objects as they change, and resume a broken watch. Raises UsageError when the cluster stops."""
    client = await running.client()
    fields = ",".join(x for x in (view.fields, f"metadata.name={target.name}" if target.name else "") if x)
    namespace = scope(target.kind, view.namespace)
    while True:
        try:
            options: WatchOptions = {"resource_version": seen.version, "labels": view.labels, "fields": fields}
            async with client.watch(api_kind(target.kind), namespace, **options) as events:
                async for event in events:
                    obj = event["object"]
                    seen.version = str(revision_of(obj)) or seen.version
                    if event["type"] != "BOOKMARK":
                        _print_change(target.kind, obj, view, seen, running.world.wall_time())
        except StatusError as error:
            if error.reason not in ("StreamBroken", "ServiceUnavailable", "Timeout", "TooManyRequests"):
                raise
            await asyncio.sleep(0.2)
        if running.world.has_lost_supervisor():
            remedy = f"start it with {suggest(running.folder, 'up')}, and watch again"
            raise UsageError("the cluster has stopped", place=str(running.folder), remedy=remedy, status=1)


def _print_change(kind: Kind, obj: Object, view: GetOptions, seen: WatchPosition, now: float) -> None:
    if view.output == "name":
        print(f"{out.qualified_kind(kind)}/{name_of(obj)}", flush=True)
        return
    if view.output in ("yaml", "json"):
        obj = with_type_meta(kind, obj)
        if view.output == "yaml":
            print("---")
        _print_whole(obj, view)
        return
    from cluster.api.table_convertor import table

    columns, rows = table(kind, [obj], now, view.output == "wide")
    brief = {"namespace": namespace_of(obj), "labels": labels_of(obj)}
    row = _row([str(c) for c in rows[0]], brief, kind, view, False)
    columns = _columns(columns, kind, view)
    header = not seen.widths and view.headers
    seen.widths = widths_of([columns, row], seen.widths)
    print(out.render_table(columns, [row], header=header, least=seen.widths), flush=True)


# ── describe ─────────────────────────────────────────────────────────────────────────────────────────────────


@click.command("describe")
@click.argument("words", nargs=-1, metavar="KIND [NAME...]")
@namespace_options
@click.option("-A", "--all-namespaces", "everywhere", is_flag=True, help="Look in all namespaces.")
@click.option("-l", "--selector", "labels", default="", help="Only objects with these labels, such as app=web.")
@command
async def describe_command(words: tuple[str, ...], namespace: str, everywhere: bool, labels: str, cluster: str) -> int:
    """Print objects in detail, with their events.

    \b
    describe pod web-0
    describe nodes"""
    from capstan.cli.kubectl.describe import describe, known_secrets

    split(words)
    missing = NotFoundErrors(False)
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        first, wanted = True, await resolve(client, words)
        secrets = known_secrets(cluster)
        for target in wanted:
            where = scope(target.kind, "" if everywhere else namespace)
            try:
                found = await _described(client, target, where, labels)
            except StatusError as error:
                missing.add(error)
                continue
            secrets.add_objects(target.kind.kind, found)
            for obj in found:
                print("" if first else "\n\n", end="")
                first = False
                print(await describe(client, target.kind, obj, running.world.wall_time()))
        if first and not missing.status:
            print_none_found("" if everywhere or not wanted[0].kind.namespaced else namespace)
        missing.print_all()
    return missing.status


async def _described(client: Client, target: ResourceTarget, where: str, labels: str) -> list[Object]:
    if target.name:
        return [with_type_meta(target.kind, await client.get(api_kind(target.kind), target.name, where))]
    listed = await client.list(api_kind(target.kind), where, labels=labels)
    return [with_type_meta(target.kind, obj) for obj in listed["items"]]
