// A large cluster: each node is a square, and map, table and space-time diagram have only a few chosen workers.

const Crowd = {
  FEW: 24,
  CHOSEN: 6,
  chosen: null,
  followers: [],

  begin() {
    this.workers = new Set(State.machines.filter((m) => m.hosts.some((host) => host.component === "kubelet")).map((m) => m.name));
    if (this.workers.size <= this.FEW) return;
    this.chosen = new Set(this.sample());
    State.mergeEvents();
    this.squares = new Map([...this.workers].map((name) => [name, el("i", { onclick: () => this.toggle(name) })]));
    $("crowd-squares").append(...this.squares.values());
    $("crowd-pick").addEventListener("change", ({ target }) => {
      const name = target.value.trim();
      target.setCustomValidity(!name || this.workers.has(name) ? "" : "This run has no such worker.");
      if (!target.reportValidity() || !name) return;
      this.toggle(name);
      target.value = "";
    });
    for (const part of document.querySelectorAll(".crowd")) part.hidden = false;
  },

  // One worker for each fate, the rarest first: which faults named it, its states in the API, whether it had pods.
  sample() {
    const states = new Map(State.nodes.map((node) => [node.key, [...new Set(node.changes.map(([, , what]) => what?.ready))]]));
    const fates = new Map();
    for (const name of this.workers) {
      const struck = State.head.bands.map((band) => [band.targets, ...band.groups].map((group) => State.named(group, name)));
      append(fates, `${struck} ${states.get(name)} ${State.podsOn.has(name)}`, name);
    }
    return [...fates.values()].sort((a, b) => a.length - b.length).slice(0, this.CHOSEN).map(([name]) => name);
  },

  shows(machine) {
    return !this.chosen || this.chosen.has(machine) || !this.workers.has(machine);
  },

  toggle(name) {
    if (!this.chosen.delete(name)) this.chosen.add(name);
    for (const follower of this.followers) follower();
    View.touch();
  },

  draw(nodes) {
    if (!this.chosen) return;
    const byName = new Map(nodes.map((node) => [node.name, node]));
    const groups = new Map();
    for (const [name, square] of this.squares) {
      const node = byName.get(name);
      const text = node ? `Ready=${node.ready}, ${node.really}` : "not registered";
      const tone = node ? ["fail", "unknown", "ok"][(node.ready === "True") + (node.really === "up")] : "line";
      append(groups, text, tone);
      const look = { className: `is-${tone}${this.chosen.has(name) ? " picked" : ""}`, title: `${name}: ${text}` };
      if (square.title !== look.title || square.className !== look.className) Object.assign(square, look);
    }
    $("crowd-counts").replaceChildren(...[...groups].map(([text, tones]) => el("span", {},
      el("span", { class: "swatch", style: `background:var(--${tones[0]})` }), el("strong", {}, `${tones.length}`), ` ${text}`)));
  },
};
