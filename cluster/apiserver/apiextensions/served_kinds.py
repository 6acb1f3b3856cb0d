"""The kinds of the established CustomResourceDefinitions in the watch cache, in each served version.

The table is rebuilt on the first use after a definition has changed.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from cluster.api.apiextensions.custom_kinds import ParsedDefinitions
from cluster.api.apiextensions.validation import established
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, name_of
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.offload import LARGE, Offload
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError

UNKNOWN = "the server could not find the requested resource"
DEFINITION = "CustomResourceDefinition"


class CustomKinds:
    def __init__(self, cache: WatchCache) -> None:
        self._cache = cache
        self._version = -1
        self._parsed = ParsedDefinitions()
        self._served: tuple[Kind, ...] = ()
        self._by_key: dict[str, Kind] = {}
        self._by_resource: dict[tuple[str, str, str], Kind] = {}

    def served(self) -> Sequence[Kind]:
        """One for each served version, sorted by group and plural, a kind's preferred version first."""
        self._update()
        return self._served

    def kind(self, key: str) -> Kind | None:
        """Of a built-in or custom kind's key, in the version that its objects are stored in."""
        found = KINDS.get(key)
        if found is None and "." in key:
            self._update()
            found = self._by_key.get(key)
        return found

    def kind_of_resource(self, group: str, version: str, plural: str) -> Kind | None:
        """The kind that a path names."""
        self._update()
        return self._by_resource.get((group, version, plural))

    @property
    def revision(self) -> int:
        """Changes whenever the kinds may have changed."""
        return self._cache.version(DEFINITION)

    async def parse_ahead(self, offload: Offload, definition: Object) -> None:
        """Parse a large definition beside the loop, before the first request needs it."""
        stored = self._cache.get(DEFINITION, name_of(definition))
        if stored is not None and stored.size >= LARGE and not self._parsed.has(definition):
            await offload.run(stored.size, self._parsed.kinds, definition)

    def _update(self) -> None:
        version = self._cache.version(DEFINITION)
        if version == self._version:
            return
        found = sorted(
            (stored.obj for stored in self._cache.objects(DEFINITION) if established(stored.obj)),
            key=lambda obj: (obj["spec"]["group"], obj["spec"]["names"]["plural"]),
        )
        self._parsed.keep_only(name_of(stored.obj) for stored in self._cache.objects(DEFINITION))
        parsed = [self._parsed.kinds(definition) for definition in found]
        self._by_key = {stored.key: stored for stored, _ in parsed}
        self._served = tuple(kind for _, served in parsed for kind in served)
        self._by_resource = {(kind.group, kind.version, kind.plural): kind for kind in self._served}
        self._version = version

    def kind_of_request(self, args: Arguments) -> Kind:
        """The kind that a request on the bus names in its body, in the version of the request or of its object, else in
        the stored one. NotFound."""
        key, version = args.text("kind"), args.text("version")
        found = self.kind(key) if "." in key else None
        if found is not None and version and version != found.version:
            found = self.kind_of_resource(found.group, version, found.plural)
        elif found is not None:
            found = self._of_object(found, args.any("patch" if args.any("type") == "apply" else "object"))
        if found is None:
            raise StatusError("NotFound", UNKNOWN)
        return found

    def find_kind_of_request(self, request: Mapping[str, Any]) -> Kind | None:
        """The same, or None: for the audit log and injected faults."""
        try:
            return self.kind_of_request(Arguments(request))
        except StatusError:
            return None

    def _of_object(self, kind: Kind, obj: Any) -> Kind:
        api_version = obj.get("apiVersion") if isinstance(obj, dict) else None
        if not isinstance(api_version, str) or api_version == kind.api_version:
            return kind
        group, _, version = api_version.rpartition("/")
        return (self.kind_of_resource(group, version, kind.plural) if group == kind.group else None) or kind
