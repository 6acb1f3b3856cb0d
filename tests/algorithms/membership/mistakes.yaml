- name: forget-incarnation
  what: A member that restarts begins again with the incarnation 0, so the others ignore its refutations.
  source: Das, Gupta and Motivala, SWIM, section 4.2, on incarnation numbers
  replace:
  - {old: "int(host.disk.read(\"incarnation\") or 0)", new: "0"}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, pause: member-0, for: 1s}
    - {at: 4s, restart: member-0}

- name: refute-before-save
  what: A member announces its new incarnation before it has it on its disk.
  source: Cachin, Guerraoui and Rodrigues, Reliable and Secure Distributed Programming, on epochs in stable storage
  replace:
  - old: "await self.host.disk.replace(\"incarnation\", b\"%d\" % (incarnation + 1))"
    new: "self.saving = asyncio.create_task(self.host.disk.replace(\"incarnation\", b\"%d\" % (incarnation + 1)))"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, kill: member-0, for: 1200ms}
    - {kill: member-0, when: "hosts shown:incarnation=1 >= 1", disk: synced, for: 200ms}

- name: old-suspicion-wins
  what: A suspicion overrides the entry of a living member even if it concerns an earlier incarnation.
  source: Das, Gupta and Motivala, SWIM, section 4.2, the order of preference of messages
  replace:
  - old: "> (known, RANK[known_status]):"
    new: "> (known, RANK[known_status]) or (status, known_status) == (\"suspect\", \"alive\"):"
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, pause: member-0, for: 1s}
    - {at: 1500ms, delay: 2s, from: member-1, to: member-2, for: 1s}

- name: overwrite-after-probe
  what: A probe that fails puts its suspicion into the view without a look at the news that has arrived meanwhile.
  source: Das, Gupta and Motivala, SWIM, section 4.2, the order of preference of messages
  replace:
  - {old: "self.consider(target, incarnation, \"suspect\")", new: "self.update(target, incarnation, \"suspect\")"}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, loss: 100%, from: member-1, kinds: [ping, ping-req], for: 4s}

- name: keep-suspicion-timer
  what: A refutation does not stop the timer of the suspicion, so the member is declared dead all the same.
  source: Das, Gupta and Motivala, SWIM, section 4.2
  replace:
  - old: "        self.deadlines.pop(name, None)\n"
    new: "        if status == \"dead\":\n            self.deadlines.pop(name, None)\n"
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, pause: member-0, for: 1s}

- name: refute-only-suspicion
  what: A member refutes a suspicion, but not the news of its death, so it never comes back.
  source: HashiCorp's memberlist, in which a member also refutes a dead message about itself
  replace:
  - {old: "elif status != \"alive\":", new: "elif status == \"suspect\":"}
  by_hand:
    seed: 2
    duration: 6s
    timeline:
    - {at: 1s, kill: member-0, for: 4s}

- name: never-contact-the-dead
  what: Members exchange views only with those that they take for alive, so the sides of a long partition stay apart.
  source: HashiCorp's Serf, which tries to reconnect to failed members
  replace:
  - old: "            await self.ask(peer, \"exchange\", PERIOD, entries=self.view)\n"
    new: "            if peer in self.living():\n                await self.ask(peer, \"exchange\", PERIOD, entries=self.view)\n"
  by_hand:
    seed: 1
    duration: 7s
    timeline:
    - {at: 1s, partition: "member-0, member-1 | member-2, member-3", for: 5s}

- name: exchange-only-news
  what: Members never exchange their whole views, so one that has missed all repetitions of some news never gets it.
  source: Demers and others, Epidemic Algorithms for Replicated Database Maintenance, on backing up rumors with anti-entropy
  replace:
  - {old: "PERIOD, entries=self.view)", new: "PERIOD)"}
  - {old: "message.reply(self.view)", new: "message.reply(self.gossip())"}
  by_hand:
    seed: 1
    duration: 7s
    timeline:
    - {at: 1s, isolate: member-0, for: 5s}
