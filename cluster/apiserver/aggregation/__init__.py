"""Aggregated APIs: group versions that an APIService hands to a server in the cluster.

    api_services    says which APIServices are forwarded, where to, and what their condition is
    discovery       reads a server's list of resources, and adds it to the apiserver's documents
    identity        names the user to a server, and publishes the authority that signs for that
    aggregator      checks each server again and again, and writes what it finds

The requests themselves pass `rest/forwarding/aggregated.py`.
"""
