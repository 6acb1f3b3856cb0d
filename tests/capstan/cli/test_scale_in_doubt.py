"""`scale` right after the store's leader was cut off, as in "Getting started"."""

import asyncio
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from capstan.cli.kubectl.workloads import set_replicas
from cluster.base.errors import StatusError

WEB = SimpleNamespace(kind=SimpleNamespace(key="Deployment"), name="web")


class FirstWriteUnanswered:
    def __init__(self, details):
        self.details, self.writes = details, []

    async def get_scale(self, *_):
        return {"metadata": {"resourceVersion": "7"}, "spec": {"replicas": 2}}

    async def scale(self, kind, name, namespace, replicas, resource_version=""):
        self.writes.append(replicas)
        if len(self.writes) == 1:
            raise StatusError("Timeout", "no answer", self.details, definite=False)


@pytest.mark.parametrize(
    ("details", "current", "writes"),
    [({"leader": "store-2"}, -1, [3, 3]), ({"leader": "store-2"}, 2, [3]), ({}, -1, [3])],
)
def test_it_is_sent_again_only_to_a_new_leader_and_without_a_precondition(details, current, writes):
    client = FirstWriteUnanswered(details)
    with pytest.raises(StatusError) if len(writes) == 1 else nullcontext():
        asyncio.run(set_replicas(client, WEB, "default", 3, current))
    assert client.writes == writes
