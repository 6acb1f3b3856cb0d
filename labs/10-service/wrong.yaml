unready-endpoints-served:
  check: proxies-follow
  says: has the endpoint.*where Service and slices say (the|no) endpoint
  replace: {'entry["conditions"]["ready"]': "True"}
endpoints-never-leave:
  check: proxies-follow
  says: has the endpoint.*where Service and slices say (the|no) endpoint
  replace: {"self.update(self.slices, old, new)": "self.update(self.slices, old, new or old)"}
rules-never-removed:
  check: proxies-follow
  says: say no rule
  replace: {if key not in self.rules: if False}
sticks-to-a-dead-endpoint:
  check: only-ready-endpoints
  says: sent a connection for
  replace: {endpoint not in rule.endpoints: endpoint is None}
one-counter-for-all:
  check: even-shares
  says: shared 6 connections
  replace: {"self.turns[rule.key] = self.turns.get(rule.key, 0)": "self.turns[0] = self.turns.get(0, 0)"}
no-affinity:
  check: clients-stick
  says: moved a client
  replace: {"if rule.affinity_seconds:": "if False:"}
affinity-for-ever:
  check: clients-stick
  says: still keeps clients
  replace: {" or now - last > rule.affinity_seconds": ""}
one-endpoint-for-each-client:
  check: clients-stick
  says: moved a client
  replace: {"(rule.key, client_ip)": client_ip, "[rule.key, client_ip]": "[client_ip]"}
slices-found-by-their-names:
  check: proxies-follow
  says: where Service and slices say
  replace: {'obj["metadata"]["labels"]["kubernetes.io/service-name"] == service': 'obj["metadata"]["name"].startswith(service)'}
every-port-is-tcp:
  check: proxies-follow
  says: where Service and slices say
  replace: {'port["protocol"]': '"TCP"'}
remembers-two-thousand-clients:
  check: clients-stick
  says: one of 2,200 with affinity
  search: true
  replace: {"= (endpoint, now)": "= (endpoint, now)\n        if len(self.clients) > 2000:\n            del self.clients[next(iter(self.clients))]"}
turns-of-a-hundred-rules:
  check: even-shares
  says: one of 150 rules
  search: true
  replace: {"turn % len(rule.endpoints)]": "turn % len(rule.endpoints)]\n        if len(self.turns) > 100:\n            self.turns.clear()"}
sticks-to-an-old-port:
  check: only-ready-endpoints
  says: sent a connection for
  search: true
  replace: {endpoint not in rule.endpoints: "endpoint is None or endpoint.ip not in [other.ip for other in rule.endpoints]"}
change-of-node-alone-skipped:
  check: proxies-follow
  says: on worker-2
  search: true
  replace: {"if rule != before.get(key)}": "if key not in before or (rule.port_name, rule.affinity_seconds, [(e.ip, e.port) for e in rule.endpoints]) != (before[key].port_name, before[key].affinity_seconds, [(e.ip, e.port) for e in before[key].endpoints])}"}
one-port-for-each-address:
  check: proxies-follow
  says: for 10.96.0.\d+:\d+/(TCP|UDP), where Service and slices say
  replace: {'sorted(set(self.endpoints(name, port["name"])))': 'sorted({e.ip: e for e in self.endpoints(name, port["name"])}.values())'}
copies-counted-but-released-once:
  check: proxies-follow
  says: where Service and slices say
  search: true
  replace:
    "        return self.update(self.slices, old, new)": "        entries = old['endpoints'] if old and not new else []\n        left = [e for n, e in enumerate(entries) if e in entries[:n]]\n        return self.update(self.slices, old, {**old, 'endpoints': left} if left else new)"
returning-client-rewinds-the-round:
  check: even-shares
  says: of returning clients
  search: true
  replace: {"        if rule.affinity_seconds:": "        self.turns[rule.key] = rule.endpoints.index(endpoint)\n        if rule.affinity_seconds:"}
last-copy-decides-readiness:
  check: proxies-follow
  says: where Service and slices say
  search: true
  replace: {'in obj["endpoints"]:': 'in {e["addresses"][0]: e for e in obj["endpoints"]}.values():'}
active-client-keeps-later-sessions-alive:
  check: clients-stick
  says: still keeps clients
  search: true
  replace:
    " or now - last > rule.affinity_seconds": " or not rule.affinity_seconds"
    "        endpoint, last = ": "        while self.clients and now - next(iter(self.clients.values()))[1] > AFFINITY_SECONDS:\n            del self.clients[next(iter(self.clients))]\n        endpoint, last = "
