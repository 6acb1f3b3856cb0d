"""Follows the objects that the entries of a saved scenario write, since some entries depend on the earlier ones."""

from collections.abc import Mapping
from typing import Any

from capstan.simulation.writes import REPLACE, Entry
from cluster.api.kinds import KINDS, kind_key
from cluster.api.meta import deep_copy, name_of, namespace_of
from cluster.api.patching.patch import merge

_WITH_FIXED_SPEC = ("Pod", "Job", "PersistentVolumeClaim")
"""The cluster adds fields to the spec of these kinds that no write may remove."""


class SavedObjects:
    """Knows the fields that the entries so far have given to each object."""

    def __init__(self) -> None:
        self._fields: dict[tuple[str, str], Entry] = {}

    def follow(self, entry: Entry) -> Entry | None:
        """Returns the entry as the timeline needs it, or None if it cannot be repeated."""
        if REPLACE in entry:
            return self._replace(entry[REPLACE])
        if "patch" in entry:
            return self._change(entry, _key(entry["patch"]), entry["patch"]["patch"])
        if "scale" in entry:
            return self._change(entry, _key(entry["scale"]), {"spec": {"replicas": entry["scale"]["replicas"]}})
        if "apply" in entry:
            manifest = entry["apply"]["object"]
            subject = f"{kind_key(manifest).lower()}/{name_of(manifest)}"
            self._fields[namespace_of(manifest) or "default", subject] = deep_copy(manifest)
        return entry

    def _change(self, entry: Entry, key: tuple[str, str], patch: Entry) -> Entry:
        """A run would be unknown because of a write that changes nothing, which the user's write has not either."""
        before = self._fields.get(key, {})
        after = self._fields[key] = merge(deep_copy(before), patch)
        is_void = after == before and (bool(before) or not patch)
        return {**entry, "mayMiss": True} if is_void else entry

    def _replace(self, fields: Entry) -> Entry | None:
        key, manifest = _key(fields), fields["manifest"]
        before = self._fields.get(key, {})
        if "kind" not in before:
            return None  # the cluster has made the object, so it is not known what the write has removed
        patch = _with_removals(before, manifest)
        if kind_key(manifest) in KINDS and manifest["kind"] not in _WITH_FIXED_SPEC and "spec" in manifest:
            patch["spec"] = {"$patch": "replace", **manifest["spec"]}  # a strategic patch would merge its lists
        self._fields[key] = deep_copy(manifest)
        place = {name: value for name, value in fields.items() if name != "manifest"}
        return {"patch": {**place, "patch": patch}, **({"mayMiss": True} if manifest == before else {})}


def _key(fields: Mapping[str, Any]) -> tuple[str, str]:
    return fields.get("namespace", "default"), fields["object"]


def _with_removals(before: Mapping[str, Any], after: Mapping[str, Any]) -> Entry:
    """Returns `after` as a merge patch, with a null for each field that only `before` has."""
    patch: Entry = dict(after)
    for name, old in before.items():
        if name.startswith("$"):
            continue  # a directive of an earlier patch
        if name not in after:
            patch[name] = None
        elif isinstance(old, Mapping) and isinstance(after[name], Mapping):
            patch[name] = _with_removals(old, after[name])
    return patch
