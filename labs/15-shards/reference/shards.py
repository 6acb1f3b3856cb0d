"""Shards that move between Raft groups, with transactions on two of them.

A shard is a state machine of its own, with its data, its sessions and its lock, and it moves as a whole. Messages are
addressed to shards, so a transaction goes on wherever its shards are.

A transaction goes to its lower shard, which locks itself and passes it on. The higher shard runs its steps and returns
their results. The lower shard then runs its own steps, unlocks and answers. Locks are taken in rising order, so there
is no deadlock, and no transaction is ever aborted.
"""

SHARD_DIGIT = "first"
RETRY_SECONDS = 0.4


def shard_of(key):
    return int(key[0] if SHARD_DIGIT == "first" else key[-1])


def shards_of(steps):
    return [shard_of(step[1]) for step in steps]


class Client:
    def __init__(self, host):
        self.host, self.number, self.steps, self.leaders = host, 0, None, {}

    def configure(self, number, owners):
        self.owners = owners

    def ask(self, steps):
        self.number += 1
        self.steps = steps
        self.send(self.leaders)

    def tick(self):
        if self.steps:
            self.send({})

    def send(self, leaders):
        first = min(shards_of(self.steps))
        group = self.owners[first]
        for server in leaders.get(group, self.host.groups[group]):
            self.host.send(server, ["run", first, self.host.name, self.number, self.steps])
        self.host.set_timer(RETRY_SECONDS)

    def step(self, src, message):
        group, number, results = message
        self.leaders[group] = [src]
        if self.steps and number == self.number:
            self.steps = None
            self.host.answer(results)


class Server:
    def __init__(self, host):
        self.host = host
        # The log alone changes these three: the shards that are served here, those that wait for their new owner's
        # receipt, and for each shard the number of the last configuration that has brought it here.
        self.shards, self.leaving, self.arrived = {}, {}, {}

    def configure(self, number, owners):
        self.number, self.owners = number, owners
        if number == 0:
            for index, group in enumerate(owners):
                if group == self.host.group:
                    self.on_take(index, group, 0, {"data": {}, "sessions": {}, "lock": None})
        self.tick()

    def role_changed(self):
        self.tick()

    def tick(self):
        """Repeats whatever is unfinished, so that a new leader needs nothing but the log."""
        if not self.host.leads:
            return
        self.host.set_timer(RETRY_SECONDS)
        for index, shard in self.shards.items():
            if self.owners[index] != self.host.group:
                self.host.propose(["give", index, self.owners[index], self.number])
            if shard["lock"]:
                self.pass_on(*shard["lock"])
        for index in self.leaving:
            self.hand_over(index)

    def step(self, src, message):
        self.host.propose(message)

    def apply(self, command):
        getattr(self, f"on_{command[0]}")(*command[1:])

    def send(self, group, message):
        if self.host.leads:
            for server in self.host.groups[group]:
                self.host.send(server, message)

    # Transactions.

    def on_run(self, index, client, number, steps):
        shard = self.shards.get(index)
        if not shard:
            return
        last = shard["sessions"].get(client, [0])[0]
        # An old request gets no answer: the session may hold a later transaction's results from this shard alone.
        if number < last:
            return
        if number > last:
            if shard["lock"]:
                return
            if index < max(shards_of(steps)):
                shard["lock"] = [client, number, steps]
                self.pass_on(client, number, steps)
                return
            self.execute(index, client, number, steps, [None] * len(steps))
        first = min(shards_of(steps))
        if index > first:
            self.send(self.owners[first], ["done", first, client, *shard["sessions"][client]])
        else:
            self.answer(shard, client)

    def pass_on(self, client, number, steps):
        last = max(shards_of(steps))
        self.send(self.owners[last], ["run", last, client, number, steps])

    def on_done(self, index, client, number, results):
        shard = self.shards.get(index)
        if shard and shard["lock"] and shard["lock"][:2] == [client, number]:
            self.execute(index, *shard["lock"], results)
            shard["lock"] = None
            self.answer(shard, client)

    def execute(self, index, client, number, steps, results):
        data = self.shards[index]["data"]
        for place, (name, key, *text) in enumerate(steps):
            if shard_of(key) == index:
                if name == "get":
                    results[place] = data.get(key, "")
                else:
                    data[key] = data.get(key, "") + text[0]
        self.shards[index]["sessions"][client] = [number, results]

    def answer(self, shard, client):
        if self.host.leads:
            self.host.send(client, [self.host.group, *shard["sessions"][client]])

    # Moves.

    def on_give(self, index, group, number):
        if index in self.shards and number > self.arrived[index]:
            self.leaving[index] = [group, number, self.shards.pop(index)]
            self.hand_over(index)

    def hand_over(self, index):
        group, number, shard = self.leaving[index]
        self.send(group, ["take", index, self.host.group, number, shard])

    def on_take(self, index, giver, number, shard):
        if index not in self.arrived or number > self.arrived[index]:
            self.shards[index], self.arrived[index] = shard, number
        self.send(giver, ["drop", index, number])

    def on_drop(self, index, number):
        if index in self.leaving and self.leaving[index][1] == number:
            del self.leaving[index]
