"""Reads from the API what volumes need and `api_cache.py` does not watch: tokens, claims and their volumes."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from cluster.api import meta, quantity
from cluster.api.core.volume_views import RESIZE_PENDING, ClaimUse
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.world.host import Clock
from nodes.kubelet.environment import MissingReference, TokenRequest
from nodes.kubelet.observed_state import Instant, Object

CLAIM, VOLUME = "PersistentVolumeClaim", "PersistentVolume"
RENEW_AT, RENEW_AFTER = 0.8, 24 * 3600.0
"""A token is renewed at this part of its life, or after so many seconds."""


@dataclass(frozen=True, slots=True)
class Token:
    text: str
    renew: Instant
    expires: Instant


class VolumeSources:
    """MissingReference says what does not exist; StatusError that the API gave no answer."""

    def __init__(self, client: Client, clock: Clock) -> None:
        self._client, self._clock = client, clock

    async def token(self, pod: Object, request: TokenRequest, known: Token | None) -> Token:
        """A token that ends with the pod: `known` until it is due. Both clocks count, because one may jump back and the
        other stands still while the machine sleeps. If the renewal fails, `known` serves until it expires."""
        mono, wall = self._clock.monotonic(), self._clock.now()
        if known is not None and self._is_before(known.renew):
            return known
        audience, seconds = request
        account = pod["spec"].get("serviceAccountName") or "default"
        bound = {"kind": "Pod", "apiVersion": "v1", "name": meta.name_of(pod), "uid": meta.uid_of(pod)}
        spec = {"expirationSeconds": seconds, "boundObjectRef": bound, "audiences": [audience] if audience else []}
        try:
            answer = await self._client.create_token(meta.namespace_of(pod), account, spec)
        except StatusError as error:
            if known is None:
                raise MissingReference(f"failed to fetch token: {error.message}") from None
            if self._is_before(known.expires):
                return known
            raise MissingReference(f'token "{account}" expired and refresh failed: {error.message}') from None
        good = min(RENEW_AT * seconds, RENEW_AFTER)
        expires = Instant(mono + seconds, wall + seconds)
        return Token(answer["status"]["token"], Instant(mono + good, wall + good), expires)

    def _is_before(self, instant: Instant) -> bool:
        return self._clock.monotonic() < instant.mono and self._clock.now() < instant.wall

    async def persistent_volume(self, pod: Object, use: ClaimUse, *, started: bool) -> Object:
        """The volume of one of the pod's claims. A pod that has `started` keeps a claim that is being deleted."""
        claim = await self._find(CLAIM, use.claim, meta.namespace_of(pod))
        if claim is None:
            why = f'failed to fetch PVC from API server: persistentvolumeclaims "{use.claim}" not found'
        elif use.ephemeral and (meta.controller_of(claim) or {}).get("uid") != meta.uid_of(pod):
            why = f"PVC was not created for pod {meta.key_of(pod)} (pod is not owner)"
        elif meta.deleting(claim) and not started:
            why = "PVC is being deleted"
        elif (claim.get("status") or {}).get("phase") != "Bound" or not claim["spec"].get("volumeName"):
            why = "PVC is not bound"
        else:
            volume = await self._find(VOLUME, claim["spec"]["volumeName"], "")
            if volume is not None and (volume["spec"].get("claimRef") or {}).get("uid") == meta.uid_of(claim):
                return volume
            why = f"PV {claim['spec']['volumeName']} is not bound to it"
        raise MissingReference(f"error processing PVC {meta.namespace_of(pod)}/{use.claim}: {why}")

    async def finish_resize(self, volume: Object, grow: Callable[[int], Awaitable[None]] | None = None) -> bool:
        """The node's part of an expansion: the claim of a mounted volume gets the new size, once `grow` has given the
        volume so many bytes. False if none is due."""
        ref = volume["spec"]["claimRef"]
        claim = await self._client.get(CLAIM, ref["name"], ref["namespace"], resource_version="0")
        if meta.condition(claim, RESIZE_PENDING) is None or meta.uid_of(claim) != ref["uid"]:
            return False
        enlarged = await self._client.get(VOLUME, meta.name_of(volume))
        if grow is not None:
            await grow(quantity.bytes_of(enlarged["spec"]["capacity"]["storage"]))
        others = [c for c in claim["status"]["conditions"] if c["type"] not in (RESIZE_PENDING, "Resizing")]
        patch = {
            "metadata": {"resourceVersion": claim["metadata"]["resourceVersion"]},
            "status": {"capacity": enlarged["spec"]["capacity"], "conditions": others or None},
        }
        await self._client.patch(CLAIM, ref["name"], patch, namespace=ref["namespace"], subresource="status")
        return True

    async def _find(self, kind: str, name: str, namespace: str) -> Object | None:
        try:
            return await self._client.get(kind, name, namespace)
        except StatusError as error:
            if error.reason not in ("NotFound", "BadRequest"):
                raise
            return None
