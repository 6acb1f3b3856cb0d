// Texts of the space-time diagram: tooltips, the selected message, and the requests of a write or an operation.

Object.assign(SpaceTime, {
  hit(x, y) {
    const band = Bands.at(this.panel, x, y);
    if (band) return band;
    const step = ChainDiagram.stepAt(x, y);
    if (step) return [`Step ${step.number + 1}: ${step.host}`, ChainView.pieces(step.text, Chains.view.chain.code).join("")];
    const mark = this.mark(x, y);
    if (mark?.[1] === "d") return this.decisions(mark);
    if (mark) return [mark[2], seconds(mark[0], 0.01), mark[3] ? "Click to see its request." : ""].filter(Boolean);
    if (!this.arrows) return this.crowd(x, y);
    const i = this.nearest(x, y);
    return i < 0 ? null : this.words(i);
  },

  // A host may decide several things at one instant. The chain is that of the last.
  decisions({ 0: time, 4: host }) {
    const texts = this.marks.get(host).filter((mark) => mark[0] === time && mark[1] === "d").map((mark) => mark[2]);
    return [...texts.slice(-8), seconds(time, 0.01), `Click to see the causes${texts.length > 1 ? " of the last" : ""}.`];
  },

  crowd(x, y) {
    const lane = Math.floor((y - this.panel.top - 8) / this.lane());
    const host = this.lanes()[lane];
    if (host === undefined || !this.density || x < this.panel.left) return null;
    const at = lane * this.density.width + Math.floor(x);
    const lost = this.density.lost[at];
    return [`${this.head.hostNames[host]} at ${seconds(this.panel.time(x))}`, `${many(this.density.count[at], "message")} sent or received${lost ? `, ${lost} lost` : ""}`, "Click to zoom in."];
  },

  mark(x, y) {
    if (ChainDiagram.hosts) return null;
    for (const n of this.lanes()) {
      if (Math.abs(this.y(this.panel, n) - y) > 7) continue;
      const list = this.marks.get(this.head.hostNames[n]) || [];
      const slack = ((View.end - View.start) / this.panel.width) * 5;
      const time = this.panel.time(x);
      const from = upperBound(list, time - slack, (mark) => mark[0]);
      const near = [];
      for (let at = from; at < list.length && list[at][0] <= time + slack; at++) near.push(list[at]);
      if (near.length) return near.find((mark) => mark[3] || mark[1] === "d") || near[0];
    }
    return null;
  },

  nearest(x, y) {
    let best = -1;
    let least = 7;
    const look = (i) => {
      const [x1, y1, x2, y2] = this.ends(this.panel, i);
      const length = (x2 - x1) ** 2 + (y2 - y1) ** 2 || 1;
      const share = Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length));
      const away = Math.hypot(x - x1 - share * (x2 - x1), y - y1 - share * (y2 - y1));
      if (away < least) [best, least] = [i, away];
    };
    if (this.highlighted) for (const i of this.highlighted) look(i);
    if (best < 0) this.each(look);
    return best;
  },

  click(x, y) {
    const step = ChainDiagram.stepAt(x, y);
    if (step) {
      Chains.view.go(step.number);
      return true;
    }
    const mark = this.mark(x, y);
    if (mark && mark[3]) {
      Objects.show(mark[3]);
      return true;
    }
    if (mark?.[1] === "d") {
      Chains.ask({ subject: mark[4] }, mark[0]);
      return true;
    }
    if (!this.arrows) {
      if (y < this.panel.top || x < this.panel.left) return false;
      View.point(this.panel.time(x));
      View.zoom(1 / 6, this.panel.time(x));
      return true;
    }
    const i = this.nearest(x, y);
    if (i < 0) {
      this.unselect();
      return false;
    }
    this.choose(i);
    return true;
  },

  unselect() {
    this.chosen = -1;
    this.highlighted = null;
    $("spacetime-chosen").hidden = true;
    View.touch();
  },

  // Describes a message in a few lines.
  words(i) {
    const { m, head } = this;
    const lines = [`${head.kinds[m.kind[i]]}: ${head.hostNames[m.src[i]]} to ${head.hostNames[m.dst[i]]}`];
    if (m.raft0[i]) lines.push(this.raftWords(i));
    const sent = m.flags[i] & 2 ? "the time of sending is not in the journal" : `sent at ${seconds(m.sent[i] / 1e6, 0.001)}`;
    const took = m.took[i] < 0 ? "" : m.fate[i] ? `, dropped after ${duration(m.took[i] / 1e6)}` : `, arrived after ${duration(m.took[i] / 1e6)}`;
    lines.push(sent + took + (m.flags[i] & 1 ? ", a duplicate" : ""));
    if (m.fate[i]) lines.push(`lost: ${this.fate(head.fates[m.fate[i]])}`);
    lines.push(`message ${m.id[i]} of the sender's boot ${m.boot[i]}, ${bytes(m.size[i])}, Lamport time ${m.lamport[i]}${m.arrival[i] ? ` to ${m.arrival[i]}` : ""}`);
    return lines;
  },

  // The term, the index and the answer of one of Raft's messages. The columns have each number plus one.
  raftWords(i) {
    const answers = { granted: ["refused", "granted"], rejected: ["accepted", "rejected"], done: ["wants more", "complete"] };
    const names = { prev_index: "previous index", prev_term: "previous term", snap_term: "snapshot's term", commit: "commit index" };
    return this.head.raftFields[this.head.kinds[this.m.kind[i]]].map((field, at) => {
      const value = this.m[`raft${at}`][i] - 1;
      if (field === "entries") return ["no entries", "1 entry"][value] || `${value} entries`;
      return answers[field]?.[value] || `${names[field] || field.replace("_", " ")} ${value}`;
    }).join(", ");
  },

  body(i) {
    const { bodies, replayable } = this.head;
    if (this.m.body[i]) return el("pre", { class: "body" }, bodies[this.m.body[i]]);
    if (!replayable || bodies.length > 1) return "";
    return el("div", { class: "note" }, "To see its whole body here, run ", el("code", {}, "capstan report DIR --bodies"), ".");
  },

  // Why a message was lost; a rule is shown with the fault that it belongs to.
  fate(why) {
    const band = Bands.list.find((b) => b.rules.includes(why));
    return band ? `dropped by fault "${band.name}" (rule ${why})` : why;
  },

  choose(i) {
    Requests.index();
    this.chosen = i;
    const [first, ...rest] = this.words(i);
    const box = $("spacetime-chosen");
    const link = (other, text) =>
      el("button", { type: "button", class: "link", onclick: () => this.visit(other) }, `${text} ${this.words(other)[0]}`);
    const request = Requests.requestOf(i);
    const answers = Requests.answers.get(i) || [];
    box.replaceChildren(
      el("strong", {}, first),
      ...rest.map((line) => el("div", {}, line)),
      this.body(i),
      ...(request >= 0 ? [link(request, "request:")] : []),
      ...answers.slice(0, 3).map((answer) => link(answer, "answer:")),
      el("button", { type: "button", onclick: () => this.unselect() }, "Close"),
    );
    box.hidden = false;
    View.touch();
  },

  visit(i) {
    const time = this.m.sent[i] / 1e6;
    View.show(time);
    View.point(time);
    this.choose(i);
  },

  // Highlights requests and their answers, zooms to them and lists them. `scroll`: also scrolls to the diagram.
  showRequests(messages, title, scroll) {
    const { m, head } = this;
    ChainDiagram.widen();
    this.highlighted = messages.length ? messages : null;
    this.chosen = -1;
    const box = $("spacetime-chosen");
    const first = m.sent[messages[0]];
    const rows = messages.slice(0, Requests.MOST).map((i) => el("li", {},
      el("button", { type: "button", class: "link", onclick: () => this.visit(i) },
        el("span", { class: "when" }, `+${duration((m.sent[i] - first) / 1e6)}`),
        ` ${head.hostNames[m.src[i]]} to ${head.hostNames[m.dst[i]]}: `, el("code", {}, head.kinds[m.kind[i]]),
        m.fate[i] ? `, lost: ${this.fate(head.fates[m.fate[i]])}` : "")));
    box.replaceChildren(
      el("strong", {}, title),
      el("div", {}, messages.length ? `${many(messages.length, "message")}, the first sent at ${seconds(first / 1e6, 0.001)}. The paler arrows show what else was sent meanwhile.` : "This page has no request for it."),
      el("ol", { class: "requests" }, rows),
      el("button", { type: "button", onclick: () => this.unselect() }, "Close"),
    );
    box.hidden = false;
    if (messages.length) {
      const last = messages.reduce((latest, i) => Math.max(latest, m.sent[i] + Math.max(0, m.took[i])), first);
      const room = Math.max((last - first) * 0.2, 200);
      View.set((first - room) / 1e6, (last + room) / 1e6);
      View.point(first / 1e6);
    }
    if (scroll) this.reveal();
    View.touch();
  },

  reveal() {
    $("control-plane")?.setAttribute("open", "");
    $("spacetime-legend").scrollIntoView({ behavior: "instant", block: "start" });
  },
});

// API objects: their revisions, and the request for each.
const Objects = {
  MOST: 300,

  begin(head) {
    this.byName = new Map();
    for (const write of head.writes) this.entry(write[2], write[3]).writes.push(write);
    for (const object of head.objects) this.entry(object.kind, object.key).changes = object.changes;
    const names = [...this.byName.keys()].sort();
    $("object-names").replaceChildren(...names.slice(0, 4000).map((name) => el("option", { value: name })));
    $("objects").hidden = !names.length;
    $("object-pick").addEventListener("input", (event) => this.list(event.target.value));
  },

  entry(kind, key) {
    const name = `${kind} ${key}`;
    if (!this.byName.has(name)) this.byName.set(name, { writes: [], changes: [] });
    return this.byName.get(name);
  },

  // Lists the revisions of an object as buttons.
  list(name) {
    const box = $("object-revisions");
    const entry = this.byName.get(name);
    const filter = SpaceTime.filter.object;
    SpaceTime.filter.object = entry && $("object-only").checked ? name : "";
    if (SpaceTime.filter.object !== filter) SpaceTime.apply();
    if (!entry) {
      box.replaceChildren(name ? el("div", { class: "note" }, "No object of this name was recorded.") : "");
      return;
    }
    const byRevision = new Map(entry.writes.map((write) => [write[4], { write, time: write[0], what: undefined }]));
    for (const [time, revision, what] of entry.changes) {
      if (!byRevision.has(revision)) byRevision.set(revision, { write: null, time, what });
      byRevision.get(revision).what ??= what;
    }
    const rows = [...byRevision].sort((a, b) => a[1].time - b[1].time);
    box.replaceChildren(
      ...rows.slice(-this.MOST).map(([revision, row]) => this.row(name, revision, row)),
      rows.length > this.MOST ? el("div", { class: "note" }, `The first ${rows.length - this.MOST} revisions are not listed.`) : "",
    );
  },

  row(name, revision, { write, time, what }) {
    const state = what === undefined ? "" : what === null ? "deleted" : typeof what === "string" ? what : this.state(what);
    const text = `${seconds(time)}  revision ${revision}  ${write ? `${write[5]} by ${write[6] || write[1]}` : "observed"}  ${state}`;
    if (!write) return el("div", { class: "revision" }, text);
    return el("button", { type: "button", class: "revision", onclick: () => this.show(write) }, text);
  },

  // The status of a Pod or Node in a few words.
  state(what) {
    if ("phase" in what) return `${what.phase}${what.node ? ` on ${what.node}` : ""}${what.ready ? ", ready" : ""}${what.leaving ? ", terminating" : ""}`;
    return `Ready=${what.ready}${what.off ? ", cordoned" : ""}${what.taints.length ? `, ${what.taints.join(" ")}` : ""}`;
  },

  show(write) {
    SpaceTime.showRequests(Requests.ofWrite(write), `${write[2]} ${write[3]}, revision ${write[4]}: ${write[5]} through ${write[1]}`, false);
  },

  messagesOf(name) {
    const found = new Set();
    const entry = this.byName.get(name);
    for (const write of entry ? entry.writes.slice(-200) : []) for (const i of Requests.ofWrite(write)) found.add(i);
    return found;
  },
};
