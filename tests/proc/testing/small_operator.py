"""An operator of Pools that starts quickly: `small_operator.py MISTAKE`.

counts: counts members in its cache. believes: takes the size from its cache. edges: acts on events, not on lists.
untyped: creates without a Content-Type, as some client libraries do. invalid: creates what the API refuses.
"""

import http.client
import json
import os
import queue
import re
import ssl
import sys
import threading

pki, mistake = os.path.dirname(os.environ["KUBECONFIG"]) + "/pki", sys.argv[1]
POOLS, MAPS = "/apis/example.com/v1/namespaces/default/pools", "/api/v1/namespaces/default/configmaps"
server = re.search("https://(.*)", open(os.environ["KUBECONFIG"]).read())[1]
tls = ssl.create_default_context(cafile=f"{pki}/ca.crt")
tls.load_cert_chain(f"{pki}/admin.crt", f"{pki}/admin.key")
work, caches = queue.Queue(), {}


def call(method, path, body=None):
    connection = http.client.HTTPSConnection(server, context=tls)
    form = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers = {} if (mistake, method) == ("untyped", "POST") else {"Content-Type": form}
    connection.request(method, path, body and json.dumps(body), headers)
    return connection.getresponse()


def follow(path):
    revision = None
    while True:
        if revision is None:
            listed = json.load(call("GET", path))
            revision = listed["metadata"]["resourceVersion"]
            caches[path] = {obj["metadata"]["name"]: obj for obj in listed["items"]}
            for obj in listed["items"] if path == POOLS and mistake != "edges" else ():
                work.put(obj)
        try:
            for event in map(json.loads, call("GET", f"{path}?watch=1&resourceVersion={revision}")):
                meta = event["object"].get("metadata", {})
                revision = meta.get("resourceVersion")
                if event["type"] == "DELETED":
                    del caches[path][meta["name"]]
                elif event["type"] != "ERROR":
                    caches[path][meta["name"]] = event["object"]
                    if path == POOLS:
                        work.put(event["object"])
        except OSError, http.client.HTTPException:
            pass


for path in (POOLS, MAPS):
    threading.Thread(target=follow, args=(path,), daemon=True).start()
while True:
    pool = work.get()
    name = pool["metadata"]["name"]
    if mistake != "believes":
        pool = json.load(call("GET", f"{POOLS}/{name}"))
    if pool["kind"] != "Pool":
        continue
    have = len(json.load(call("GET", f"{MAPS}?labelSelector=pool"))["items"])
    if mistake == "counts":
        have = sum(member.startswith(name) for member in list(caches.get(MAPS, ())))
    owner = {"apiVersion": "example.com/v1", "kind": "Pool", "name": name, "uid": pool["metadata"]["uid"]}
    for _ in range(pool["spec"]["size"] - have):
        meta = {"generateName": f"{name}-", "labels": {"pool": name}, "ownerReferences": [owner]}
        if mistake == "invalid":
            meta["labels"]["not a key"] = ""
        call("POST", MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta})
    call("PATCH", f"{POOLS}/{name}/status", {"status": {"size": pool["spec"]["size"]}})
