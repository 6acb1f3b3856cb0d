"""Finds the other objects that a pod uses."""

from collections.abc import Iterator

from cluster.api.meta import Object


def objects_used_by(pod: Object) -> Iterator[tuple[str, str]]:
    """(resource, name) of the objects in its namespace that a pod uses; there may be duplicates."""
    spec = pod.get("spec") or {}
    yield "serviceaccounts", spec.get("serviceAccountName") or "default"
    for secret in spec.get("imagePullSecrets") or ():
        yield "secrets", str(secret.get("name") or "")
    for word in ("initContainers", "containers", "ephemeralContainers"):
        for container in spec.get(word) or ():
            yield from _of_environment(container)
    for volume in spec.get("volumes") or ():
        claim = volume.get("persistentVolumeClaim")
        if claim:
            yield "persistentvolumeclaims", str(claim.get("claimName") or "")
        projected = (volume.get("projected") or {}).get("sources") or ()
        for source in (volume, *projected):
            if source.get("configMap"):
                yield "configmaps", str(source["configMap"].get("name") or "")
            if source.get("secret"):
                yield "secrets", str(source["secret"].get("secretName") or source["secret"].get("name") or "")


def _of_environment(container: Object) -> Iterator[tuple[str, str]]:
    words = (("configMapRef", "configmaps"), ("secretRef", "secrets"))
    for source in container.get("envFrom") or ():
        for word, resource in words:
            if source.get(word):
                yield resource, str(source[word].get("name") or "")
    keys = (("configMapKeyRef", "configmaps"), ("secretKeyRef", "secrets"))
    for variable in container.get("env") or ():
        for word, resource in keys:
            ref = (variable.get("valueFrom") or {}).get(word)
            if ref:
                yield resource, str(ref.get("name") or "")
