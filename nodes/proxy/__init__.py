"""kube-proxy: makes a table of rules from Services and EndpointSlices, and programs the data path with it.

`table.py` computes the rules, `programmer.py` keeps them in the data path, and `balance.py` chooses the endpoint of a
new connection. A lab imports from `nodes.proxy.table`, so that module's path is public.
"""
