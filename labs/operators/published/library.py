"""What the twelve operators share: a client, caches and a loop. It needs only Python's standard library.

Each operator looks after the Database `db`, and is its own mended twin if it is started with --mended.
"""

import base64
import http.client
import json
import os
import queue
import re
import ssl
import sys
import tempfile
import threading  # noqa: TID251
from contextlib import suppress

MENDED = "--mended" in sys.argv
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
GROUPS = {"Database": "example.com/v1", "StatefulSet": "apps/v1"}
CLAIM = "PersistentVolumeClaim"
POD = {"containers": [{"name": "db", "image": "pause"}]}


class Conflict(Exception):
    """The object is not what the operator took it for."""


def credentials():
    """Returns the server, the TLS context and the headers, from the pod or else from KUBECONFIG."""
    if host := os.environ.get("KUBERNETES_SERVICE_HOST"):
        with open(f"{ACCOUNT}/token") as token:
            tls = ssl.create_default_context(cafile=f"{ACCOUNT}/ca.crt")
            return f"{host}:{os.environ['KUBERNETES_SERVICE_PORT']}", tls, {"Authorization": f"Bearer {token.read()}"}
    with open(os.environ["KUBECONFIG"]) as file:
        config = dict(re.findall(r"([\w-]+): (\S+)", file.read()))
    tls = ssl.create_default_context(cadata=base64.b64decode(config["certificate-authority-data"]).decode())
    with tempfile.NamedTemporaryFile(buffering=0) as pair:
        pair.write(base64.b64decode(config["client-certificate-data"]) + base64.b64decode(config["client-key-data"]))
        tls.load_cert_chain(pair.name)
    return config["server"].removeprefix("https://"), tls, {}


SERVER, TLS, HEADERS = credentials()
API = http.client.HTTPSConnection(SERVER, context=TLS)


def send(connection, method, kind, rest, body=None):
    root = f"/apis/{GROUPS[kind]}" if kind in GROUPS else "/api/v1"
    headers = {**HEADERS, "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
    connection.request(method, f"{root}/namespaces/default/{kind.lower()}s{rest}", body and json.dumps(body), headers)
    return connection.getresponse()


def call(method, kind, rest="", body=None):
    """Returns the answer, or None if there is no such object."""
    answer = send(API, method, kind, rest, body)
    found = json.load(answer)
    if answer.status >= 400 and answer.status != 404:
        raise (Conflict if answer.status == 409 else RuntimeError)(found["message"])
    return None if answer.status == 404 else found


def get(kind, name):
    return call("GET", kind, f"/{name}")


def find(kind, labels="app=db"):
    return {obj["metadata"]["name"]: obj for obj in call("GET", kind, f"?labelSelector={labels}")["items"]}


def create(kind, name, labels=None, **fields):
    metadata = {"name": name, "labels": {"app": "db", **(labels or {})}}
    return call("POST", kind, "", {"apiVersion": GROUPS.get(kind, "v1"), "kind": kind, "metadata": metadata, **fields})


def ensure(kind, name, labels=None, **fields):
    return get(kind, name) or create(kind, name, labels, **fields)


def patch(kind, name, **fields):
    return call("PATCH", kind, f"/{name}", fields)


def delete(kind, name, uid=None):
    call("DELETE", kind, f"/{name}", uid and {"preconditions": {"uid": uid}})


def set_status(db, **fields):
    if any(db["status"].get(name) != value for name, value in fields.items()):
        patch("Database", "db/status", status=fields)
        db["status"].update(fields)


def is_deleting(obj):
    return "deletionTimestamp" in obj["metadata"]


def ordinal(name):
    return int(name.rpartition("-")[2])


def claim(size="1Gi", **more):
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **more}


def stateful_set(replicas, data=None):
    """Returns the spec of a StatefulSet whose pods db-N have the claims data-db-N."""
    return {
        "replicas": replicas,
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": {"app": "db"}},
        "template": {"metadata": {"labels": {"app": "db"}}, "spec": POD},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": data or claim()}],
    }


def scale_members(size):
    """Keeps so many members. ConfigMaps stand for them where a bug does not depend on pods."""
    there, wanted = find("ConfigMap").keys(), {f"db-{number}" for number in range(size)}
    for name in sorted(wanted - there):
        create("ConfigMap", name)
    for name in sorted(there - wanted):
        delete("ConfigMap", name)


def follow(kind, updates):
    """Reports each state of a cache. Like a recent client-go, it gets its first objects from the watch."""
    query = "?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    while True:
        cache, is_filled = {}, False
        with suppress(OSError, http.client.HTTPException):
            answer = send(http.client.HTTPSConnection(SERVER, context=TLS), "GET", kind, query)
            if answer.status != 200:
                print(answer.read().decode(), flush=True)
                os._exit(1)
            for event in map(json.loads, answer):
                if event["type"] in ("ADDED", "MODIFIED"):
                    cache[event["object"]["metadata"]["name"]] = event["object"]
                elif event["type"] == "DELETED":
                    del cache[event["object"]["metadata"]["name"]]
                elif is_filled or event["type"] == "ERROR":
                    continue
                if is_filled := is_filled or event["type"] == "BOOKMARK":
                    updates.put((kind, dict(cache)))


def run(reconcile, watches=(), on_cache=lambda cache: None):
    """Calls `on_cache` with the cached objects by kind and name after each event, and `reconcile` after a burst.

    `reconcile` gets the Database from the API, so that an operator has no other bug than the one that it shows."""
    updates, cache = queue.SimpleQueue(), {}
    for kind in ("Database", *watches):
        threading.Thread(target=follow, args=(kind, updates), daemon=True).start()
    while True:
        cache.update([updates.get()])
        if len(cache) > len(watches):
            with suppress(Conflict):
                on_cache(cache)
            with suppress(Conflict):  # the other write causes an event, and so another attempt
                if updates.empty() and (db := get("Database", "db")):
                    reconcile({"status": {}, **db})
