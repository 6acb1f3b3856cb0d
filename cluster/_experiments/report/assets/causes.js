// Which messages led to a write, and which reported it to watchers. Follows the happened-before relation.
//
// A message is on a path from event A to event B if its sender could know of A and it arrived early enough to affect B.
// The journal does not record what messages contain, so a message on a path may have caused B; its kind narrows it down.

const Causes = {
  MOST: 400,
  WINDOW: 3e6,
  CHANGES: /^store\.(?!range|status|hash|watch|revision|compact|members|snapshot)/,

  begin(messages, head) {
    this.m = messages;
    this.head = head;
    this.hosts = new Map(head.hostNames.map((name, n) => [name, n]));
    this.kinds = head.kinds;
    this.members = new Set(head.hosts.filter((host) => host.member).map((host) => this.hosts.get(host.name)));
    this.byId = null;
  },

  // Finds messages by sender, boot and id, and the answers to each request.
  index() {
    if (this.byId) return;
    const m = this.m;
    this.byId = new Map();
    this.answers = new Map();
    for (let i = 0; i < m.rows; i++) {
      if (!(m.flags[i] & 1)) this.byId.set(this.name(m.src[i], m.boot[i], m.id[i]), i);
    }
    for (let i = 0; i < m.rows; i++) {
      if (!m.corr[i] || !this.kinds[m.kind[i]].endsWith(".reply")) continue;
      const request = this.requestOf(i);
      if (request >= 0) {
        if (!this.answers.has(request)) this.answers.set(request, []);
        this.answers.get(request).push(i);
      }
    }
  },

  name: (host, boot, id) => `${host}/${boot}/${id % 2 ** 32}`,

  // The request that message `i` answers, or that opened its stream; -1 if it is not in the journal.
  requestOf(i) {
    const m = this.m;
    if (!m.corr[i]) return -1;
    for (const boot of m.toBoot[i] ? [m.toBoot[i]] : [1, 2, 3, 4, 5, 6, 7, 8]) {
      const found = this.byId.get(this.name(m.dst[i], boot, m.corr[i]));
      if (found !== undefined && m.dst[found] === m.src[i]) return found;
    }
    return -1;
  },

  arrival(i) {
    return this.m.took[i] < 0 || this.m.fate[i] ? Infinity : this.m.sent[i] + this.m.took[i];
  },

  // Messages sent from `from` to `to` (microseconds) whose kind passes.
  *between(from, to, passes) {
    const m = this.m;
    for (let i = lowerBound(m.sent, from); i < m.rows && m.sent[i] <= to; i++) if (passes(this.kinds[m.kind[i]])) yield i;
  },

  // All messages on a path that leaves `host` at `from` and is back at `to`.
  paths(host, from, to, passes) {
    const m = this.m;
    const rows = [...this.between(from, to, passes)].filter((i) => this.arrival(i) <= to);
    const reach = new Map([[host, from]]);
    for (const i of rows) {
      if (m.sent[i] < (reach.get(m.src[i]) ?? Infinity)) continue;
      reach.set(m.dst[i], Math.min(reach.get(m.dst[i]) ?? Infinity, this.arrival(i)));
    }
    const back = new Map([[host, to]]);
    for (const i of [...rows].sort((a, b) => this.arrival(b) - this.arrival(a))) {
      if (this.arrival(i) > (back.get(m.dst[i]) ?? -Infinity)) continue;
      back.set(m.src[i], Math.max(back.get(m.src[i]) ?? -Infinity, m.sent[i]));
    }
    return rows.filter((i) => m.sent[i] >= (reach.get(m.src[i]) ?? Infinity) && this.arrival(i) <= (back.get(m.dst[i]) ?? -Infinity));
  },

  step(list, i, why) {
    if (i >= 0 && !list.some((step) => step.message === i)) list.push({ message: i, why });
  },

  // A write of an API object: [time, apiserver, kind, key, revision, verb, user, message].
  ofWrite(write) {
    this.index();
    const [time, apiserver, , , , , user, message] = write;
    const steps = [];
    const notes = [];
    const server = this.hosts.get(apiserver);
    const at = time * 1e6 + 1;
    let since = at - this.WINDOW;
    if (message) {
      const request = this.byId.get(this.name(this.hosts.get(message[0]), message[1], message[2]));
      if (request === undefined) notes.push(`The request of ${message[0]} is not in the journal.`);
      else {
        this.step(steps, request, `request of ${user || message[0]} to the apiserver`);
        since = Math.min(this.arrival(request), at);
        for (const answer of this.answers.get(request) || []) this.step(steps, answer, "answer of the apiserver");
      }
    } else notes.push("The apiserver made this write itself, without a request.");
    const [request, answer] = this.storeRequest(server, since, at);
    if (request !== undefined) this.store(steps, notes, request, answer);
    else notes.push("No answer of the store before this write is in the journal.");
    this.watches(steps, notes, write);
    return this.chain(steps, notes);
  },

  // The last answer of the store that reached the apiserver before `at`, with its request: [request, answer] or [].
  storeRequest(server, since, at) {
    const m = this.m;
    let best = [];
    const passes = (kind) => kind.endsWith(".reply") && this.CHANGES.test(kind);
    for (const i of this.between(since - 1, at, passes)) {
      if (m.dst[i] !== server || this.arrival(i) > at) continue;
      const request = this.requestOf(i);
      if (request < 0 || m.sent[request] < since - 1) continue;
      if (!best.length || this.arrival(i) >= this.arrival(best[1])) best = [request, i];
    }
    return best;
  },

  store(steps, notes, request, answer) {
    const m = this.m;
    this.step(steps, request, "write request to the store");
    const member = m.dst[request];
    this.amongMembers(steps, notes, this.paths(member, this.arrival(request), m.sent[answer], () => true));
    this.step(steps, answer, "answer of the store: committed");
  },

  // The messages between members, but of each kind on each link only the first.
  amongMembers(steps, notes, messages) {
    const m = this.m;
    const seen = new Set();
    let later = 0;
    for (const i of messages) {
      if (!this.members.has(m.src[i]) || !this.members.has(m.dst[i])) continue;
      const link = `${m.src[i]}>${m.dst[i]} ${m.kind[i]}`;
      if (seen.has(link) || seen.size >= this.MOST) later++;
      else this.step(steps, i, this.why(this.kinds[m.kind[i]]));
      seen.add(link);
    }
    if (later) notes.push(`Not listed: ${many(later, "more message")} of the same kinds between the members before the answer.`);
  },

  why(kind) {
    if (/append-reply|append\.reply/.test(kind)) return "a follower has synced it to disk";
    if (/append/.test(kind)) return "the leader replicates its log";
    if (/snapshot/.test(kind)) return "the leader sends a snapshot";
    if (/vote/.test(kind)) return "an election";
    return "between members of the store";
  },

  // The watch events that carried the write to each apiserver and from there to informers.
  watches(steps, notes, write) {
    const [time, writer, kind, , revision] = write;
    let unknown = 0;
    for (const host of this.head.hosts) {
      if (host.cluster !== State.clusterOf.get(writer)) continue; // each cluster of a federation counts its own revisions
      // With the engine "eventual" every replica has revisions of its own, so only the writer's apiserver knows this one.
      if (host.component !== "apiserver" || (this.head.engine === "eventual" && host.name !== writer)) continue;
      const first = host.cached.findIndex(([at, seen]) => seen >= Number(revision) && at > time - this.WINDOW / 1e6);
      if (first < 0) {
        unknown++;
        continue;
      }
      this.watchEvents(steps, this.hosts.get(host.name), kind.toLowerCase(), host.cached.slice(first));
    }
    if (unknown) notes.push(`The journal does not show when the watch event reached ${many(unknown, "apiserver")}.`);
  },

  // The event with which an apiserver reached the first of `revisions`, and the events that it then sent to informers.
  // Revisions can follow each other within a microsecond, so Lamport times decide what belongs to which.
  watchEvents(steps, apiserver, kind, revisions) {
    const m = this.m;
    const [[time, , lamport], ...following] = revisions;
    const at = time * 1e6;
    let item = -1;
    for (const i of this.between(at - this.WINDOW, at + 1, (name) => /^store\.watch\.items?$/.test(name))) {
      if (m.dst[i] !== apiserver || this.arrival(i) > at + 1 || m.arrival[i] > lamport) continue;
      if (item < 0 || this.arrival(i) >= this.arrival(item)) item = i;
    }
    this.step(steps, item, "watch event from the store to an apiserver");
    const sent = [...this.between(at - 1, at + this.WINDOW, (name) => /\.watch\.items?$/.test(name))].filter(
      (i) => m.src[i] === apiserver && m.lamport[i] > lamport,
    );
    // Several revisions may arrive before the first event goes out.
    const end = sent.length ? following.find(([, , later]) => later > m.lamport[sent[0]]) : undefined;
    const seen = new Set();
    for (const i of sent) {
      if ((end && m.lamport[i] > end[2]) || seen.has(m.dst[i]) || !this.kinds[m.kind[i]].startsWith(`${kind}.`)) continue;
      seen.add(m.dst[i]);
      this.step(steps, i, "watch event from the apiserver to an informer");
    }
  },

  // The requests of a store client from `start` to `end` (microseconds), their answers, and the messages in between.
  ofOperation(client, start, end) {
    this.index();
    const host = this.hosts.get(client);
    const steps = [];
    const notes = [];
    if (host === undefined) return this.chain(steps, notes);
    const m = this.m;
    const requests = [...this.between(start - 2, end, (kind) => !/\.(reply|ping)$/.test(kind))].filter((i) => m.src[i] === host);
    for (const request of requests.slice(0, 20)) {
      const answers = (this.answers.get(request) || []).filter((i) => m.sent[i] <= end + 1e6);
      if (!answers.length) this.step(steps, request, m.fate[request] ? "request" : "request without an answer");
      for (const answer of answers) {
        this.step(steps, request, "request of the client");
        this.amongMembers(steps, notes, this.paths(m.dst[request], this.arrival(request), m.sent[answer], () => true));
        this.step(steps, answer, "answer to the client");
      }
    }
    if (requests.length > 20) notes.push(`Not listed: ${many(requests.length - 20, "more request")} of this operation.`);
    return this.chain(steps, notes);
  },

  chain(steps, notes) {
    const m = this.m;
    steps.sort((a, b) => m.sent[a.message] - m.sent[b.message] || m.lamport[a.message] - m.lamport[b.message]);
    return { steps, notes, messages: new Set(steps.map((step) => step.message)) };
  },
};
