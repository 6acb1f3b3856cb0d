- name: forget-promise
  what: An acceptor that restarts does not restore the ballot that it has promised.
  source: Lamport, Paxos Made Simple, section 2.5
  replace:
  - old: "            if kind == \"promise\":\n                self.promised = ballot\n            else:\n"
    new: "            if kind == \"accept\":\n"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, partition: "server-0 | server-1, server-2", for: 2s}
    - {at: 2900ms, isolate: server-1, for: 2s}
    - {at: 2950ms, restart: server-2}

- name: accept-without-sync
  what: An acceptor answers an accept before its vote is safe on the disk.
  source: Lamport, Paxos Made Simple, section 2.5
  replace:
  - old: "slot, command)\n                await self.host.disk.sync(\"acceptor\")\n"
    new: "slot, command)\n"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, loss: 100%, to: server-2, kinds: [accept, chosen], for: 1s}
    - {at: 1900ms, isolate: server-0, for: 3s}
    - {at: 1950ms, kill: server-1, disk: synced, for: 100ms}

- name: first-reported-command
  what: A new leader proposes the first command that is reported for a slot, and not the one with the highest ballot.
  source: Lamport, Paxos Made Simple, condition P2c
  replace:
  - {old: "if slot not in ballots or ballot > ballots[slot]:", new: "if slot not in ballots:"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, partition: "server-0 | server-1, server-2", for: 2s}
    - {at: 2950ms, isolate: server-1, for: 3s}

- name: learn-any-ballot
  what: A follower takes its accepted commands below the leader's count as chosen, whatever their ballots are.
  source: Ongaro and Ousterhout, lecture "Implementing Replicated Logs with Paxos", full disclosure
  replace:
  - old: "if slot not in self.accepted or self.accepted[slot][0] != message.body[\"ballot\"]:"
    new: "if slot not in self.accepted:"
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - {at: 1s, isolate: server-0, for: 2s}

- name: count-votes-twice
  what: The leader counts answers instead of acceptors, so a repeated answer makes a majority.
  source: Lamport, Paxos Made Simple, section 2.1, where messages can be duplicated
  replace:
  - {old: "len(set(self.votes[slot]))", new: "len(self.votes[slot])"}
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - {at: 1s, isolate: server-0, for: 2s}

- name: count-old-promise
  what: A candidate counts a promise that answers one of its earlier ballots.
  source: Lamport, Paxos Made Simple, section 2.2, phase 2
  replace:
  - old: "if self.role != \"candidate\" or message.body[\"ballot\"] != self.promised:"
    new: "if self.role != \"candidate\":"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, loss: 100%, from: server-0, to: server-1, both: true, for: 4s}
    - {at: 1s, delay: 2s, from: server-2, to: server-0, kinds: [promise], for: 1s}
    - {at: 1s, restart: server-0}
    - {at: 1550ms, loss: 100%, from: server-0, to: server-2, kinds: [prepare], for: 3s}

- name: leave-gaps
  what: A new leader does not fill the slots for which nothing is reported with a command that does nothing.
  source: Lamport, Paxos Made Simple, section 3
  replace:
  - {old: "for slot in range(len(self.log), self.next_slot):", new: "for slot in sorted(commands):"}
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - {at: 1s, loss: 100%, from: server-0, kinds: [accept], for: 400ms}
    - {at: 1400ms, dropNth: 1, from: server-0, kinds: [accept], for: 500ms}
    - {at: 1400ms, killAfter: server-0, kinds: [accept], n: 6, restart: 2s}

- name: execute-twice
  what: A command that was forwarded again and is in the log twice is also executed twice.
  source: Ongaro and Ousterhout, lecture "Implementing Replicated Logs with Paxos", client protocol
  replace:
  - {old: "        if number <= self.latest.get(client, -1):\n            return\n", new: ""}
  by_hand:
    seed: 3
    duration: 6s
    timeline:
    - {at: 1s, delay: 600ms, from: server-2, kinds: [forward], for: 5s}

- name: local-read
  what: A server that takes itself for the leader answers reads from its own state, without the log.
  source: Chandra, Griesemer and Redstone, Paxos Made Live, section 5.2
  replace:
  - old: "    async def on_request(self, message):\n"
    new: |2
          async def on_request(self, message):
              if message.kind == "read" and self.role == "leader":
                  message.reply({"type": "ok", "value": self.values.get(message.body["key"])})
                  return
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, isolate: server-0, for: 5s}
