"""Follows Capstan's containers by the notes in the kubelets' journals, which no fault touches."""

from operator import itemgetter

from cluster.config.node_hosts import node_of_host
from cluster.journal.records import Reader
from tests.fidelity.stories.containers import Container


class NotedContainers:
    """`read` returns the records that are new since its last call."""

    def __init__(self, read):
        self._read = read
        self._running = {}

    def running(self):
        for _, _, host, _, event, data, *_ in self._read():
            if event == "container":
                self._take(node_of_host(host), data)
            elif event == "containers":  # what a kubelet has found at its start
                self._keep_only(node_of_host(host), data["running"])
        return list(self._running.values())

    def power_off(self, node):
        self.running()
        self._keep_only(node, ())

    def _take(self, node, note):
        id = note["id"]
        if note["state"] != "running":
            self._running.pop(id, None)
        elif note["pod"].startswith("default/"):
            self._running[id] = Container(id, node, id.partition("/")[0], note["ip"])

    def _keep_only(self, node, ids):
        self._running = {id: each for id, each in self._running.items() if each.node != node or id in ids}


def following_list(records):
    taken = 0

    def read():
        nonlocal taken
        new, taken = records[taken:], len(records)
        return new

    return read


def following_files(folder):
    offsets, readers = {}, {}

    def read():
        new = []
        for path in folder.glob("kubelet-*"):
            with path.open("rb") as file:
                file.seek(offsets.get(path, 0))
                new += readers.setdefault(path, Reader()).feed(file.read())
                offsets[path] = file.tell()
        return sorted(new, key=itemgetter(0))

    return read
