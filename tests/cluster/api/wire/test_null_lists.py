"""A missing list is null in an answer, as in Go, unless a client would fail on it."""

from cluster.api.wire.zero_values import with_zero_values, without_zero_values


def test_a_missing_list_is_null_only_where_clients_read_that():
    stored = {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {}, "addressType": "IPv4"}
    shown = with_zero_values(stored)
    assert (shown["ports"], shown["endpoints"]) == (None, [])
    assert without_zero_values(shown, stored) == stored
