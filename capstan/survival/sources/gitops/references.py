"""Looks up the objects that Flux's declarations refer to: sources, ConfigMaps and Secrets."""

import base64
from collections.abc import Iterable

from capstan.survival.application.model import Manifest, Ref, field_at
from capstan.survival.sources.gitops.checkout import Checkout
from capstan.survival.sources.gitops.declarations import text_of
from cluster.api.meta import Object, name_of, namespace_of

DATA_KINDS = ("ConfigMap", "Secret")


class References:
    """Knows the objects that are `applied` so far. `secret_values` are those that were taken from Secrets."""

    def __init__(self, checkout: Checkout, applied: dict[Ref, Object]) -> None:
        self.checkout = checkout
        self.secret_values: list[str] = []
        self._applied = applied

    def learn_addresses(self, manifests: Iterable[Manifest]) -> None:
        for spec in (field_at(manifest.object, "spec") for manifest in manifests):
            self.checkout.learn([text_of(spec.get("url")), text_of(field_at(spec, "source").get("repoURL"))])

    def find(self, ref: Ref) -> Object | None:
        """What is not applied may be elsewhere in the repository. It counts if there is no doubt which is meant."""
        if ref in self._applied:
            return self._applied[ref]
        named = [each for each in self.checkout.objects(ref.kind) if name_of(each.object) == ref.name]
        found = [
            each.object for each in named if not each.names_namespace or namespace_of(each.object) == ref.namespace
        ]
        if not found and ref.kind not in DATA_KINDS:  # an overlay that was not named may set the namespace
            found = [each.object for each in named]
        return found[0] if found and all(_content(obj) == _content(found[0]) for obj in found) else None

    def of_kind(self, kind: str) -> list[Object]:
        applied = [obj for ref, obj in self._applied.items() if ref.kind == kind]
        return applied or [manifest.object for manifest in self.checkout.objects(kind)]

    def data(self, ref: Ref) -> dict[str, str | None] | None:
        """Returns the entries of a ConfigMap or a Secret, with None for an encrypted value."""
        if (obj := self.find(ref)) is None:
            return None
        is_secret = ref.kind == "Secret"
        data = {key: _plain(value, is_encoded=is_secret) for key, value in field_at(obj, "data").items()}
        data |= {key: _plain(value, is_encoded=False) for key, value in field_at(obj, "stringData").items()}
        if is_secret:
            self.secret_values += filter(None, data.values())
        return data


def ref_to(fields: Object, owner: Object) -> Ref:
    namespace = text_of(fields.get("namespace")) or namespace_of(owner)
    return Ref(text_of(fields.get("kind")), namespace, text_of(fields.get("name")))


def _content(obj: Object) -> list[object]:
    spec = field_at(obj, "spec")
    return [obj.get("data"), obj.get("stringData"), *map(spec.get, ("url", "ref", "chart", "version"))]


def _plain(value: object, *, is_encoded: bool) -> str | None:
    text = text_of(value)
    if text.startswith("ENC["):
        return None
    try:
        text = base64.b64decode(text).decode() if is_encoded else text
    except ValueError:
        return None
    return None if "ENC[AES" in text else text  # a generator may have put an encrypted file there
