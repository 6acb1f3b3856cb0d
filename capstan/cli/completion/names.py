"""The names that completion offers. Each function imports what it needs, because every press of Tab pays for it."""

from collections.abc import Iterable, Iterator

from capstan.cli.typed_line import TypedLine
from cluster.base.files.state_search import visible_clusters


def clusters(line: TypedLine, begun: str) -> Iterable[str]:
    return sorted(folder.name for folder in visible_clusters())


def scenarios(line: TypedLine, begun: str) -> Iterable[str]:
    from capstan.scenario import files

    return ["store", "cluster", "federation", *files.shelf()] if line.name == "hunt" else files.listed()


def engines(line: TypedLine, begun: str) -> Iterable[str]:
    from store.engines import ENGINES

    return ENGINES


def survival_faults(line: TypedLine, begun: str) -> Iterable[str]:
    from capstan.survival.trials.daemon_faults import ALL_FAULTS

    return (begun[: begun.rfind(",") + 1] + name for name in ALL_FAULTS)


def formats(line: TypedLine, begun: str) -> Iterable[str]:
    if line.name == "why":
        return ("json", "mermaid")
    of_objects = {"get": ("wide", "yaml", "name"), "apply": ("yaml", "name"), "create": ("yaml", "name")}
    return ("json", *of_objects.get(line.name, ()))


def generated(line: TypedLine, begun: str) -> Iterable[str]:
    from capstan.cli.kubectl.generators import KNOWN

    return () if line.arguments else KNOWN.split(", ")


def hosts(line: TypedLine, begun: str) -> Iterable[str]:
    from capstan.cli.completion import live

    return live.hosts(line)


def machines(line: TypedLine, begun: str) -> Iterable[str]:
    from capstan.cli.completion import live

    return live.hosts(line).values()


def faults(line: TypedLine, begun: str) -> Iterable[str]:
    from capstan.cli.completion import live

    return live.fault_ids(line)


def namespaces(line: TypedLine, begun: str) -> Iterable[str]:
    return _names(line, "namespaces")


def pods(line: TypedLine, begun: str) -> Iterable[str]:
    return objects(line, begun) if "/" in begun else _names(line, "pods")


def measured(line: TypedLine, begun: str) -> Iterable[str]:
    return _names(line, line.arguments[0]) if line.arguments else ("nodes", "pods")


def objects(line: TypedLine, begun: str) -> Iterator[str]:
    """Completes KIND NAME... and KIND/NAME..."""
    from capstan.cli.completion import live
    from cluster.api.kinds import KINDS

    given = line.arguments[line.name == "rollout" :]
    kind, slash, _ = begun.partition("/")
    if slash:
        yield from (f"{kind}/{name}" for name in _names(line, kind))
    elif given and "/" not in given[0]:
        yield from _names(line, given[0])
    elif line.name in ("scale", "rollout") or given:
        from capstan.cli.kubectl.workloads import ROLLED, SCALABLE

        fitting = {"scale": SCALABLE, "rollout": ROLLED}.get(line.name, KINDS)
        yield from (f"{KINDS[each].singular}/" for each in fitting)
    else:
        yield from (each.plural for each in KINDS.values())
        yield from live.custom_kinds(line)


def subjects(line: TypedLine, begun: str) -> Iterable[str]:
    """Completes from the record, which also has deleted objects and needs no apiserver."""
    from capstan.cli.experiments.why import chosen_evidence
    from capstan.why.explainer import Explainer
    from capstan.why.subjects import as_typed
    from cluster.base.errors import UsageError

    run, cluster, namespace = (["", *line.values(option)][-1] for option in ("--run", "--cluster", "--namespace"))
    try:
        known = Explainer(chosen_evidence(run, cluster)).subjects()
    except UsageError, OSError:
        return ()
    typed = sorted(as_typed(subject, namespace or "default") for subject in known)
    if line.arguments:
        kind = "/".join(line.arguments) + "/"
        return [subject.removeprefix(kind) for subject in typed if subject.startswith(kind)]
    return typed if "/" in begun else ["".join(subject.partition("/")[:2]) for subject in typed]


def _names(line: TypedLine, kind: str) -> list[str]:
    from capstan.cli.completion import live

    return [each["metadata"]["name"] for each in live.objects(line, kind)]


def targets(line: TypedLine, begun: str) -> Iterator[str]:
    from capstan.cli.completion import live
    from capstan.scenario.targets.target import ROLES

    role, colon, _ = begun.partition(":")
    if colon:
        yield from (f"{role}:{each}" for each in (_role_arguments(line, role) if role in ROLES else ()))
        return
    for name, each in ROLES.items():
        if name != "name" and (each.needs != "groups" or line.name == "partition"):
            yield f"{name}:" if each.argument else name
    found = live.hosts(line)
    yield from found.values()
    if line.name not in ("poweroff", "poweron"):  # a host has no power of its own
        yield from found


def _role_arguments(line: TypedLine, role: str) -> Iterable[str]:
    from capstan.cli.completion import live
    from capstan.scenario.targets.target import ROLES

    match ROLES[role].argument:
        case "POD":
            return _names(line, "pods")
        case "NODE":
            return _names(line, "nodes")
        case "HOST":
            return live.hosts(line)
        case "KEY=VALUE":
            labelled = live.objects(line, ROLES[role].needs)
            return sorted(f"{k}={v}" for each in labelled for k, v in (each["metadata"].get("labels") or {}).items())
    return ROLES[role].choices
