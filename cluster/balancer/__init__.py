"""The load balancer: one address for all masters, with TCP connections forwarded to a ready apiserver."""
