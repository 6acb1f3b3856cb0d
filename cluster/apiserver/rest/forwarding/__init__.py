"""Requests that the apiserver authenticates, authorizes and audits, and then passes on to a server in the cluster.

    request         has the steps that both kinds share
    proxy           serves the subresource `proxy`; `proxy_targets` finds its server, and `links` rewrites its pages
    aggregated      serves the group versions of APIServices
    headers         says which headers pass, and which are added

Sources: Kubernetes, "Proxies in Kubernetes" and "Configure the Aggregation Layer".
"""
