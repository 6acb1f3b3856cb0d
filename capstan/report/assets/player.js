// The slider through the run, with play, pause, speed and steps to events; and the state of the cluster as text, which
// state.js computes.

const Player = {
  playing: false,
  speed: 1,
  text: "",

  begin() {
    this.slider = $("player-slider");
    this.slider.addEventListener("input", () => {
      View.point((this.slider.value / this.slider.max) * View.longest);
      View.show(View.cursor);
    });
    $("player-play").addEventListener("click", () => this.toggle());
    $("player-next").addEventListener("click", () => this.step(1));
    $("player-back").addEventListener("click", () => this.step(-1));
    $("player-speed").addEventListener("change", (event) => (this.speed = Number(event.target.value)));
    document.addEventListener("keydown", (event) => {
      if (/^(INPUT|SELECT|TEXTAREA|BUTTON)$/.test(event.target.tagName) || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key === " " && event.target.tagName !== "SUMMARY") {
        event.preventDefault();
        this.toggle();
      } else if (event.key === "n") this.step(1);
      else if (event.key === "p") this.step(-1);
    });
    View.followers.push(() => this.show());
    const resized = new ResizeObserver(() => requestAnimationFrame(() => ShownStates.draw(View.cursor)));
    for (const tables of document.querySelectorAll(".state-tables")) resized.observe(tables);
  },

  toggle() {
    this.playing = !this.playing;
    $("player-play").textContent = this.playing ? "Pause" : "Play";
    if (!this.playing) {
      Network.trail = 0;
      return;
    }
    if (View.cursor >= View.longest) View.point(0);
    let before = performance.now();
    const frame = (now) => {
      if (!this.playing) return;
      const step = ((now - before) / 1000) * this.speed;
      before = now;
      Network.trail = step;
      View.point(View.cursor + step);
      if (View.cursor > View.end || View.cursor < View.start) View.pan(View.cursor - View.start - (View.end - View.start) * 0.1);
      if (View.cursor >= View.longest) this.toggle();
      else requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  },

  // Goes to the next (1) or the previous (-1) event.
  step(direction) {
    const events = State.events;
    const slack = View.longest * 1e-7;
    const found = direction > 0 ? events.find(([time]) => time > View.cursor + slack) : events.findLast(([time]) => time < View.cursor - slack);
    if (!found) return;
    View.point(found[0]);
    View.show(found[0]);
    $("player-event").textContent = found[1];
  },

  show() {
    const time = View.cursor;
    if (document.activeElement !== this.slider || this.playing) this.slider.value = Math.round((time / View.longest) * this.slider.max);
    $("player-time").textContent = seconds(time, Math.min(View.end - View.start, 4));
    this.slider.setAttribute("aria-valuetext", seconds(time));
    const now = performance.now();
    if (this.playing && now - (this.last || 0) < 90) {
      Network.draw();
      return;
    }
    this.last = now;
    Network.draw();
    ShownStates.draw(time);
    this.members(time);
    this.nodes(time);
    this.summary(time);
    this.leaders(time);
    this.addedHosts();
  },

  members(time) {
    const members = State.members(time);
    $("state-members").replaceChildren(...members.map((m) => el("div", { class: `member ${m.role} ${m.life}` },
      el("div", { class: "head" }, el("strong", {}, m.name), el("span", { class: "pill" }, m.life === "paused" ? `${m.role}, paused` : m.role)),
      el("div", { class: "small" }, m.life === "down" ? "down" : !Raft.roles ? "no leader, no terms: every replica answers on its own" : `term ${m.term}, ${m.leader ? `leader: ${m.leader}` : "knows no leader"}`),
      m.last === null ? (Raft.roles ? el("div", { class: "small" }, "log not recorded") : "") : this.log(m))));
  },

  log(m) {
    return el("div", { class: "small" }, `last ${m.last}, commit ${m.commit}, applied ${m.applied}${m.snapshot ? `, snapshot to ${m.snapshot}` : ""}`);
  },

  nodes(time) {
    const nodes = State.nodesAt(time);
    $("state-nodes").hidden = !nodes.length;
    Crowd.draw(nodes);
    const rows = nodes.filter(({ name }) => Crowd.shows(name)).map((node) => {
      const agree = (node.ready === "True") === (node.really === "up" || node.really === "partly cut off");
      const pods = node.pods.map((pod) => el("button", { ...Chains.asking(Chains.object("Pod", pod.key, node.name)), class: `pod ${pod.leaving ? "leaving" : pod.ready ? "ready" : "waiting"}`, title: `${pod.phase}${pod.leaving ? ", terminating" : ""}` }, pod.key.split("/").pop()));
      const containers = node.containers === null ? "not recorded" : node.containers.length ? node.containers.map((name) => el("span", { class: "pod real" }, name.split("/").pop())) : "none";
      return el("tr", {},
        el("th", {}, el("button", Chains.asking(Chains.object("Node", node.name, node.name)), node.name)),
        el("td", { class: node.ready === "True" ? "good" : "bad", "data-label": "in the API" }, `Ready=${node.ready}`, node.taints.length ? el("div", { class: "small" }, node.taints.join(" ")) : ""),
        el("td", { class: node.really === "up" ? "good" : "bad", "data-label": "actual" }, node.really, agree ? "" : el("div", { class: "small" }, "differs from the API")),
        el("td", { "data-label": "pods" }, pods.length ? pods : "none"), el("td", { "data-label": "containers" }, containers));
    });
    replaceIfChanged($("state-nodes-body"), rows);
  },

  leaders(time) {
    const buttons = Chains.roles(time).map((role) => el("button", Chains.asking(role), role.name));
    replaceIfChanged($("state-leaders"), buttons.length ? [el("span", {}, "Explain the leader of:"), ...buttons] : []);
  },

  // A host that shares its machine has no card of its own.
  addedHosts() {
    const shared = State.head.hosts.filter(({ added, name, machine }) => added && name !== machine && Crowd.shows(machine));
    const buttons = shared.map(({ name }) => el("button", Chains.asking({ subject: name }), name));
    replaceIfChanged($("state-added"), buttons.length ? [el("span", {}, "Explain your host:"), ...buttons] : []);
  },

  summary(time) {
    const cuts = State.cuts(time);
    const lines = [];
    const active = Bands.list.filter((band) => band.since <= time && (time < band.until || (band.open && time <= band.until)));
    lines.push(active.length ? `Faults in force: ${active.map((band) => band.name).join("; ")}.` : "No faults are in force.");
    const stores = new Map();
    for (const m of State.members(time)) if (m.role === "leader") append(stores, m.cluster, m);
    for (const leaders of stores.values()) if (leaders.length > 1) lines.push(`${leaders.length} members are in the role of leader: ${leaders.map((m) => `${m.name} (term ${m.term})`).join(", ")}.`);
    // A federation has too many Leases for a line each. Its maps mark their holders.
    const offices = State.elections(time).filter(([, hosts]) => !Clusters.names.length || hosts.length > 1);
    for (const [name, hosts] of offices) lines.push(`Leader of ${name}: ${hosts.join(" and ") || "none"}.`);
    if (cuts.length) lines.push("Dashed red links are cut.");
    if (State.omitted(time).length) lines.push("This page lacks the messages of this time, and the members' log indexes may be earlier ones.");
    const last = State.events.filter(([at]) => at <= time).slice(-1)[0];
    if (last) lines.push(`Last event: ${last[1]} (${seconds(last[0])}).`);
    const text = lines.join("\n");
    if (text === this.text) return;
    this.text = text;
    $("state-words").replaceChildren(...lines.map((line) => el("div", {}, line)));
  },
};
