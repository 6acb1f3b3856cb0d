// Narrows the space-time diagram to the hosts and messages that the steps of a chain name, and numbers the steps in it.

const ChainDiagram = {
  RADIUS: 9,
  COLOURS: { origin: "fail", wait: "unknown", decision: "accent" },
  hosts: null,
  messages: null,
  steps: [],

  begin(head) {
    this.head = head;
  },

  narrow({ steps, cluster }) {
    const { m } = Requests;
    const times = steps.map((step) => step.time);
    const [first, last] = [Math.min(...times), Math.max(...times)];
    // The margin shows the messages that still arrived before a silence.
    const margin = Math.max((last - first) * 0.12, 0.005);
    this.steps = steps;
    this.messages = new Set(steps.flatMap((step) => [...this.exchanged(step, first - margin), ...this.written(step, cluster)]));
    this.hosts = new Set(steps.flatMap((step) => [step.host, ...step.peers]));
    for (const i of this.messages) this.hosts.add(this.head.hostNames[m.src[i]]).add(this.head.hostNames[m.dst[i]]);
    SpaceTime.filter.kinds = $("filter-kinds").value = "";
    SpaceTime.filter.lost = $("filter-lost").checked = false;
    SpaceTime.unselect();
    this.span = [first - margin, last + margin];
    View.set(...this.span);
    this.apply();
  },

  // Seconds of waiting lie between steps that take milliseconds. So the diagram zooms in on steps that crowd together,
  // except for the first of them, which ends the wait.
  zoomTo(step) {
    if (!this.steps.includes(step)) return;
    const near = (this.span[1] - this.span[0]) / 30;
    const crowd = this.steps.filter((other) => other.look !== "origin" && Math.abs(other.time - step.time) < near);
    if (crowd.indexOf(step) < 1) return View.set(...this.span);
    const times = crowd.map(({ time }) => time);
    const [first, last] = [Math.min(...times), Math.max(...times)];
    const margin = Math.max((last - first) * 0.4, 0.001);
    View.set(first - margin, last + margin);
  },

  widen() {
    if (!this.hosts) return;
    Object.assign(this, { hosts: null, messages: null, steps: [] });
    this.apply();
  },

  apply() {
    $("spacetime").classList.toggle("narrowed", Boolean(this.hosts));
    SpaceTime.apply();
  },

  // The messages of the step's kinds between its host and its peers.
  exchanged({ host, peers, kinds, time }, since) {
    if (!kinds.length) return [];
    const { m, hosts } = Requests;
    const [own, others] = [hosts.get(host), new Set(peers.map((peer) => hosts.get(peer)))];
    const named = new Set(this.head.kinds.filter(patterns(kinds.join(" "))));
    const sent = [...Requests.between(since * 1e6, time * 1e6 + 1, (kind) => named.has(kind))];
    const direct = sent.filter((i) => (m.dst[i] === own && others.has(m.src[i])) || (m.src[i] === own && others.has(m.dst[i])));
    // The renewals of a Lease go to an apiserver, and not to the host that waits for them.
    return direct.length ? direct : sent.filter((i) => others.has(m.src[i]));
  },

  // The request that has written the step's revision, and its answer.
  written({ revision }, cluster) {
    const write = this.head.writes.find((each) => each[4] === String(revision) && (State.clusterOf.get(each[1]) || "hub") === cluster);
    return write ? Requests.ofWrite(write) : [];
  },

  // Where the number of each step stands. It gives way to earlier numbers in the same row.
  // What a user has done has no row, and stands above the first.
  places(panel) {
    const found = [];
    for (const [number, step] of this.steps.entries()) {
      const host = Requests.hosts.get(step.host);
      const y = host === undefined ? panel.top + this.RADIUS + 3 : SpaceTime.y(panel, host);
      let x = panel.x(step.time);
      while (found.some((other) => other.y === y && Math.abs(other.x - x) < 2 * this.RADIUS + 2)) x += 2;
      found.push({ ...step, number, x, y });
    }
    return found;
  },

  stepAt(x, y) {
    return this.places(SpaceTime.panel).find((place) => Math.hypot(place.x - x, place.y - y) <= this.RADIUS);
  },

  draw(context, panel) {
    context.font = "700 11px system-ui, sans-serif";
    context.textAlign = "center";
    context.lineWidth = 2;
    for (const { number, look, x, y } of this.places(panel)) {
      if (x < panel.left) continue;
      const isCurrent = number === Chains.view.current;
      context.strokeStyle = Theme.get(this.COLOURS[look]);
      context.fillStyle = isCurrent ? context.strokeStyle : Theme.get("card");
      context.beginPath();
      context.arc(x, y, this.RADIUS, 0, 7);
      context.fill();
      context.stroke();
      context.fillStyle = Theme.get(isCurrent ? "card" : "text");
      context.fillText(number + 1, x, y + 0.5);
    }
  },
};
