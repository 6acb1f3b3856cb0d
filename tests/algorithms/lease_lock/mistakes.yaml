- name: no-fencing
  what: The storage accepts a write whatever its token is.
  source: Kleppmann, How to do distributed locking
  replace:
  - {old: "        if token < highest:\n            message.reply(False)\n            continue\n", new: ""}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - await: shown:holding=true exists
    - {delay: 3s, from: "shown:holding=true", kinds: write, for: 500ms}

- name: fence-in-memory
  what: The storage forgets the highest token when it restarts, and then accepts a late write.
  source: Kleppmann, How to do distributed locking (the storage remembers the highest token)
  replace:
  - {old: "            await host.disk.replace(\"highest\", b\"%d\" % highest)\n", new: ""}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - await: shown:holding=true exists
    - {delay: 3s, from: "shown:holding=true", kinds: write, for: 500ms}
    - {after: 3250ms, restart: storage-0}

- name: no-wait-after-restart
  what: A lock server that has restarted grants the lock at once, although an earlier lease may still run.
  source: Gray and Cheriton, Leases (a recovering server waits for the longest term)
  replace:
  - {old: "host.monotonic() + LEASE if token else 0", new: "0"}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - {restart: lock-0, when: shown:holding=true exists}

- name: grant-before-save
  what: The lock server hands out a token before that token is on its disk.
  source: Kleppmann, How to do distributed locking (tokens must always increase)
  replace:
  - {old: "            message.reply(token)\n", new: ""}
  - {old: "            token += 1\n", new: "            token += 1\n            message.reply(token)\n"}
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - {killAfter: lock-0, kinds: acquire.reply, restart: 100ms}

- name: release-any-lease
  what: The lock server frees the lock at any release, even that of an earlier holder.
  source: Redis documentation, Distributed Locks with Redis (releasing another client's lock)
  replace:
  - {old: "        elif message.body == token:\n", new: "        else:\n"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {duplicate: 100%, kinds: release, spread: 1s}

- name: renew-any-lease
  what: The lock server confirms a renewal whenever the lock is held, even if another holder has it by now.
  source: Burrows, The Chubby Lock Service (a session that has expired stays expired)
  replace:
  - {old: "renewed = held and message.body == token", new: "renewed = held"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - await: shown:holding=true exists
    - {delay: 980ms, from: "shown:holding=true", kinds: "write, renew", for: 3s}

- name: lease-from-reply
  what: A holder counts its lease from the arrival of the answer, instead of from its request.
  source: Burrows, The Chubby Lock Service (the client allows for the time that the reply was in flight)
  replace:
  - {old: "    asked = host.now()\n", new: ""}
  - {old: "asked + LEASE - MARGIN", new: "host.now() + LEASE - MARGIN"}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {delay: 800ms, kinds: acquire.reply, for: 600ms}
    - await: shown:holding=true exists
    - isolate: shown:holding=true
