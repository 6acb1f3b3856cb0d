"""apply, create, delete, label: change objects as kubectl does."""

import asyncio
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any

import click

from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.running_cluster import RunningCluster
from capstan.manifests.apply import apply_object, in_namespace
from capstan.manifests.batches import batches
from capstan.manifests.kinds import BUILT_IN, api_kind, load_kind_table, resolve, split
from cluster.api.kinds import Kind, may_be_custom
from cluster.api.meta import Object, labels_of, name_of, namespace_of, uid_of
from cluster.base.backoff import Backoff
from cluster.base.documents import remedies
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client, strict_validation

if TYPE_CHECKING:
    from capstan.manifests.kind_resolver import KindResolver
    from capstan.manifests.manifests import Document


def namespace_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Adds `-n`. As with kubectl an empty word, such as an unset variable gives, is `default` and never "all"."""
    return click.option(
        "-n",
        "--namespace",
        default="default",
        show_default=True,
        callback=lambda context, option, value: value or "default",
        help="Namespace of the objects.",
    )(function)


def file_option(function: Callable[..., Any]) -> Callable[..., Any]:
    text = "File or folder with manifests, or - for standard input."
    return click.option("-f", "--filename", "files", multiple=True, help=text)(function)


def scope(kind: Kind, namespace: str) -> str:
    return namespace if kind.namespaced else ""


# ── create, apply ────────────────────────────────────────────────────────────────────────────────────────────


async def _each(found: Sequence[Document], doing: str, work: Callable[[Object], Awaitable[str]]) -> int:
    """Print one line for each object, in order. Returns the exit status: 1 if there was an error."""
    status = 0
    for batch in batches(found):
        results = await asyncio.gather(*(work(document.object) for document in batch), return_exceptions=True)
        for document, result in zip(batch, results, strict=True):
            status |= _print_result(document, result, doing)
    return status


def _print_result(document: Document, result: str | BaseException, doing: str) -> int:
    if isinstance(result, str):
        print(result, flush=True)
        return 0
    if isinstance(result, StatusError):
        causes = result.details.get("causes") or [{}]
        field = str(causes[0].get("field") or "metadata.name")
        where = f'error when {doing} "{document.place_of(field)}"' if document.file else ""
        print_error(result, where, remedies.for_refusal(result.message))
    elif isinstance(result, UsageError):
        print(f'error: error when {doing} "{document.place_of("kind")}": {result}', file=sys.stderr, flush=True)
    else:
        raise result
    return 1


def print_error(error: StatusError, doing: str = "", remedy: str = "") -> None:
    """Print the error of one object; the others go on."""
    from capstan.cli.main import describe_error

    print(describe_error(error, doing) + (f"; {remedy}" if remedy else ""), file=sys.stderr, flush=True)


DRY_RUNS = {"none": "", "client": " (dry run)", "server": " (server dry run)"}


def _check_dry_run(value: str) -> str:
    if value not in DRY_RUNS:
        raise UsageError(f"{value!r} is not possible", place="--dry-run", remedy="none, client or server")
    return value


def change_options(function: Callable[..., Any]) -> Callable[..., Any]:
    for option in (
        click.option("--dry-run", default="none", show_default=True, help="Change nothing: none, client or server."),
        click.option("-o", "--output", "output", default="", help="Print the resulting objects: yaml, json or name."),
    ):
        function = option(function)
    return function


def _result_text(kind: Kind, obj: Object, what: str, output: str, dry_run: str) -> str:
    """The line for one object, or the object itself."""
    obj = {**obj, "apiVersion": kind.api_version, "kind": kind.kind}
    if output in ("yaml", "json"):
        return ("---\n" + out.to_yaml(obj).rstrip()) if output == "yaml" else out.to_json(obj)
    return f"{out.qualified_kind(kind)}/{obj['metadata'].get('name', '')}" + (
        "" if output == "name" else f" {what}{DRY_RUNS[dry_run]}"
    )


@click.command("apply")
@file_option
@namespace_options
@change_options
@command
async def apply_command(files: tuple[str, ...], namespace: str, dry_run: str, output: str, cluster: str) -> int:
    """Create or change objects from files.

    \b
    apply -f web.yaml
    apply -f manifests/ --dry-run=server"""
    from capstan.manifests.kind_resolver import definitions_first
    from capstan.manifests.manifests import documents

    if not files:
        raise UsageError("what to apply is missing", place="apply", remedy="apply -f FILE")
    out.check_format(output)
    _check_dry_run(dry_run)
    found = documents(files)
    for document in found:
        if not document.object["metadata"].get("name"):
            place = document.place_of("metadata")
            raise UsageError("metadata.name: Required value: apply needs a name", place=place, remedy="or use `create`")
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        kinds = await _kinds(client, found)

        async def apply(obj: Object) -> str:
            if dry_run == "client":
                kind = kinds.expected(obj)
                return _result_text(kind, in_namespace(kind, obj, namespace), "configured", output, dry_run)
            kind = await kinds.kind(obj)
            what, done = await apply_object(client, kind, in_namespace(kind, obj, namespace), dry_run == "server")
            return _result_text(kind, done, what, output, dry_run)

        status = await _each(definitions_first(found), "applying", apply)
        await _warn_of_unenforced(running, found)
        return status


async def _warn_of_unenforced(running: RunningCluster, found: Sequence[Document]) -> None:
    if any(document.object.get("kind") == "NetworkPolicy" for document in found):
        from capstan.connection.policies import NOT_ENFORCED, REMEDY, why_not_enforced

        for why in await why_not_enforced(running.folder):
            print(f"Warning: {NOT_ENFORCED}: {why}; {REMEDY}", file=sys.stderr)


async def _kinds(client: Client, found: Sequence[Document]) -> KindResolver:
    from capstan.manifests.kind_resolver import KindResolver

    return await KindResolver.load(client, found)


@click.command("create")
@click.argument("words", nargs=-1, metavar="KIND [NAME...]")
@file_option
@namespace_options
@click.option("--image", default="", help="Image of a deployment.")
@click.option("--replicas", default=1, show_default=True, help="Replicas of a deployment.")
@click.option("--from-literal", "literals", multiple=True, help="KEY=VALUE of a configmap or secret; may be repeated.")
@change_options
@command
async def create_command(
    words: tuple[str, ...], files: tuple[str, ...], namespace: str, cluster: str, **flags: Any
) -> int:
    """Create objects from files, or one by its kind and name.

    \b
    create -f web.yaml
    create deployment web --image=nginx --replicas=2
    create namespace test
    create configmap settings --from-literal=colour=blue
    create secret generic login --from-literal=password=1234"""
    from capstan.cli.kubectl.generators import generate
    from capstan.manifests.kind_resolver import definitions_first
    from capstan.manifests.manifests import documents, made

    dry, output = _check_dry_run(flags.pop("dry_run")), flags.pop("output")
    out.check_format(output)
    if files and words:
        raise UsageError("a kind and -f cannot be mixed", place=" ".join(words))
    found = documents(files) if files else [made(generate(words, **flags))]
    if dry == "client" and not any(may_be_custom(document.object) for document in found):
        for document in found:
            kind = BUILT_IN.kind_of_object(document.object)
            print(_result_text(kind, in_namespace(kind, document.object, namespace), "created", output, dry))
        return 0
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        kinds = await _kinds(client, found)

        async def create(obj: Object) -> str:
            if dry == "client":
                kind = kinds.expected(obj)
                return _result_text(kind, in_namespace(kind, obj, namespace), "created", output, dry)
            kind = await kinds.kind(obj)
            done = await client.create(
                in_namespace(kind, obj, namespace), dry_run=dry == "server", validation=strict_validation(obj)
            )
            return _result_text(kind, done, "created", output, dry)

        status = await _each(definitions_first(found), "creating", create)
        await _warn_of_unenforced(running, found)
        return status


# ── delete, label ────────────────────────────────────────────────────────────────────────────────────────────


_WHICH_OBJECTS = "write a kind and a name, as in `pod web-0`, or a kind with -l SELECTOR or --all"


@click.command("delete")
@click.argument("words", nargs=-1, metavar="KIND [NAME...]")
@file_option
@namespace_options
@click.option("-l", "--selector", "labels", default="", help="Delete objects with these labels.")
@click.option("--all", "everything", is_flag=True, help="Delete all objects of the kind.")
@click.option("--grace-period", type=int, default=None, help="Seconds until containers are killed.")
@click.option("--force", is_flag=True, help="Delete at once, without waiting for the kubelet.")
@click.option(
    "--cascade",
    type=click.Choice(["background", "foreground", "orphan"]),
    default="background",
    help="What happens to dependents.",
)
@click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until the objects are gone.")
@click.option("--ignore-not-found", is_flag=True, help="An object that does not exist is no error.")
@command
async def delete_command(
    words: tuple[str, ...], files: tuple[str, ...], namespace: str, cluster: str, **flags: Any
) -> int:
    """Delete objects.

    \b
    delete pod web-0 web-1
    delete deployments -l app=web
    delete -f web.yaml"""
    if files and words:
        raise UsageError("a kind and -f cannot be mixed", place=" ".join(words))
    given = _to_delete(files) if files else []
    if not files and any(not name for _, name in split(words)) and not flags["labels"] and not flags["everything"]:
        raise UsageError("names are missing", place="delete", remedy=_WHICH_OBJECTS)
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        if files:
            found, unknown = await _in_files(client, given, namespace)
        else:
            found, unknown = await _selected(client, words, namespace, flags["labels"]), []
        unknown = [] if flags["ignore_not_found"] else unknown
        for error in unknown:
            print(f"error: {error}", file=sys.stderr, flush=True)
        if not found and not unknown:
            print("No resources found")
        grace = 0 if flags["force"] and flags["grace_period"] is None else flags["grace_period"]
        cascade = flags["cascade"].capitalize()
        status, going = 1 if unknown else 0, []
        for kind, name, where in found:
            try:
                gone = await client.delete(api_kind(kind), name, where, grace=grace, propagation=cascade)
            except StatusError as error:
                if error.reason != "NotFound" or not flags["ignore_not_found"]:
                    print_error(error)
                    status = 1
                continue
            how = "force deleted" if flags["force"] and grace == 0 else "deleted"
            print(f'{out.qualified_kind(kind)} "{name}" {how}', flush=True)
            going.append(wait_gone(client, kind, name, where, uid_of(gone)))
        if flags["wait"]:
            await asyncio.gather(*going)
        else:
            for waiting in going:
                waiting.close()
        return status


def _to_delete(files: Sequence[str]) -> list[Document]:
    from capstan.manifests.kind_resolver import definitions_last
    from capstan.manifests.manifests import documents

    return definitions_last(documents(files))


async def _in_files(
    client: Client, given: Sequence[Document], namespace: str
) -> tuple[list[tuple[Kind, str, str]], list[UsageError]]:
    """The objects to delete (kind, name, namespace), and an error for each whose kind does not exist any more."""
    table = await load_kind_table(client) if any(may_be_custom(document.object) for document in given) else BUILT_IN
    found, unknown = [], []
    for document in given:
        try:
            kind = table.kind_of_object(document.object)
        except UsageError as error:
            unknown.append(UsageError(str(error.args[0]), place=document.place_of(error.place or "kind")))
            continue
        obj = in_namespace(kind, document.object, namespace)
        found.append((kind, name_of(obj), namespace_of(obj)))
    return found, unknown


async def _selected(client: Client, words: Sequence[str], namespace: str, labels: str) -> list[tuple[Kind, str, str]]:
    found = []
    for target in await resolve(client, words):
        where = scope(target.kind, namespace)
        if target.name:
            found.append((target.kind, target.name, where))
            continue
        listed = await client.list(api_kind(target.kind), where, labels=labels)
        found += [(target.kind, name_of(o), namespace_of(o)) for o in listed["items"]]
    return found


async def wait_gone(client: Client, kind: Kind, name: str, where: str, uid: str) -> None:
    """Return when the object with that uid does not exist any more."""
    delays = Backoff(0.02, 0.25, factor=1.5).delays()
    while True:
        try:
            now = await client.get(api_kind(kind), name, where)
        except StatusError as error:
            if error.reason == "NotFound":
                return
            raise
        if now["metadata"].get("uid") != uid:
            return
        await asyncio.sleep(next(delays))


@click.command("label")
@click.argument("words", nargs=-1, metavar="KIND [NAME...]")
@namespace_options
@click.option("--overwrite", is_flag=True, help="Change labels that have another value.")
@click.option("-l", "--selector", "selector", default="", help="Label objects with these labels.")
@click.option("--all", "everything", is_flag=True, help="Label all objects of the kind.")
@command
async def label_command(words: tuple[str, ...], namespace: str, cluster: str, **flags: Any) -> int:
    """Set labels with KEY=VALUE, remove them with KEY-.

    \b
    label pod web-0 tier=front old-"""
    changes: dict[str, str | None] = {}
    rest: list[str] = []
    for word in words:
        key, equals, value = word.partition("=")
        if equals:
            changes[key] = value
        elif word.endswith("-") and rest:
            changes[word[:-1]] = None
        else:
            rest.append(word)
    if not changes or "" in changes:
        raise UsageError("no label is given", place="label", remedy="KEY=VALUE, or KEY- to remove it")
    if any(not name for _, name in split(rest)) and not flags["selector"] and not flags["everything"]:
        raise UsageError("a name is missing", place="label", remedy=_WHICH_OBJECTS)
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        objects: list[tuple[Kind, Object]] = []
        for target in await resolve(client, rest):
            where = scope(target.kind, namespace)
            if target.name:
                objects.append((target.kind, await client.get(api_kind(target.kind), target.name, where)))
            else:
                listed = await client.list(api_kind(target.kind), where, labels=flags["selector"])
                objects += [(target.kind, o) for o in listed["items"]]
        if not objects:
            print("No resources found")
        if not flags["overwrite"]:
            _refuse_overwriting(objects, changes)
        for kind, obj in objects:
            print(await _label_one(client, kind, obj, changes))
    return 0


def _refuse_overwriting(objects: Sequence[tuple[Kind, Object]], changes: dict[str, str | None]) -> None:
    """UsageError before any of them is changed."""
    for kind, obj in objects:
        have = labels_of(obj)
        for key, value in changes.items():
            if value is not None and have.get(key, value) != value:
                name = f"{out.qualified_kind(kind)}/{name_of(obj)}"
                remedy = "--overwrite to change it"
                raise UsageError(f"{key!r} already has a value ({have[key]})", place=name, remedy=remedy, status=1)


async def _label_one(client: Client, kind: Kind, obj: Object, changes: dict[str, str | None]) -> str:
    have = labels_of(obj)
    name = f"{out.qualified_kind(kind)}/{name_of(obj)}"
    if all(have.get(k) == v for k, v in changes.items()):
        return f"{name} not labeled"
    await client.patch(api_kind(kind), name_of(obj), {"metadata": {"labels": changes}}, namespace=namespace_of(obj))
    return f"{name} {'unlabeled' if all(v is None for v in changes.values()) else 'labeled'}"
