daemon-names-random:
  check: created-once
  says: runs already
  replace: {"{name}-{node}": "{name}-{ctx.rng.getrandbits(20):x}"}
delete-without-uid:
  check: deletes-what-it-saw
  says: without naming its uid
  replace: {', pod["metadata"]["uid"])': ")"}
evicts-from-silent-node:
  check: keeps-good-pods
  says: which was running on an eligible node
  replace: {if SPARE_LABEL: 'if n["status"]["conditions"][0]["status"] == "True" and SPARE_LABEL'}
takes-all-pods-for-its-own:
  check: keeps-good-pods
  says: which is not the set's
  replace: {'view.owned_by(daemonset["metadata"]["uid"], ': view.list(}
status-at-every-look:
  check: quiet-when-done
  says: still writes
  replace: {'not status.items() <= daemonset["status"].items()': "True"}
failed-pods-stay:
  check: daemonset-coverage
  says: leaves a failed pod
  replace: {' and pod["status"]["phase"] != "Failed"': ""}
spares-counted:
  check: status-true
  says: leaves the status
  replace: {"len(eligible)": 'len(view.list("Node"))'}
names-from-the-builtin-hash:
  check: created-once
  says: runs already
  replace: {"{name}-{node}": "{name}-{abs(hash(node))}"}
empty-label-is-no-label:
  check: daemonset-coverage
  says: has the label .*=""
  replace: {'SPARE_LABEL not in n["metadata"]["labels"]': 'not n["metadata"]["labels"].get(SPARE_LABEL)'}
pods-known-by-their-names:
  check: created-once
  says: runs already
  replace: {"if node not in covered": 'if not view.get("Pod", namespace, f"{name}-{node}")'}
every-pod-counts-as-running:
  check: status-true
  says: of them with a running pod
  replace: {"len(covered)": 'len(view.owned_by(daemonset["metadata"]["uid"], "Pod"))'}
no-uid-when-the-node-is-gone:
  check: deletes-what-it-saw
  says: without naming its uid
  replace: {'pod["metadata"]["uid"])': 'pod["metadata"]["uid"] if view.get("Node", "", pod["spec"]["nodeName"]) else None)'}
names-joined-without-a-mark:
  check: daemonset-coverage
  says: leaves no pod
  search: true
  replace: {"{name}-{node}": "{name}{node}"}
names-from-a-short-digest:
  check: daemonset-coverage
  says: leaves no pod
  search: true
  replace: {"{name}-{node}": "{name}-{sha256(node.encode()).hexdigest()[:3]}", "SPARE_LABEL =": "from hashlib import sha256\nSPARE_LABEL ="}
new-name-after-a-failed-pod:
  check: created-once
  says: runs already
  search: true
  replace: {"{name}-{node}": "{name}-{node}-{len(actions)}"}
