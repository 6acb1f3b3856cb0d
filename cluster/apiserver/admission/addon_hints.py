"""Warnings for objects that nothing will act on, because an add-on is off."""

from cluster.api import addon_hints
from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources


def balancer(review: Review, sources: Sources) -> None:
    if text := addon_hints.without_cloud(review.current):
        review.warn(text)


def ingress(review: Review, sources: Sources) -> None:
    if text := addon_hints.without_class(review.current, sources.all("IngressClass")):
        review.warn(text)


BALANCER = Plugin("NoCloudHint", dict.fromkeys((CREATE, UPDATE), ("Service",)), validate=balancer)
"""Off in a cluster with a cloud."""
INGRESS = Plugin("NoIngressClassHint", dict.fromkeys((CREATE, UPDATE), ("Ingress",)), validate=ingress)
