"""Commands sum up what they print of a large cluster."""

from pathlib import Path
from random import Random

import pytest

from capstan.cli.cluster.faults import _links, _tidy
from capstan.cli.cluster.host_table import host_table
from capstan.doctor.finding import summed_up
from capstan.doctor.running import check_failures, stopped_hosts
from cluster.base.errors import UsageError
from cluster.config.name_ranges import expanded, listed, ranges

PACKS = {"pack-0": {"pid": 7, "boot": 1, "rss": 90e6}, "pack-1": {"pid": 8, "boot": 2, "rss": 50e6}}


def hosts(workers, packed=True, **states):
    found = [{"name": "store-0", "machine": "master-0", "rss": 30e6}]
    for i in range(workers):
        more = {"rss": 0, "pack": f"pack-{i // 250}"} if packed else {"rss": 1e6}
        found += [{"name": f"{kind}-{i}", "machine": f"worker-{i}", **more} for kind in ("kubelet", "proxy")]
    state = {name: state.replace("_", " ") for state, names in states.items() for name in names}
    return [{"pid": 2**30, "boot": 1, "state": state.get(host["name"], "running"), **host} for host in found]


def lines(text):
    return [" ".join(line.split()) for line in text.splitlines()]


def test_status_has_the_masters_the_packs_and_the_hosts_that_do_not_run():
    assert lines(host_table(hosts(300, stopped=["proxy-7"]), PACKS))[1:] == [
        f"master-0 store-0 {2**30} 1 running 30 MB",
        "worker-0..worker-249 pack-0 7 1 499 of 500 running 90 MB",
        "worker-250..worker-299 pack-1 8 2 100 of 100 running 50 MB",
        f"worker-7 proxy-7 {2**30} 1 stopped in pack-0",
        "`status --all` shows each of the 601 hosts",
    ]
    assert lines(host_table(hosts(60, False, dead=[f"proxy-{i}" for i in range(60) if i != 3]), {}))[2:-1] == [
        "worker-0..worker-59 kubelet-* - - 60 of 60 running 60 MB",
        "worker-0..worker-59 proxy-* - - 1 of 60 running 60 MB",
        "dead: proxy-0..proxy-2, proxy-4..proxy-59",
    ]
    assert len(lines(host_table(hosts(300), PACKS, every_row=True))) == 602
    assert len(lines(host_table(hosts(50), PACKS))) == 102


def test_a_problem_of_many_hosts_is_one_finding_with_a_command_for_all():
    crashed, paused = [f"kubelet-{i}" for i in range(250)], [f"proxy-{i}" for i in range(100)]
    known = {host["name"]: host for host in hosts(300, signal_9=crashed, exit_1=["store-0"], stopped=paused)}
    status = {"hosts": known, "off": [], "fork_server": 2**30}
    alone, many = summed_up(list(check_failures(Path("dev"), status)))
    assert alone.problem == "store-0 has ended by itself: exit 1"
    assert many.problem == "each of 250 hosts (kubelet-0..kubelet-249) has ended by itself: signal 9"
    assert " restart kubelet-0..kubelet-249" in many.remedy
    assert " resume proxy-0..proxy-99" in next(stopped_hosts(Path("dev"), status)).remedy


def test_long_lists_are_summed_up_and_short_ones_are_not():
    workers = [f"worker-{i}" for i in range(300)]
    rule = {"type": "partition", "src": ["master-0"], "dst": sorted([*workers, "master-1"]), "both": True}
    assert _links(rule) == "master-0 <-> master-1,worker-0..worker-299"
    assert listed(workers[:50]) == ", ".join(workers[:50])
    assert listed(workers[::2]).endswith("worker-22 and 138 more")


def test_ranges_are_read_as_they_are_written(seed):
    rng = Random(seed)
    names = {f"{stem}-{rng.randrange(30)}" for stem in ("proxy", "east.worker") for _ in range(25)} | {"cloud"}
    assert sorted(_tidy(",".join(ranges(names))).split(", ")) == sorted(names)
    assert _tidy("a-1..a-2|rest except b-9..b-10") == "a-1, a-2 | rest except b-9, b-10"


@pytest.mark.parametrize("text", ["worker-9..worker-1", "worker-0..worker-999999999"])
def test_a_range_that_is_backwards_or_endless_is_refused(text):
    with pytest.raises(UsageError, match="no range"):
        expanded(text)
