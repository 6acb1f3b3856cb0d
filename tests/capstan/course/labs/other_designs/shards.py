"""Lab 15 in another design: configurations go through the log one by one, a new owner fetches its shards, and
transactions use two-phase commit with locks on keys, which aborts an attempt instead of waiting."""

SHARD_DIGIT = "first"


def shard_of(key):
    return int(key[0] if SHARD_DIGIT == "first" else key[-1])


def keys_in(index, steps):
    return {step[1] for step in steps if shard_of(step[1]) == index}


def run(index, data, steps, results):
    for place, (name, key, *text) in enumerate(steps):
        if shard_of(key) == index and name == "get":
            results[place] = data.get(key, "")
        elif shard_of(key) == index:
            data[key] = data.get(key, "") + text[0]
    return results


def is_locked(index, shard, steps):
    holders = [*shard["prepared"].values(), *(t for t in shard["open"].values() if t["state"] == "prepare")]
    return any(keys_in(index, steps) & keys_in(index, holder["steps"]) for holder in holders)


class Client:
    def __init__(self, host):
        self.host, self.serial, self.steps = host, 0, None

    def configure(self, number, owners):
        self.owners = owners

    def ask(self, steps):
        self.serial, self.steps = self.serial + 1, steps
        self.tick()

    def tick(self):
        if self.steps:
            index = shard_of(self.steps[0][1])
            for server in self.host.groups[self.owners[index]]:
                self.host.send(server, ["begin", index, self.host.name, self.serial, self.steps])
            self.host.set_timer(self.host.rng.uniform(0.2, 0.5))

    def step(self, src, message):
        if self.steps and message["serial"] == self.serial:
            self.steps = None
            self.host.answer(message["results"])


class Server:
    def __init__(self, host):
        self.host, self.known, self.number = host, [], 0
        self.shards, self.wanted, self.given = {}, {}, {}

    def configure(self, number, owners):
        self.known.append(owners)
        if number == 0:
            self.owners = owners
            for index in (index for index, group in enumerate(owners) if group == self.host.group):
                self.shards[index] = {name: {} for name in ("data", "sessions", "open", "prepared", "latest")}
            self.host.set_timer(0.25)

    def tick(self):
        self.host.set_timer(0.25)
        if not self.host.leads:
            return
        if not self.wanted and len(self.known) > self.number + 1:
            self.host.propose(["configuration", self.number + 1, self.known[self.number + 1]])
        for index, group in self.wanted.items():
            self.send(group, ["fetch", index, self.number])
        for (index, number), (group, _) in self.given.items():
            self.send(group, ["arrived?", index, number, self.host.group])
        for index, shard in self.shards.items():
            for client in shard["open"]:
                self.push(index, client)

    def send(self, group, message):
        for server in self.host.groups[group] if self.host.leads else ():
            self.host.send(server, message)

    def to_shard(self, kind, index, *rest):
        self.send(self.known[-1][index], [kind, index, *rest])

    def step(self, src, message):
        kind, index, number = message[:3]
        if not self.host.leads:
            return
        if kind == "fetch" and (index, number) in self.given:
            group, shard = self.given[index, number]
            self.send(group, ["install", index, number, shard])
        elif kind == "arrived?" and (self.number, index not in self.wanted) >= (number, True):
            self.send(message[3], ["forget", index, number])
        elif kind not in ("fetch", "arrived?"):
            self.host.propose(message)

    def apply(self, command):
        match command:
            case ["configuration", number, owners] if number == self.number + 1 and not self.wanted:
                for index, (old, new) in enumerate(zip(self.owners, owners, strict=True)):
                    if old == self.host.group != new:
                        self.given[index, number] = new, self.shards.pop(index)
                    elif new == self.host.group != old:
                        self.wanted[index] = old
                self.number, self.owners = number, owners
            case ["install", index, number, shard] if number == self.number and index in self.wanted:
                self.shards[index] = shard
                del self.wanted[index]
            case ["forget", index, number]:
                self.given.pop((index, number), None)
            case ["begin" | "prepare" | "vote" | "commit" | "abort" | "end" as kind, index, *rest]:
                if index in self.shards:
                    getattr(self, kind)(index, self.shards[index], *rest)

    def begin(self, index, shard, client, serial, steps):
        if serial > shard["sessions"].get(client, {"serial": 0})["serial"]:
            if client in shard["open"] or is_locked(index, shard, steps):
                return
            if others := {shard_of(step[1]) for step in steps} - {index}:
                shard["attempts"] = shard.get("attempts", 0) + 1
                attempt = [serial, shard["attempts"]]
                shard["open"][client] = {"id": attempt, "steps": steps, "other": others.pop(), "state": "prepare"}
                self.push(index, client)
                return
            self.complete(index, shard, client, serial, steps, [None] * len(steps))
        elif self.host.leads:
            self.host.send(client, shard["sessions"][client])

    def complete(self, index, shard, client, serial, steps, results):
        shard["sessions"][client] = {"serial": serial, "results": run(index, shard["data"], steps, results)}
        if self.host.leads:
            self.host.send(client, shard["sessions"][client])

    def push(self, index, client):
        attempt = self.shards[index]["open"][client]
        self.to_shard(attempt["state"], attempt["other"], index, client, attempt["id"], attempt["steps"])

    def prepare(self, index, shard, coordinator, client, id, steps):
        if id > shard["latest"].get(client, []):
            shard["latest"][client] = id
            if client not in shard["prepared"] and not is_locked(index, shard, steps):
                shard["prepared"][client] = {"id": id, "steps": steps}
        agreed = shard["prepared"].get(client, {}).get("id") == id
        results = run(index, dict(shard["data"]), steps, [None] * len(steps)) if agreed else None
        self.to_shard("vote", coordinator, client, id, results)

    def vote(self, index, shard, client, id, results):
        attempt = shard["open"].get(client)
        if attempt and (attempt["id"], attempt["state"]) == (id, "prepare"):
            attempt["state"] = "commit" if results else "abort"
            if results:
                self.complete(index, shard, client, id[0], attempt["steps"], results)
            self.push(index, client)

    def commit(self, index, shard, coordinator, client, id, steps):
        if shard["prepared"].get(client, {}).get("id") == id:
            run(index, shard["data"], steps, [None] * len(steps))
        self.abort(index, shard, coordinator, client, id, steps)

    def abort(self, index, shard, coordinator, client, id, steps):
        if shard["prepared"].get(client, {}).get("id") == id:
            del shard["prepared"][client]
        self.to_shard("end", coordinator, client, id)

    def end(self, index, shard, client, id):
        if shard["open"].get(client, {}).get("id") == id:
            del shard["open"][client]
