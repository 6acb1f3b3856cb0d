"""A server for every workload of an own client, which syncs each change before it answers. With HOSTS it is the client.

With REPLICATED, two pods copy the adds of a set to each other. With BROKEN it has one bug for each kind of data.
With ACCESS_LOG it notes each request in that file, which it never syncs.
"""

import json
import os
import socket
import sys
import threading
import time
from collections import defaultdict
from contextlib import suppress

BROKEN, REPLICATED = "BROKEN" in os.environ, "REPLICATED" in os.environ
PEER = "db-1.db" if socket.gethostname() == "db-0" else "db-0.db"
lists, lock = defaultdict(list), threading.Lock()


class Store:
    """Each key has the list of all its values. The changes of one request are one line of the file."""

    def __init__(self):
        self.file, self.changes, self.reads = os.open("/data/log", os.O_RDWR | os.O_CREAT | os.O_APPEND), [], 0
        os.fsync(os.open("/data", os.O_RDONLY))
        for line in os.pread(self.file, 1 << 24, 0).splitlines():
            with suppress(ValueError):  # a power cut has torn this line
                for key, value in json.loads(line):
                    lists[key].append(value)

    def commit(self):
        if self.changes:
            os.write(self.file, b"\n%s\n" % json.dumps(self.changes).encode())
            os.fsync(self.file)
            self.changes.clear()

    def put(self, key, value):
        lists[key].append(value)
        self.changes.append((key, value))
        return len(lists[key])

    def get(self, key):
        return lists[key][-1] if lists[key] else None

    def cached(self, key):
        """A broken server answers every third read from a cache that it never renews."""
        self.reads += 1
        return lists[key][0] if BROKEN and lists[key] and self.reads % 3 == 0 else self.get(key)

    def register(self, f, key, value):
        if f == "read":
            return self.cached(key)
        if f == "cas" and self.get(key) != value[0]:
            return False
        return bool(self.put(key, value[1] if f == "cas" else value))

    def rw_register(self, f, key, steps):
        for step in steps:
            if step[0] == "r":
                step[2] = self.cached(step[1])
            else:
                self.put(*step[1:])
        return steps

    def append(self, f, key, steps):
        for step in steps:
            if step[0] == "r":
                step[2] = list(lists[step[1]])
            elif self.put(*step[1:]) % 5 == 0 and BROKEN:
                self.put(*step[1:])  # as after a retry
            elif len(lists[step[1]]) % 7 == 0 and BROKEN:
                raise InterruptedError  # and nothing is rolled back
        return steps

    def set(self, f, key, value):
        return sorted({*lists[key]}) if f == "read" else self.put(key, value)

    def counter(self, f, key, value):
        return sum(lists[key]) if f == "read" else self.put(key, value)

    def bank(self, f, key, value):
        if f == "read":
            return self.get(key)
        if f == "init":
            return self.get(key) or self.put(key, value)
        (source, target, amount), balances = value, list(self.get(key))
        if balances[source] < amount:
            return False
        balances[source] -= amount
        if BROKEN:  # others see the debit before the credit
            self.put(key, balances)
            lock.release()
            time.sleep(0.1)
            lock.acquire()
            balances = list(self.get(key))
        balances[target] += amount
        return bool(self.put(key, balances))

    def queue(self, f, key, value):
        if f == "enqueue":
            return self.put(key, value)
        taken = lists[f"taken {key}"]
        if value in taken:
            return lists[key][taken.index(value)]
        if len(taken) == len(lists[key]):
            return None
        return lists[key][self.put(f"taken {key}", value) - 1]

    def lock(self, f, key, value):
        owner, until = self.get(key) or (None, 0)
        if f == "release":
            return owner == value and bool(self.put(key, None))
        return (BROKEN or until < time.time()) and self.put(key, (value[0], time.time() + value[1]))

    def unique_ids(self, f, key, value):
        return self.put("ids", 0)

    def log(self, f, key, value):
        if f == "send":
            return self.put(key, value) - 1
        return [(name, list(enumerate(lists[name]))[first:]) for name, first in value]


def ask(host, request):
    outcome = "fail"
    with suppress(OSError, ValueError), socket.create_connection((host, 7000), 1) as server:
        outcome = "unknown"
        server.settimeout(10)
        server.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(server.makefile().readline())
    return {"type": outcome, "error": "no answer"}


def perform(store, request):
    f = request["f"]
    if f == "add" and REPLICATED and not BROKEN and (copy := ask(PEER, request | {"f": "copy"}))["type"] != "ok":
        return copy
    with lock:
        if f in ("open", "all"):
            return {"type": "ok", "value": dict(lists) if f == "all" else None}
        try:
            value = getattr(store, request["workload"].replace("-", "_"))(f, request.get("key"), request.get("value"))
        except InterruptedError:
            return {"type": "fail", "error": "aborted"}
        store.commit()
        return {"type": "ok", "value": value}


def answer(store, connection):
    with suppress(OSError, ValueError), connection:
        request = json.loads(connection.makefile().readline())
        if "ACCESS_LOG" in os.environ:
            with open(os.environ["ACCESS_LOG"], "a") as file:
                print(request["f"], file=file)
        connection.sendall(json.dumps(perform(store, request)).encode() + b"\n")


def catch_up(store):
    while True:
        for key, values in ask(PEER, {"f": "all"}).get("value", {}).items():
            with lock:
                for value in {*values} - {*lists[key]}:
                    store.put(key, value)
                store.commit()
        time.sleep(0.3)


def serve():
    store, listener = Store(), socket.create_server(("", 7000))
    if REPLICATED and not BROKEN:
        threading.Thread(target=catch_up, args=(store,)).start()
    while True:
        threading.Thread(target=answer, args=(store, listener.accept()[0])).start()


def be_client():
    hosts = os.environ["HOSTS"].split(",")
    host = hosts[int(os.environ["CAPSTAN_CLIENT"]) % len(hosts)]
    for line in sys.stdin:
        request = json.loads(line) | {"workload": os.environ["CAPSTAN_WORKLOAD"]}
        if request["f"] == "dequeue":
            request["value"] = os.urandom(8).hex()  # so that it can be repeated, and leaves no element in doubt
        while (reply := ask(host, request))["type"] != "ok" and request["f"] == "dequeue":
            time.sleep(0.2)
        print(json.dumps(reply | {"id": request["id"]}), flush=True)


def adds_kept(run):
    """An own check of the workload `set`."""
    added = {o["value"] for o in run["history"] if (o["f"], o["type"]) == ("add", "ok")}
    lost = added.difference(*(read["result"] for read in run["final"]["reads"]))
    return {"verdict": "violated" if lost else "ok", "reason": f"{len(lost)} adds were lost"}


if __name__ == "__main__":
    be_client() if "HOSTS" in os.environ else serve()
