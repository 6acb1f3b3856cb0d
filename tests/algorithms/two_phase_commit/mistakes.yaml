- name: abort-when-in-doubt
  what: A participant that has voted yes aborts by itself when the outcome is late.
  source: Bernstein, Hadzilacos and Goodman, Concurrency Control and Recovery in Database Systems, chapter 7
  replace:
  - {old: 'host.send(COORDINATOR, "inquire", transaction)', new: 'await finish(transaction, "abort")'}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, loss: 100%, to: participant-0, kinds: commit, for: 1s}

- name: silence-is-yes
  what: The coordinator commits when the time for votes is over and nobody has voted no.
  source: Bernstein, Hadzilacos and Goodman, chapter 7 (timeout actions)
  replace:
  - {old: "        if vote is None:\n            return False\n", new: "        if vote is None:\n            return True\n"}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, isolate: participant-0, for: 2s}

- name: announce-before-logging
  what: The coordinator sends its decision to commit before that decision is in its log.
  source: Bernstein, Hadzilacos and Goodman, chapter 7 (recovery)
  replace:
  - old: "                await log.write(transaction, \"commit\")\n"
    new: "                for name in host.hosts(\"participant\"):\n                    host.send(name, outcome, transaction)\n                await log.write(transaction, \"commit\")\n"
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, killAfter: coordinator-0, kinds: commit, restart: 200ms}

- name: log-without-sync
  what: Hosts append their records to the log, but do not wait until they are on the disk.
  source: Mohan, Lindsay and Obermarck, Transaction Management in the R* System (forced writes)
  replace:
  - {old: "        await self.disk.sync(\"log\")\n", new: ""}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, loss: 100%, to: participant-0, kinds: commit, for: 1s}
    - {at: 1900ms, kill: coordinator-0, disk: synced, for: 200ms}

- name: abort-while-undecided
  what: The coordinator answers an inquiry with abort although it is still collecting the votes of that transaction.
  source: Mohan, Lindsay and Obermarck, Transaction Management in the R* System (presumed abort)
  replace:
  - old: "            if inquiry.body not in undecided:\n                host.send("
    new: "            host.send("
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, delay: 450ms, from: participant-1, kinds: vote}
    - {killAfter: participant-0, kinds: vote, restart: 10ms}

- name: count-votes-twice
  what: The coordinator counts votes instead of voters, so a repeated vote stands in for a missing one.
  source: Bernstein, Hadzilacos and Goodman, chapter 7 (commit needs the votes of all)
  replace:
  - {old: "        if vote.sender not in agreed:\n            agreed", new: "        agreed"}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, duplicate: 100%, kinds: vote}
    - {isolate: participant-0, for: 2s}

- name: reuse-transaction-ids
  what: The coordinator numbers its transactions from 1 again after a restart.
  source: Gray and Reuter, Transaction Processing (transaction identifiers are unique across restarts)
  replace:
  - {old: 'f"t{host.boot}.{number}"', new: 'f"t{number}"'}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {at: 1s, restart: coordinator-0}
    - {loss: 100%, to: participant-0, kinds: prepare, for: 2s}

- name: forget-doubts
  what: A participant that restarts does not ask for the outcome of the transactions that it had prepared.
  source: Bernstein, Hadzilacos and Goodman, chapter 7 (recovery)
  replace:
  - old: '{transaction: 0 for transaction, state in log.states.items() if state == "prepared"}'
    new: "{}"
  by_hand:
    seed: 2
    duration: 3s
    timeline:
    - {at: 1s, killAfter: participant-0, kinds: vote, restart: 500ms}
