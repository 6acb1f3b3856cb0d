"""Tells which of several declarations are for other environments than the one that is tried."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from cluster._kubernetes.api.meta import Object, dict_or_empty, list_or_empty, name_of, namespace_of
from cluster._survive.application.model import field_at
from cluster._survive.sources.gitops.declarations import text_of
from cluster._survive.sources.installations import ENVIRONMENTS, Rank, words_in

_OWN_CLUSTER = ("in-cluster", "https://kubernetes.default.svc")


class Environment(NamedTuple):
    """The environment and the cluster for which a declaration is meant.

    `stem` is a declaration's kind and name without its environment, and `words` are those that may name that."""

    stem: tuple[str, ...]
    words: frozenset[str]
    cluster: str
    """It is empty for the cluster in which the controller runs."""

    @property
    def rank(self) -> Rank:
        return _rank(self.words)

    def yields_to(self, other: Environment) -> bool:
        """Only the words in which two differ count, since `test-runner` may well run in production."""
        if self.stem == other.stem:
            return _rank(self.words - other.words) > max(_rank(other.words - self.words), Rank.UNMARKED)
        if self.cluster == other.cluster:
            return False
        return _rank(words_in(other.cluster)) < Rank.UNMARKED < _rank(words_in(self.cluster))


def environment_of(obj: Object) -> Environment:
    spec = field_at(obj, "spec")
    destination = field_at(spec, "destination") or field_at(spec, "kubeConfig", "secretRef")
    cluster = text_of(destination.get("name") or destination.get("server"))
    said = [name_of(obj), namespace_of(obj), destination, spec.get("targetNamespace")]
    for source in map(dict_or_empty, (spec, spec.get("source"), *list_or_empty(spec.get("sources")))):
        said += [source.get("path"), field_at(source, "helm").get("valueFiles")]
    stem = [word for word in words_in(name_of(obj)) if word not in ENVIRONMENTS]
    words = frozenset(words_in(str(said)))
    return Environment((obj["kind"], *stem), words, "" if cluster.startswith(_OWN_CLUSTER) else cluster)


def _rank(words: Iterable[str]) -> Rank:
    return min((ENVIRONMENTS[word] for word in words if word in ENVIRONMENTS), default=Rank.UNMARKED)
