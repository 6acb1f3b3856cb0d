// Finds requests and their answers among the messages, by the ids that the journal has recorded.

const Requests = {
  MOST: 40,

  begin(messages, head) {
    this.m = messages;
    this.hosts = new Map(head.hostNames.map((name, n) => [name, n]));
    this.kinds = head.kinds;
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

  // Messages sent from `from` to `to` (microseconds) whose kind passes.
  *between(from, to, passes) {
    const m = this.m;
    for (let i = lowerBound(m.sent, from); i < m.rows && m.sent[i] <= to; i++) if (passes(this.kinds[m.kind[i]])) yield i;
  },

  withAnswers(request) {
    return [request, ...(this.answers.get(request) || [])];
  },

  // The request for a write of an API object, and its answer. page_data.py describes a write.
  ofWrite(write) {
    const message = write[7];
    if (!message) return [];
    this.index();
    const request = this.byId.get(this.name(this.hosts.get(message[0]), message[1], message[2]));
    return request === undefined ? [] : this.withAnswers(request);
  },

  // The requests that a client sent from `start` to `end` (microseconds), and their answers.
  ofClient(client, start, end) {
    this.index();
    const sent = [...this.between(start - 2, end - 1, (kind) => !/\.(reply|ping)$/.test(kind))];
    return sent.filter((i) => this.m.src[i] === this.hosts.get(client)).flatMap((i) => this.withAnswers(i));
  },
};
