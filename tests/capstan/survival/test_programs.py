"""What a caller's connections show about its program."""

from types import SimpleNamespace

import pytest

from capstan.survival.application.model import Ref
from capstan.survival.causes.kinds import CAUSES
from capstan.survival.causes.kinds.evidence import Call, Case
from capstan.survival.trials.observation import Observation, PodLife
from tests.capstan.survival.applications import application, deployment

WEB, STOCK = (Ref("Deployment", "default", name) for name in ("web", "stock"))
KEPT = [PodLife("web-1", WEB, 0.0)]
REPLACED = [PodLife("web-1", WEB, 0.0, deleted=30.0), PodLife("web-2", WEB, 30.0)]


@pytest.mark.parametrize(
    ("callers", "last_dial", "stayed_behind", "is_blamed"),
    [
        (KEPT, 30.0, True, True),
        (KEPT, 30.0, False, False),  # it has looked the name up again by itself
        (REPLACED, 30.0, False, True),
        (REPLACED, 16.0, False, False),
    ],
)
def test_a_caller_keeps_an_address_unless_it_recovers_by_itself(callers, last_dial, stayed_behind, is_blamed):
    gone = PodLife("stock-1", STOCK, 0.0, ip="127.1.0.2", deleted=10.0, ended=15.0)
    dial = SimpleNamespace(source="web-1", address="127.1.0.2:80", pod="", until=last_dial)
    seen = Observation(pods=(gone, *callers), contacts=(dial,), since=10.0, until=60.0)
    caller = Case(None, seen, "upgrade", application(deployment()).workloads[WEB])
    assert CAUSES["address-resolved-once"].misled(Call(caller, STOCK, [], stayed_behind, False)) is is_blamed


@pytest.mark.parametrize(
    ("lost", "last_lookup", "is_blamed"), [("a", 12.0, True), ("a", 9.0, False), ("b", 12.0, False)]
)
def test_lookups_at_a_lost_node_explain_the_failures_of_a_pod_elsewhere(lost, last_lookup, is_blamed):
    server = PodLife("dns-1", Ref("Deployment", "kube-system", "kube-dns"), 0.0, node="a")
    lookup = SimpleNamespace(source="web-1", pod="dns-1", until=last_lookup)
    seen = Observation(pods=(server, *KEPT), contacts=(lookup,), since=10.0, nodes=frozenset({lost}))
    case = Case(None, seen, "power", application(deployment()).workloads[WEB])
    assert CAUSES["lost-name-server"].harmed_from_afar(case) is is_blamed
