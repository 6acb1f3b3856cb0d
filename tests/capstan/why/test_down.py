"""A process that has ended with its whole cluster names `down`, and one that ends later does not."""

import pytest

from capstan.why.indexes.index import Indexes
from capstan.why.standing import evidence_of_world
from cluster.config.cluster_names import HUB, in_world
from cluster.journal.reasons import DOWN


@pytest.mark.parametrize("cluster", [HUB, "east"])
@pytest.mark.parametrize(("now", "stopped_at"), [(4.5, 2.0), (7.0, None)])
def test_only_the_end_after_down_is_attributed_to_it(cluster, now, stopped_at):
    host = in_world(cluster, "kubelet-0")
    events = [(1.0, host, "boot"), (2.0, "supervisor", DOWN), (3.0, host, "exited"), (4.0, host, "boot")]
    events += [(5.0, host, "exited"), (6.0, host, "boot")]
    records = [(time, 0, name, 1, event, {}) for time, name, event in events if time <= now]
    evidence = evidence_of_world(records, {"kubelet-0": "worker-0"}, now, cluster)
    assert Indexes(evidence).processes.last_end("kubelet-0", now).cluster_stopped_at == stopped_at
