"""What a cluster is made of, as values: its spec, its timers, its addresses and the names of its hosts.

spec                         the cluster's shape and its timing profiles
timers, timer_support        the timers that a user can set, and which components can follow them
timer_parts                  the timers of parts that a cluster may lack
addresses, address_plan      its addresses on loopback, and those of its pods on either pod network
node_hosts, cluster_names    the names of a node's kubelet and proxy, and those of a federation's hosts
name_ranges                  ranges of names such as `worker-0..9`
added_hosts                  the hosts that a user adds
initial_logs                 the logs with which the store's members can begin
"""
