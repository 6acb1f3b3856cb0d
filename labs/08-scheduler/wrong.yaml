assumes-nothing:
  check: no-overcommit
  says: \(assumed\)
  replace: {"self.placed[name_of(pod)] = (pod, node)": pass}
old-event-ends-assumption:
  check: no-overcommit
  says: \(assumed\)
  replace: {'elif new["spec"].get("nodeName"):': "else:"}
ending-pods-weigh-nothing:
  check: no-overcommit
  says: \(has a deletionTimestamp\)
  replace: {new is None or: 'new is None or "deletionTimestamp" in new["metadata"] or'}
not-ready-is-fine:
  check: taints-respected
  says: which is not Ready
  replace: {'and {"type": "Ready", "status": "True"} in node["status"]["conditions"]': ""}
failed-bind-forgotten:
  check: scheduled-if-it-fits
  says: which fits on worker
  replace: {"self.placed.pop(name_of(pod), None)": pass}
selector-ignored:
  check: placed-as-asked
  says: lacks the label
  replace: {'pod["spec"]["nodeSelector"]': "{}"}
ports-ignored:
  check: ports-distinct
  says: has port
  replace: {"ports(pod) & ports(other)": "False"}
only-its-own-pods-count:
  check: no-overcommit
  says: while the pod requests
  replace: {'elif new["spec"].get("nodeName"):': "elif False:"}
one-toleration-is-enough:
  check: taints-respected
  says: whose taint it does not tolerate
  replace: {'node["spec"]["taints"]': 'node["spec"]["taints"][:1]'}
first-condition-is-ready:
  check: scheduled-if-it-fits
  says: which fits on worker
  replace: {'node["status"]["conditions"]': 'node["status"]["conditions"][:1]'}
pod-first-seen-ending-weighs-nothing:
  check: no-overcommit
  says: \(has a deletionTimestamp\)
  replace: {'elif new["spec"].get("nodeName"):': 'elif new["spec"].get("nodeName") and (old or "deletionTimestamp" not in new["metadata"]):'}
looks-at-five-hundred-nodes:
  check: scheduled-if-it-fits
  says: which fits on worker-1099
  search: true
  replace: {self.nodes.items(): "list(self.nodes.items())[:500]"}
change-of-allocatable-alone-skipped:
  check: no-overcommit
  says: while the pod requests
  search: true
  replace: {"self.nodes[name_of(new)] = new": "if not old or old['spec'] != new['spec'] or old['metadata']['labels'] != new['metadata']['labels'] or old['status']['conditions'] != new['status']['conditions']:\n            self.nodes[name_of(new)] = new"}
no-room-remembered-until-an-event:
  check: scheduled-if-it-fits
  says: found no node for waits-for-cpu
  search: true
  replace:
    "self.placed = {}, {}": "self.placed, self.hopeless = {}, {}, set()"
    "def node(self, old, new):": "def node(self, old, new):\n        self.hopeless.clear()"
    "def pod(self, old, new):": "def pod(self, old, new):\n        self.hopeless.clear()"
    "return max(room, key=room.get, default=None)": "if not room:\n            self.hopeless.add(name_of(pod))\n        return None if name_of(pod) in self.hopeless else max(room, key=room.get)"
resized-pod-keeps-its-weight:
  check: no-overcommit
  says: while the pod requests
  search: true
  replace: {'elif new["spec"].get("nodeName"):': 'elif new["spec"].get("nodeName") and not (old and old["spec"].get("nodeName")):'}
ready-unless-it-says-otherwise:
  check: taints-respected
  says: which has no condition Ready
  search: true
  replace: {'{"type": "Ready", "status": "True"} in node["status"]["conditions"]': 'all(c["status"] == "True" for c in node["status"]["conditions"] if c["type"] == "Ready")'}
ports-of-two-protocols-differ:
  check: ports-distinct
  says: has port
  replace: {'{port["hostPort"] for': '{(port["hostPort"], port.get("protocol", "TCP")) for'}
unknown-pods-weigh-nothing:
  check: no-overcommit
  says: left beside the reserve of \d+m
  replace: {'== "Succeeded"': 'not in ("Pending", "Running")'}
no-room-remembered-until-cpu-is-freed:
  check: scheduled-if-it-fits
  says: found no node for pod-c
  search: true
  replace:
    "self.placed = {}, {}": "self.placed, self.hopeless = {}, {}, set()"
    "def node(self, old, new):": "def node(self, old, new):\n        self.hopeless.clear()"
    "def pod(self, old, new):": "def pod(self, old, new):\n        if cpu(old or new):\n            self.hopeless.clear()"
    "def forget(self, pod):": "def forget(self, pod):\n        if cpu(pod):\n            self.hopeless.clear()"
    "return max(room, key=room.get, default=None)": "if not room:\n            self.hopeless.add(repr(pod))\n        return None if repr(pod) in self.hopeless else max(room, key=room.get)"
