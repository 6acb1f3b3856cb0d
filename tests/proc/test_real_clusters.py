"""The shipped experiments on programs that look at their own addresses, and so need the pod network `private`."""

import re

import pytest

from capstan.execution.recording import run_directory
from tests.proc.real_software import run_real

pytestmark = [pytest.mark.proc, pytest.mark.soak, pytest.mark.usefixtures("own_network")]
POD_ADDRESS = r"(10\.244\.\d+\.\d+)"


def holding_run(folder, scenario):
    assert run_real(folder, scenario)["outcome"] == "holds"
    return run_directory.load(folder / "run")[0]


def written(run, pattern, since=0):
    """Returns the first match of the pattern in the log of each pod that has one, by pod."""
    found = {}
    for log in run.logs:
        for time, text in log.lines:
            if time >= since and (match := re.findall(pattern, text)):
                found.setdefault(log.pod, match[0])
    return found


def test_mongodb_elects_a_primary_on_the_side_of_the_majority(tmp_path):
    [cut] = holding_run(tmp_path, "real/mongo-primary-cut-off").strikes
    [old] = cut.groups[0]
    assert len({link.dst for link in cut.links if link.src == old and link.hit}) == 2


def test_consul_finds_its_addresses_and_gossips_over_udp(tmp_path):
    run = holding_run(tmp_path, "real/consul-gossip")
    assert len(set(written(run, f"Cluster Addr: {POD_ADDRESS}").values())) == 3
    _, udp = run.strikes
    # A server that had failed and returned during the cut of TCP would pass the timeline's conditions.
    failure = r"memberlist\.lan: memberlist: Marking consul-2 as failed"
    times = [time for log in run.logs for time, text in log.lines if re.search(failure, text)]
    assert min(times) > udp.since


def test_erlang_nodes_take_their_names_from_eth0(tmp_path):
    run = holding_run(tmp_path, "real/erlang-two-leaders")
    assert len(set(written(run, f"started as app@{POD_ADDRESS}").values())) == 3
    [cut] = run.strikes
    assert written(run, "met another leader", cut.since)
