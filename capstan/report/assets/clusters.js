// The members of a federation over time: whether the hub took each for Ready, and the pods that it had placed there
// against those that ran. The data is from capstan/federation/report.py.

const Clusters = {
  ALL: "all members",
  lane: 84,
  strip: 15,

  begin(head) {
    this.names = head.federation ? ["hub", ...head.federation.readiness.map(([name]) => name)] : [];
    if (!head.federation) return;
    this.readiness = new Map(head.federation.readiness);
    this.workloads = head.federation.workloads;
    this.workload = this.workloads[0];
    this.rows = [...this.readiness.keys(), this.ALL];
    this.dark = new Map(this.names.map((name) => [name, this.withoutPower(head.hosts.filter((host) => host.cluster === name && State.isPart(host)))]));
    const pick = $("clusters-workload");
    pick.append(...this.workloads.map(({ name }, n) => el("option", { value: n }, name)));
    pick.parentElement.hidden = !this.workloads.length;
    pick.addEventListener("change", () => {
      this.workload = this.workloads[pick.value];
      View.touch();
    });
    this.panel = new Panel($("clusters-canvas"), {
      height: () => TOP + STRIP * Bands.rows + 6 + this.rows.length * this.lane + AXIS,
      left: (width) => (width < 600 ? 74 : 110),
      draw: (context, panel) => this.draw(context, panel),
      hit: (x, y) => Bands.at(this.panel, x, y) || this.hit(x, y),
    });
  },

  // [time, whether all hosts of a cluster are down] for each change after its start.
  withoutPower(hosts) {
    const times = [...new Set(hosts.flatMap((host) => host.life.map(([time]) => time)))].sort((a, b) => a - b);
    const changes = times.map((time) => [time, hosts.every((host) => State.life(host, time) === "down")]);
    return changes.filter(([, off], n) => !n || off !== changes[n - 1][1]);
  },

  // Calls back with left, width and the entry for each of a list of [time, ...] that is in view.
  steps(panel, list, callback) {
    list.forEach((entry, n) => {
      const [left, right] = [Math.max(panel.left, panel.x(entry[0])), Math.min(panel.width, panel.x(list[n + 1]?.[0] ?? View.longest))];
      if (right > left) callback(left, right - left, entry);
    });
  },

  text(context, text, left, width, y, colour) {
    if (context.measureText(text).width + 8 > width) return;
    Object.assign(context, { fillStyle: Theme.get(colour), textAlign: "left" });
    context.fillText(text, left + 4, y);
  },

  draw(context, panel) {
    const counts = (name) => this.workload?.counts[name] || [];
    const highest = (names) => names.flatMap(counts).reduce((most, [, placed, , running]) => Math.max(most, placed, running), 1);
    const ofMembers = highest(this.rows.slice(0, -1));
    // The bands of faults would hide the colours of the rows.
    Object.assign(context, { fillStyle: Theme.get("card"), globalAlpha: 0.6 });
    context.fillRect(panel.left, panel.top + 6, panel.width, this.rows.length * this.lane);
    context.globalAlpha = 1;
    this.rows.forEach((name, n) => {
      const y = panel.top + 6 + n * this.lane;
      const total = name === this.ALL;
      laneName(context, panel, name, y + this.lane / 2);
      context.fillStyle = Theme.get("line");
      context.fillRect(0, y + this.lane - 4, panel.width, 1);
      if (!total) this.belief(context, panel, name, y);
      const top = total ? y : y + this.strip;
      this.pods(context, panel, counts(name), top, y + this.lane - 4, total ? highest([name]) : ofMembers);
    });
  },

  belief(context, panel, name, y) {
    this.steps(panel, this.readiness.get(name), (left, width, [, word, taints]) => {
      context.fillStyle = Theme.get({ Ready: "ok", NotReady: "fail", Unknown: "unknown" }[word] || "down");
      context.globalAlpha = word === "Ready" ? 0.3 : 0.55;
      context.fillRect(left, y, width, this.strip);
      context.globalAlpha = 1;
      const long = taints.some((taint) => taint.endsWith(":NoExecute")) ? `${word}, NoExecute` : word;
      this.text(context, context.measureText(long).width + 8 > width ? word : long, left, width, y + 8, "text");
    });
    this.steps(panel, this.dark.get(name), (left, width, [, off]) => {
      if (!off) return;
      hatch(context, left, y + this.strip, width, this.lane - this.strip - 4, Theme.get("text"));
      this.text(context, "powered off", left, width, y + this.strip + 22, "text");
    });
  },

  pods(context, panel, counts, top, bottom, highest) {
    const { counted } = this.workload || {};
    const y = (count) => bottom - (count / highest) * (bottom - top - 16);
    this.steps(panel, counts, (left, width, [, placed, , running]) => {
      const within = counted ? Math.min(placed, running) : placed ? running : 0;
      const fill = (colour, alpha, low, high) => {
        Object.assign(context, { fillStyle: Theme.get(colour), globalAlpha: alpha });
        context.fillRect(left, y(high), width, y(low) - y(high));
        context.globalAlpha = 1;
      };
      fill("c1", 0.45, 0, within);
      fill("fail", 0.8, within, running);
      if (!counted) return;
      fill("unknown", 0.3, within, placed);
      context.fillStyle = Theme.get("text");
      context.fillRect(left, y(placed) - 1, width, 2);
    });
    const labelled = counts.filter(([, placed, , running], n) => !n || placed !== counts[n - 1][1] || running !== counts[n - 1][3]);
    this.steps(panel, labelled, (left, width, [, placed, , running]) => {
      const long = counted ? `${running} run, ${placed} placed` : `${running} run`;
      if (placed || running) this.text(context, context.measureText(long).width + 8 > width && counted ? `${running} of ${placed}` : long, left, width, top + 8, "text");
    });
  },

  // What the hub believes of a member at a time, and what is so.
  at(name, time) {
    const [, word = "not a member", taints = []] = lastBefore(this.readiness.get(name) || [], time) || [];
    const [, placed = 0, evicting = 0, running = 0] = lastBefore(this.workload?.counts[name] || [], time) || [];
    return { word, taints, placed, evicting, running, off: Boolean(lastBefore(this.dark.get(name) || [], time)?.[1]) };
  },

  hit(x, y) {
    const name = this.rows[Math.floor((y - this.panel.top - 6) / this.lane)];
    if (!name || x < this.panel.left) return null;
    const time = this.panel.time(x);
    const { word, taints, placed, evicting, running, off } = this.at(name, time);
    const hub = this.workload?.counted ? `${placed} placed${evicting ? `, ${evicting} being evicted` : ""}` : `${placed ? "" : "not "}placed`;
    return [
      `${name} at ${seconds(time)}${off ? ": powered off" : ""}`,
      name === this.ALL ? "" : `for the hub: ${[word, ...taints].join(", ")}`,
      this.workload ? `${this.workload.name}: ${hub}; ${many(running, "pod")} running` : "",
    ].filter(Boolean);
  },
};
