"""The table and the balancer of a proxy. README.md has the rules."""

from nodes.proxy.table import Changes, Endpoint, ForwardingRule, ServiceAddress


class ServiceTable:
    def __init__(self, node, node_ip):
        """Of the node that it runs on; this lab needs neither."""

    def service(self, old, new):
        """A Service was added (`old` is None), changed, or deleted (`new` is None)."""
        return Changes()

    def slice(self, old, new):
        """The same for an EndpointSlice."""
        return Changes()


class EndpointBalancer:
    def __init__(self, mode, rng):
        """The mode is always "round-robin"."""

    def pick(self, rule, client_ip, now):
        """The Endpoint for a new connection, or None."""
