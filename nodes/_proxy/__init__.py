"""kube-proxy: makes a table of rules from Services and EndpointSlices, and in real processes forwards connections by
it."""
