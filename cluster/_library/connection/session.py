from cluster._base.state_folder import STATE as STATE
from cluster._library.connection.cluster_folder import *  # noqa: F403
from cluster._library.connection.running_cluster import RunningCluster

Session = RunningCluster
