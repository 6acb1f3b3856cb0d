"""Brings an incident about in a running cluster, in either world."""

from string import Template

from capstan.execution.context import API_TIMEOUT, RunContext
from capstan.gym.catalogue import Incident
from capstan.gym.shop import APPS, NAMESPACE
from capstan.nemesis.injector import Injector
from store.client.client import StoreClient


async def draw_places(context: RunContext, incident: Incident) -> dict[str, str]:
    app, other = context.rng("app").sample(APPS, 2)
    drawn = {"app": app, "other": other}
    for name, target in incident.draw.items():
        drawn[name] = (await Injector(context).find(Template(target).substitute(drawn)))[0]
    return drawn


async def strike(context: RunContext, incident: Incident, drawn: dict[str, str]) -> dict[str, str]:
    """Returns the fault rules that it has installed: for each id, the machine on which a repair removes it."""
    incident, rules, injector = incident.at(drawn), list[str](), Injector(context)
    if incident.grade == "hard":  # harmless changes that look guilty
        note = {"metadata": {"annotations": {"kubernetes.io/change-cause": "hotfix, not reviewed"}}}
        change = {"object": f"deployment/{drawn['other']}", "namespace": NAMESPACE, "patch": note}
        await injector.inject({"patch": change})
        await injector.inject({"restart": "one of kind:proxy"})
    for entry in incident.strike:
        if "storeQuota" in entry:
            store = await context.store()
            assert isinstance(store, StoreClient)
            await store.quota(entry["storeQuota"], timeout=API_TIMEOUT)
        else:
            rules += (await injector.inject(entry)).rules
    places = incident.places if rules else ()
    machines = [(await injector.find(f"machine of {place}"))[0] for place in places]
    return dict(zip(rules, machines, strict=True))
