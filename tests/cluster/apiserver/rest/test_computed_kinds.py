"""ComponentStatuses and APIServices: computed for each request, and read only."""

import asyncio
import json
from itertools import takewhile
from typing import Any

import pytest

from cluster.api.kinds import KINDS
from cluster.apiserver.registry.computed_kinds import api_services, component_status, lease_health
from cluster.apiserver.registry.reads import PARTLY_COMPUTED
from tests.cluster.apiserver.rest.test_handlers import TABLE, Browser, browse

Object = dict[str, Any]
CS, SERVICES = "/api/v1/componentstatuses", "/apis/apiregistration.k8s.io/v1/apiservices"
SERVICE = {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}}


def lease(holder: str, renewed: str) -> Object:
    return {"spec": {"holderIdentity": holder, "leaseDurationSeconds": 15, "renewTime": renewed}}


def test_a_component_is_healthy_while_it_renews_its_lease() -> None:
    stamp = "1970-01-01T00:01:00Z"
    assert lease_health(lease("master-0", stamp), 75.0) == ("", "ok")
    assert lease_health(lease("master-0", stamp), 80.0) == ("master-0 leads, but renewed its Lease 20s ago", "")
    assert lease_health(None, 80.0) == ("there is no leader", "")
    assert lease_health(lease("", stamp), 60.0) == ("there is no leader", "")
    assert component_status("scheduler", "there is no leader", "")["conditions"] == [
        {"type": "Healthy", "status": "False", "message": "there is no leader"}
    ]


def test_component_statuses() -> None:
    async def scenario(browser: Browser) -> None:
        listed = await browser.ask("GET", CS)
        health = {item["metadata"]["name"]: item["conditions"][0] for item in listed["items"]}
        stores = [name for name in health if name.startswith("store")]
        assert stores
        assert all(health[name] == {"type": "Healthy", "status": "True", "message": "ok"} for name in stores)
        assert health["scheduler"] == {"type": "Healthy", "status": "False", "message": "there is no leader"}
        one = await browser.ask("GET", f"{CS}/{stores[0]}")
        assert (one["kind"], one["metadata"]["name"]) == ("ComponentStatus", stores[0])
        table = await browser.ask("GET", CS, accept=TABLE)
        assert [column["name"] for column in table["columnDefinitions"]] == ["Name", "Status", "Message", "Error"]
        assert ["scheduler", "Unhealthy", "there is no leader", ""] in [row["cells"] for row in table["rows"]]
        picked = await browser.ask("GET", CS, query={"fieldSelector": "metadata.name=scheduler"})
        assert [item["metadata"]["name"] for item in picked["items"]] == ["scheduler"]
        missing = await browser.ask("GET", f"{CS}/nothing")
        assert missing["message"] == 'componentstatuses "nothing" not found'
        for method, path in (("POST", CS), ("DELETE", f"{CS}/scheduler"), ("PUT", f"{CS}/scheduler")):
            assert (await browser.raw(method, path, {})).status == 405

    browse(scenario)


def test_every_group_version_has_an_apiservice() -> None:
    async def scenario(browser: Browser) -> None:
        listed = await browser.ask("GET", SERVICES)
        names = [item["metadata"]["name"] for item in listed["items"]]
        assert {"v1.", "v1.apps", "v1.autoscaling", "v2.autoscaling", "v1.events.k8s.io"} <= set(names)
        assert names == sorted(names)
        one = await browser.ask("GET", f"{SERVICES}/v2.autoscaling")
        assert (one["spec"]["group"], one["spec"]["version"]) == ("autoscaling", "v2")
        condition = one["status"]["conditions"][0]
        assert (condition["type"], condition["status"], condition["reason"]) == ("Available", "True", "Local")
        old = await browser.ask("GET", f"{SERVICES}/v1.autoscaling")
        assert one["spec"]["versionPriority"] > old["spec"]["versionPriority"]
        table = await browser.ask("GET", SERVICES, accept=TABLE)
        assert [row["cells"][:3] for row in table["rows"]][0] == ["v1.", "Local", "True"]
        spec = {"group": "example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100}
        own = {"metadata": {"name": "v1.example.com"}, "spec": {**spec, "service": {"namespace": "a", "name": "b"}}}
        assert (await browser.raw("POST", SERVICES, {**own, "metadata": {"name": "other"}})).status == 422
        made = await browser.ask("POST", SERVICES, own)
        await asyncio.sleep(1)
        assert (await browser.ask("GET", f"{SERVICES}/v1.example.com"))["spec"] == made["spec"]
        table = await browser.ask("GET", SERVICES, accept=TABLE)
        assert ["v1.example.com", "a/b", "False (ServiceNotFound)"] in [row["cells"][:3] for row in table["rows"]]
        await browser.ask("DELETE", SERVICES)
        assert [item["metadata"]["name"] for item in (await browser.ask("GET", SERVICES))["items"]] == names
        assert json.dumps(api_services((), "")) == "[]"

    browse(scenario)


WATCH_LIST = {"sendInitialEvents": "true", "resourceVersionMatch": "NotOlderThan", "allowWatchBookmarks": "true"}
"""Since 1.35, kubectl and other Go clients send this watch in place of a list."""


async def first_objects(browser, path, query):
    events, watching = await browser.watch(path, timeoutSeconds="1", **query)
    await watching
    before_bookmark = takewhile(lambda event: event["type"] == "ADDED", events)
    return [event["object"]["metadata"]["name"] for event in before_bookmark]


@pytest.mark.parametrize("query", [{}, WATCH_LIST], ids=["watch", "watch-list"])
def test_a_watch_of_any_kind_begins_with_the_objects_of_its_list(query):
    async def scenario(browser):
        ranges = {"metadata": {"name": "more"}, "spec": {"cidrs": ["127.9.0.0/24"]}}
        await browser.ask("POST", "/apis/networking.k8s.io/v1/servicecidrs", ranges)
        await browser.ask("POST", "/api/v1/namespaces/default/services", SERVICE)
        listed, watched = {}, {}

        async def compare(kind):
            path = f"/{'apis' if kind.group else 'api'}/{kind.api_version}/{kind.plural}"
            listed[kind.key] = [item["metadata"]["name"] for item in (await browser.ask("GET", path))["items"]]
            watched[kind.key] = await first_objects(browser, path, query)

        await asyncio.gather(*(compare(kind) for kind in KINDS.values() if "watch" in kind.verbs))
        assert watched == listed
        assert watched["ServiceCIDR"] == ["kubernetes", "more"]
        assert all(watched[key] for key in PARTLY_COMPUTED)
        one = {"fieldSelector": "metadata.name=v1.apps"}
        assert await first_objects(browser, SERVICES, query | one) == ["v1.apps"]

    browse(scenario)
