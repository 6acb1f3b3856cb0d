"""kube-proxy: makes a table of rules from Services and EndpointSlices, and programs the data path with it.

The table itself is public, in `nodes.proxy.table`, because a lab imports from it.
"""
