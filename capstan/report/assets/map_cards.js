// The content of the map's cards and of its legend, from what map_model.js has found. Everything is put in as text.

const MapCards = {
  MOST_STATES: 3, // of the hosts on one machine
  MOST_SHAPES: 24,
  MOST_IN_LEGEND: 8,
  SHORT: { apiserver: "api", "controller-manager": "ctrl", scheduler: "sched", "federation-manager": "federation", "federation-agent": "agent" },
  SIGNS: { down: "✕ ", paused: "‖ " },

  label(host, state) {
    const component = host.replace(/^.*\.|-m?\d+$/g, "");
    return (this.SIGNS[state] || "") + (this.SHORT[component] || component);
  },

  add(parent, tag, className = "", textContent = "") {
    return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }));
  },

  // The name of a machine that has only one host is of no interest. That of the host is the one in the sentences.
  soleHost({ own, name, processes, role }) {
    return own ? name : role && processes.length === 1 ? processes[0].name : "";
  },

  // `rows` is the number of lines for pods and timers on a node's card.
  machine(card, machine, rows) {
    const { states = [], timers = [] } = machine;
    const sole = this.soleHost(machine);
    card.className = `map-machine side-${machine.tone || "none"} is-${machine.role || "plain"}`;
    card.classList.toggle("acts", Boolean(machine.acts));
    card.classList.toggle("own", Boolean(machine.own));
    card.classList.toggle("bare", Boolean(machine.own) && !states.length);
    card.title = states.map((host) => StateDrawing.describe(host)).join("\n\n");
    card.replaceChildren();
    const head = this.add(card, "span", "map-head");
    this.add(head, "b", machine.node?.isNew ? "is-new" : "", sole || machine.title || machine.name);
    const note = (sole && states[0]?.halted) || machine.note;
    if (machine.node) this.belief(head, machine.node);
    else if (note) this.add(head, "span", "map-note", note);
    for (const host of states.slice(0, this.MOST_STATES)) {
      const line = this.add(card, "span");
      if (!sole) this.add(line, "span", "map-host", host.name.replace(/^.*\./, ""));
      StateDrawing.values(line, host);
    }
    if (states.length > this.MOST_STATES) this.add(card, "span", "", `and ${states.length - this.MOST_STATES} more hosts`);
    for (const line of machine.lines || []) this.add(card, "span", "", line);
    if (!sole) this.processes(this.add(card, "span", "map-processes"), machine);
    const tally = timers.find((timer) => timer.tally)?.tally;
    if (tally) this.votes(this.add(card, "span", "map-line"), tally, sole ? !note && head : card.lastChild);
    for (const timer of timers.slice(0, tally ? 1 : 2)) this.timer(card, timer);
    if (machine.node) this.pods(this.add(card, "span", "map-pods"), machine, Math.max(1, rows - Math.min(2, timers.length) - (machine.role ? 2 : machine.node.why ? 1 : 0)));
  },

  belief(head, { belief, isReady, truth, differs }) {
    const note = this.add(head, "span", `map-note${differs ? " differs" : ""}`);
    this.add(note, "span", isReady ? "" : "not-ready", differs ? `API: ${belief}` : belief);
    if (truth && !differs) this.add(note, "span", "map-truth", truth.replace("kubelet ", ""));
  },

  // `place` gets a sign for each voter, if the card has room for that.
  votes(line, { granted, refused, voters }, place) {
    this.add(line, "span", "map-tally", `votes: ${granted}, needs ${Math.floor(voters / 2) + 1}`);
    if (place) this.add(place, "span", "map-votes", "✓".repeat(granted) + "✕".repeat(refused) + "?".repeat(Math.max(0, voters - granted - refused)));
  },

  processes(line, { processes, zone, shade, node, role }) {
    const isFull = !role && (node?.differs || node?.taints.length > 0 || node?.why);
    line.classList.toggle("wraps", Boolean(node && (role || node.why)));
    if (node?.differs) this.add(line, "span", "map-truth", `in truth: ${node.truth}`);
    if (node?.why) this.add(line, "span", "map-taint", node.why);
    for (const { name, state, leads } of isFull ? [] : processes) {
      this.add(line, "span", `is-${state}${leads ? " leads" : ""}`, this.label(name, state) + (leads ? "★" : "")).title = `${name}: ${state}${leads ? ", elected" : ""}`;
    }
    for (const taint of (!node?.differs && node?.taints) || []) this.add(line, "span", "map-taint", taint).prepend(this.add(line, "i", "map-label", "taint "));
    if (zone) this.add(line, "span", `map-zone zone-${shade}`, `zone ${zone}`);
  },

  timer(parent, { name, text, share }) {
    const bar = this.add(parent, "span", `map-timer timer-${name}`, text);
    bar.style.setProperty("--share", `${(100 * share).toFixed(1)}%`);
  },

  shape(parent, { shape, colour }, state = "ready") {
    this.add(parent, "i", `map-shape shape-${shape} is-${state}`).style.setProperty("--owner", `var(--c${colour})`);
  },

  pod(parent, pod) {
    const row = this.add(parent, "span", `map-pod is-${pod.state}${pod.truth === "gone" ? " is-gone" : ""}`);
    row.dataset.pod = pod.key;
    this.shape(row, pod, pod.truth === "gone" ? "gone" : pod.state);
    this.add(row, "span", `map-name${pod.isNew ? " is-new" : ""}`, pod.name);
    if (pod.state !== "ready" || pod.truth) this.add(row, "span", "map-word", pod.word);
    if (pod.truth) this.add(row, "span", "map-truth", pod.truth);
  },

  // Those that do not fit are shown as shapes. New pods and those in trouble get the rows first.
  pods(parent, { pods, lacks }, rows) {
    const rowsOf = (pod) => (pod.timer ? 2 : 1);
    const needed = pods.reduce((sum, pod) => sum + rowsOf(pod), lacks.length);
    const isCalm = (pod) => pod.state === "ready" && !pod.timer && !pod.isNew;
    const ranked = needed <= rows ? pods : [...pods].sort((a, b) => isCalm(a) - isCalm(b) || (a.timer?.left ?? 1e9) - (b.timer?.left ?? 1e9));
    let [left, shown] = [needed <= rows ? rows : rows - 1, 0];
    for (const pod of ranked) {
      if ((left -= rowsOf(pod)) < 0) break;
      shown += 1;
      this.pod(parent, pod);
      if (pod.timer) this.timer(parent, pod.timer);
    }
    for (const workload of lacks.slice(0, Math.max(0, left))) {
      const row = this.add(parent, "span", "map-pod is-lacking");
      this.shape(row, workload, "lacking");
      this.add(row, "span", "map-name", `no pod of ${workload.name}`);
    }
    if (shown === pods.length) return;
    const rest = this.add(parent, "span", "map-pod", `+${pods.length - shown}`);
    for (const pod of ranked.slice(shown, shown + this.MOST_SHAPES)) this.shape(rest, pod, pod.state);
  },

  legend(parent, { workloads = [], waiting = [], showsTruth }) {
    const key = JSON.stringify([workloads, waiting.slice(0, 4), waiting.length, showsTruth]);
    if (parent.drawn === key) return;
    parent.drawn = key;
    parent.replaceChildren();
    for (const workload of workloads.slice(0, this.MOST_IN_LEGEND)) {
      const item = this.add(parent, "span", "map-pod");
      this.shape(item, workload);
      item.append(`${workload.kind} ${workload.name}`);
    }
    if (waiting.length) this.add(parent, "b", "", "Without a node:");
    for (const pod of waiting.slice(0, 3)) this.pod(parent, pod);
    if (waiting.length > 3) this.add(parent, "span", "", `and ${waiting.length - 3} more`);
    if (showsTruth === undefined) return; // there are no nodes, and so no room for a legend
    const signs = this.add(parent, "span", "map-signs", "★ leads");
    if (showsTruth) this.add(signs, "span", "map-key", "the truth, unknown to the API");
  },
};
