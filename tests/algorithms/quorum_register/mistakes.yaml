- name: no-write-back
  what: A read returns the newest version without storing it at a majority first.
  source: Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing Systems
  replace:
  - {old: "    await ask_majority(host, \"store\", {\"key\": key, \"version\": version})\n", new: ""}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {loss: 100%, from: server-0, to: "server-1, server-2", kinds: store}
    - {loss: 100%, from: server-2, to: server-0}

- name: store-any-version
  what: A replica stores each version that it gets, even if it has a newer one.
  source: Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing Systems
  replace:
  - {old: 'if message.body["version"][0] > current[0]:', new: 'if message.body["version"] != current:'}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {delay: 600ms, from: server-0, kinds: store}

- name: replica-in-memory
  what: A replica keeps its versions only in memory, and takes part in majorities again after a restart.
  source: Cachin, Guerraoui and Rodrigues, Introduction to Reliable and Secure Distributed Programming (logged registers)
  replace:
  - {old: "            await host.disk.replace(\"versions\", json.dumps(versions).encode())\n", new: ""}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {isolate: server-2, name: behind}
    - {at: 2s, isolate: server-0}
    - restart: server-1
    - heal: behind

- name: tag-from-own-replica
  what: A writer takes the counter for its tag from its own replica, instead of asking a majority.
  source: Lynch and Shvartsman, Robust Emulation of Shared Memory (the query phase of a write)
  replace:
  - {old: "newest, _ = await newest_version(host, key)", new: 'newest, _ = (await host.call(host.name, "query", {"key": key})).body'}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {loss: 100%, from: "server-1, server-2", to: server-0, kinds: store}

- name: tag-without-writer
  what: A tag is only a counter, so two writes can have the same tag and replicas disagree about its value.
  source: Lynch and Shvartsman, Robust Emulation of Shared Memory (tags break ties by the writer)
  replace:
  - {old: '[newest[0] + 1, request.sender, request.body["id"]]', new: '[newest[0] + 1, "", 0]'}
  by_hand:
    seed: 1
    duration: 8s
    timeline:
    - {loss: 100%, from: server-0, to: "server-1, server-2", kinds: "store, query.reply", for: 600ms, every: 1s, repeat: 7}

- name: timeout-is-failure
  what: A server reports that a write has failed when no majority has answered, although some replica may have stored it.
  source: Kleppmann, Designing Data-Intensive Applications, chapter 5 (limitations of quorum consistency)
  replace:
  - {old: '{"type": "unknown"}', new: '{"type": "fail", "error": "no majority"}'}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {loss: 100%, from: "server-1, server-2", to: server-0, kinds: store.reply}
