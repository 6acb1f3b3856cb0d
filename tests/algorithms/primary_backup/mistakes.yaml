- name: read-without-backup
  what: The primary answers reads without asking its backup, so a deposed primary returns old values.
  source: MIT 6.824, lab on primary/backup key/value service
  replace:
  - old: 'if leads and await self.tell_backup(view, "forward", {"request": request}):'
    new: 'if leads and (request["f"] == "read" or await self.tell_backup(view, "forward", {"request": request})):'
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {at: 1s, loss: 100%, from: "shown:role=primary", to: viewserver-0}
    - {loss: 100%, from: "clerk-1, clerk-2", to: "shown:role=primary"}
    - {loss: 100%, from: clerk-0, to: viewserver-0}
    - {at: 1400ms, loss: 100%, from: clerk-0, kinds: request, for: 1s}

- name: execute-twice
  what: Servers do not recognize a request that a clerk repeats, and perform it again.
  source: MIT 6.824, lab on primary/backup key/value service (at-most-once semantics)
  replace:
  - old: "        if request[\"id\"] <= last_id:\n            return result  # no clerk waits any more for the answer to an older request\n"
    new: ""
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, loss: 40%, from: "kind:server", to: "kind:clerk"}

- name: transfer-without-requests
  what: The state that a new backup gets lacks the table of requests that were already performed.
  source: MIT 6.824, lab on primary/backup key/value service (at-most-once semantics)
  replace:
  - {old: '"latest": self.latest}', new: '"latest": {}}'}
  by_hand:
    seed: 4
    duration: 7s
    timeline:
    - {at: 1s, duplicate: 100%, kinds: request, spread: 4s, for: 1s}
    - {at: 2s, loss: 100%, from: "kind:clerk", kinds: request, for: 3s}
    - kill: shown:role=backup
    - {at: 3s, kill: "shown:role=primary"}

- name: promote-without-acknowledgement
  what: The view server promotes the backup of a view that the primary has not acknowledged.
  source: MIT 6.824, lab on the view service; DSLabs, lab 2
  replace:
  - {old: ' and backup in alive and acknowledged == view["number"]:', new: " and backup in alive:"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, loss: 100%, kinds: transfer, for: 2s}
    - kill: shown:role=backup
    - {at: 2s, pause: "shown:role=primary", for: 2s}

- name: acknowledge-before-transfer
  what: The primary acknowledges a view before its new backup has received the state.
  source: DSLabs, lab 2
  replace:
  - {old: '"ready": self.ready})', new: '"ready": self.view["number"]})'}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, loss: 100%, kinds: transfer, for: 2s}
    - kill: shown:role=backup
    - {at: 2s, pause: "shown:role=primary", for: 2s}

- name: restart-unnoticed
  what: A server that restarts before it is missed keeps its role, although it has lost its state.
  source: MIT 6.824, lab on the view service (a restarted server counts as dead)
  replace:
  - {old: 'f"{host.name}#{host.boot}"', new: "host.name"}
  by_hand:
    seed: 2
    duration: 4s
    timeline:
    - {at: 2s, restart: "shown:role=primary"}

- name: install-transfer-again
  what: A backup installs a late copy of the state transfer, and so forgets the operations since the first copy.
  source: DSLabs, lab 2 (duplicated and delayed messages)
  replace:
  - {old: "if self.ready < number:", new: "if self.ready <= number:"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, duplicate: 100%, kinds: transfer, spread: 2s, for: 1s}
    - kill: shown:role=backup
    - {at: 2200ms, loss: 100%, kinds: request, for: 2s}
    - {at: 3800ms, kill: "shown:role=primary"}

- name: answer-without-backup
  what: The primary tries only once to forward an operation, and answers the clerk even if the backup has refused it.
  source: MIT 6.824, lab on primary/backup key/value service
  replace:
  - {old: "            if self.view != view:\n", new: "            if kind == \"forward\":\n                break\n            if self.view != view:\n"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {at: 1s, loss: 100%, from: "shown:role=primary", to: viewserver-0}
    - {loss: 100%, from: "clerk-1, clerk-2", to: "shown:role=primary"}
    - {loss: 100%, from: clerk-0, to: viewserver-0}
