# Changes that leave a solution of this folder right, by lab.
07-daemonset:
  as-it-is: {}
  one-write-at-each-look: {return plan.build(): "del plan.actions[1:]\n    return plan.build()"}
  status-first-and-from-the-cache:
    current += wanted: current += len(doomed) < len(pods[name])
    plan.add(Update(: plan.actions.insert(0, Update(
  further-fields-in-the-status:
    '"currentNumberScheduled": current}': '"currentNumberScheduled": current, "numberReady": sum(map(len, pods.values()))}'
  status-only-when-the-pods-are-done:
    'if status != daemonset["status"]:': 'if status != daemonset["status"] and not plan.actions:'
    return plan.build(): "plan.requeue_in(5)\n    return plan.build()"
08-scheduler:
  as-it-is: {}
  any-node-by-chance: {"sorted(self.nodes, key=self.left)": "self.rng.sample(list(self.nodes), len(self.nodes))"}
  node-by-hash: {key=self.left: "key=lambda name: hash((name, pod['metadata']['name']))"}
  failed-pods-free-their-room: {'== "Succeeded"': 'in ("Succeeded", "Failed")'}
  claims-room-as-it-decides:
    return next(: chosen = next(
    "self.fits(pod, name)), None)": "self.fits(pod, name)), None)\n        if chosen:\n            self.assume(pod, chosen)\n        return chosen"
09-failover:
  as-it-is: {}
  waits-past-each-limit: {lost_for >= seconds: lost_for > seconds, now + self.lease_duration: now + self.lease_duration + 1e-9}
  compares-resource-versions: {'lease["spec"]["renewTime"])': 'lease["metadata"]["resourceVersion"])'}
  evicts-only-after-the-status-is-stored:
    "if lost is not None and": "if lost is not None and lost < now and"
    watch.changed > GRACE: watch.changed >= GRACE
  evicts-first-and-writes-every-status: {tuple(actions): "tuple(reversed(actions))", '["Ready"] != status': ""}
10-service:
  as-it-is: {}
  first-turns-by-chance: {"served.get(candidate, 0)": "served.get(candidate) or -self.rng.random()"}
  removes-all-and-sets-again: {" if key not in rules]": "]"}
  every-connection-is-a-turn: {"            served[endpoint] = next": "        served[endpoint] = next"}
  finishes-its-round-after-a-change:
    "endpoint = min(rule.endpoints, key=lambda candidate: served.get(candidate, 0), default=None)":
      "left = served['left'] = [e for e in served.get('left', []) if e in rule.endpoints] or list(rule.endpoints)\n            endpoint = left.pop() if left else None"
  affinity-as-a-flag:
    seconds = AFFINITY_SECONDS if: seconds = True if
    now + rule.affinity_seconds: now + AFFINITY_SECONDS
    "from nodes.proxy.table import Changes, Endpoint, ForwardingRule, ServiceAddress": "import nodes.proxy.table as types\nfrom nodes.proxy.table import *\nassert types.Changes is Changes"
