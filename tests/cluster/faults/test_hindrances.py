"""What the rules of faults have hit is noted at once, by the right rule, and in few records."""

from random import Random

from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.disk_faults import DiskFaultInjector
from cluster.faults.hindrances import Hindrance, Hindrances
from cluster.faults.rules import ApiFault, Delay, DiskFault, Duplicate, Link, Loss
from cluster.faults.ruleset import RuleSet


def test_an_hour_of_drops_takes_few_notes_which_cover_every_drop():
    notes, now = [], 0.0
    hindrances = Hindrances(lambda _, data: notes.append((now, Hindrance(**data))), lambda: now)
    for tick in range(36_000):
        now = tick / 10
        hindrances.add("f1", "dropped", "a", "b", "ping")
        assert now < notes[-1][0] + notes[-1][1].covers
    assert len(notes) < 140


def test_each_hit_names_the_rule_that_has_hindered_and_no_other():
    notes = []
    hindrances = Hindrances(lambda _, data: notes.append(Hindrance(**data)[:6]), float)
    on_links = [Delay(id="late", seconds=2.0), Duplicate(id="twice"), Loss(id="lost", kinds=("*.reply",))]
    rules = RuleSet([*on_links, DiskFault(id="full"), ApiFault(id="slow"), ApiFault(id="never", probability=0.0)])
    for kind in ("ping", "ping", "ping.reply"):
        rules.verdict(Link("a", "m", "b", "n"), kind, 1, 0.0, Random(1), hindrances)
    DiskFaultInjector(rules, "a", "m", float, Random(1), hindrances).effect_on_sync("wal/1")
    ApiFaultInjector(rules, "a", "m", float, Random(1), hindrances).request("b", "get", "Pod")
    assert notes == [
        ("late", "delayed", "a", "b", "ping", 2.0),
        ("late", "delayed", "a", "b", "ping.reply", 2.0),
        ("lost", "dropped", "a", "b", "ping.reply", 0.0),
        ("full", "disk", "a", "a", "full", 0.0),
        ("slow", "api", "b", "a", "slow", 0.5),
    ]
