- name: read-without-lease
  what: A tail answers reads without a lease, so it goes on after the master has removed it.
  source: MIT 6.5840, lecture on chain replication, on a tail that is cut off
  replace:
  - {old: "if is_tail and self.host.monotonic() < self.lease:", new: "if is_tail:"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, isolate: server-2, for: 5s}

- name: lease-from-arrival
  what: A server counts its lease from the arrival of the master's answer, and not from its own request.
  source: Burrows, The Chubby lock service, section 2.8, on the time that a reply is in flight
  replace:
  - {old: "ping[\"at\"] + LEASE", new: "self.host.monotonic() + LEASE"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, delay: 2s, from: chain-master-0, to: server-2, for: 2s}
    - {at: 2900ms, loss: 100%, from: server-2, to: chain-master-0, for: 3s}

- name: read-before-copy
  what: A server that is added behind the tail answers reads before it has got the history.
  source: van Renesse and Schneider, Chain Replication, section 3, on extending a chain
  replace:
  - old: "is_tail = self.has_copy() and"
    new: "is_tail = self.host.name in self.chain and"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, kill: server-2, for: 2500ms}
    - {at: 3s, loss: 100%, to: server-2, kinds: [update], for: 2s}

- name: rejoin-with-old-history
  what: A server that returns keeps its old history, and fetches only the updates beyond its length.
  source: van Renesse and Schneider, Chain Replication, section 3, on extending a chain
  replace:
  - {old: "self.restore(updates)", new: "self.restore(self.history + updates[len(self.history) :])"}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, loss: 100%, from: server-0, for: 2s}

- name: update-of-old-epoch
  what: A server takes updates that were sent in another configuration of the chain.
  source: MIT 6.5840, lecture on chain replication, on servers that are wrongly taken for dead
  replace:
  - old: "if message.body[\"epoch\"] != self.epoch:"
    new: "if self.host.name not in self.chain:"
  by_hand:
    seed: 1
    duration: 8s
    timeline:
    - {at: 500ms, kill: server-2, for: 1s}
    - {at: 1s, delay: 3500ms, to: server-2, kinds: [update], for: 6s}
    - {at: 2s, kill: server-2, for: 2500ms}

- name: pass-on-before-save
  what: A server passes an update on before it has it on its disk.
  source: van Renesse and Schneider, Chain Replication, the Update Propagation Invariant
  replace:
  - old: "for update in updates]\n        await self.save()\n"
    new: "for update in updates]\n"
  - old: "                self.answer(update, result)\n"
    new: "                self.answer(update, result)\n        await self.save()\n"
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, killAfter: server-0, kinds: [update], restart: 100ms}

- name: remove-last-copy
  what: The master removes the last server that has the history, because a new tail without a copy is still there.
  source: van Renesse and Schneider, Chain Replication, section 3, which assumes that one server of the chain survives
  replace:
  - {old: "if other not in (name, joining)]", new: "if other != name]"}
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - {at: 500ms, kill: server-2, for: 1s}
    - {at: 1s, loss: 100%, to: server-2, kinds: [update], for: 2s}
    - {at: 2s, kill: [server-0, server-1], for: 1500ms}

- name: skip-missing-updates
  what: A server appends new updates although earlier ones have not reached it.
  source: van Renesse and Schneider, Chain Replication, section 3, on the failure of a server in the middle
  replace:
  - {old: "if first <= len(self.history) < first", new: "if len(self.history) < first"}
  - {old: "updates[len(self.history) - first :]", new: "updates[max(0, len(self.history) - first) :]"}
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - {at: 1s, kill: server-1, for: 2s}
    - {at: 1s, loss: 100%, from: server-2, kinds: [status], for: 2500ms}

- name: apply-twice
  what: The head does not recognize an update that it has got before.
  source: van Renesse and Schneider, Chain Replication, section 2, on updates that are not idempotent
  replace:
  - old: "if is_head and message.body[\"id\"] > self.latest.get(message.body[\"client\"], -1):"
    new: "if is_head:"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, duplicate: 100%, kinds: [submit], spread: 1s, for: 3s}
