"""Tells whether declarations are for several clusters or environments."""

from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from capstan.survival.application.model import field_at
from capstan.survival.application.unread import object_name
from capstan.survival.phrases import grouped
from capstan.survival.sources.alternatives import Alternative, Undecided
from capstan.survival.sources.gitops.declarations import text_of
from capstan.survival.sources.installations import ENVIRONMENTS, words_in
from cluster.api.meta import Object, dict_or_empty, list_or_empty, name_of, namespace_of

_OWN_CLUSTER = ("in-cluster", "https://kubernetes.default.svc")


class Environment(NamedTuple):
    """The environment and the cluster for which a declaration is meant.

    `stem` is a declaration's kind and name without its environment, and `words` are those that name that."""

    stem: tuple[str, ...]
    words: frozenset[str]
    cluster: str
    """It is empty for the cluster in which the controller runs."""


class Installed(NamedTuple):
    """A declaration that leads to no other, with the paths that it reads and the objects that it has rendered."""

    declaration: Object
    environment: Environment
    paths: list[Path]
    objects: list[Object]

    @property
    def services(self) -> list[str]:
        return [f"{name_of(obj)}.{namespace_of(obj)}" for obj in self.objects if obj["kind"] == "Service"]


def environment_of(obj: Object, applied_in: str = "") -> Environment:
    """Returns where a declaration installs. `applied_in` is the cluster that has the declaration itself."""
    spec = field_at(obj, "spec")
    destination = field_at(spec, "destination") or field_at(spec, "kubeConfig", "secretRef")
    cluster = text_of(destination.get("name") or destination.get("server"))
    said = [name_of(obj), namespace_of(obj), destination, spec.get("targetNamespace")]
    for source in map(dict_or_empty, (spec, spec.get("source"), *list_or_empty(spec.get("sources")))):
        said += [source.get("path"), field_at(source, "helm").get("valueFiles")]
    stem = [word for word in words_in(name_of(obj)) if word not in ENVIRONMENTS]
    words = frozenset(words_in(str(said))).intersection(ENVIRONMENTS)
    is_own = not cluster or cluster.startswith(_OWN_CLUSTER)
    return Environment((obj["kind"], *stem), words, applied_in if is_own else cluster)


def check_fit(installed: Sequence[Installed]) -> None:
    """Raises Undecided if they are for several clusters or environments, unless all of those get the same objects."""
    found = dict(_split(installed))
    objects = [[obj for each in own for obj in each.objects] for own in found.values()]
    are_copies = all(each.objects for each in installed) and all(own == objects[0] for own in objects)
    if len(found) < 2 or are_copies:
        return
    raise Undecided([_alternative(title, own, list(found.values())) for title, own in found.items()])


def _alternative(title: str, own: list[Installed], all_sets: Sequence[list[Installed]]) -> Alternative:
    names = {object_name(each.declaration): name_of(each.declaration) for others in all_sets for each in others}
    uses = Counter(names.values())
    members = [object_name(each.declaration) for each in own]
    apps = [names[member] if uses[names[member]] == 1 else member for member in members]
    alone = [each for each in own if sum(each in others for others in all_sets) == 1]
    files = [path for each in alone for path in each.paths]
    services = [name for each in alone for name in each.services]
    return Alternative(title, frozenset(members), apps=apps, files=files, services=services)


def _split(installed: Sequence[Installed]) -> Iterator[tuple[str, list[Installed]]]:
    """Yields the title of each cluster, or of each environment in it, with what is installed there."""
    for cluster, own in grouped(installed, lambda each: each.environment.cluster).items():
        title = f"cluster {cluster or _OWN_CLUSTER[0]}"
        shared: list[Installed] = []
        environments: dict[str, list[Installed]] = {}
        for namesakes in grouped(own, lambda each: each.environment.stem).values():
            # Only the words in which they differ count, since `test-runner` may well run in production.
            common = frozenset.intersection(*(each.environment.words for each in namesakes))
            if all(each.environment.words == common for each in namesakes):
                shared += namesakes
                continue
            for each in namesakes:
                environments.setdefault("-".join(sorted(each.environment.words - common)), []).append(each)
        for name, members in environments.items():
            yield f"{title}, {name or 'no named environment'}", [*members, *shared]
        if not environments:
            yield title, shared
