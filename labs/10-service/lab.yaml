format: 1
title: The proxy behind a Service
version: 6
hours: 4
hidden: 100
imports:
  - nodes.proxy.table:Changes
  - nodes.proxy.table:Endpoint
  - nodes.proxy.table:ForwardingRule
  - nodes.proxy.table:ServiceAddress
trials: [proxy, proxy-varied]
search: proxy
parameters:
  affinity_seconds: [10, 20, 40, 80]
requires: proxies-follow
checks: {proxies-follow: 36, only-ready-endpoints: 22, even-shares: 16, clients-stick: 20}
questions:
  refused: A client of cart connects after each of 20 changes. How often is there no endpoint for it?
  moved: How often does it get another endpoint than the time before, in spite of affinity?
  most-endpoints: How many ready endpoints does a Service have at most?
