// The map (map.js) at the time of the cursor: cut links, and messages in flight. The state is from state.js.

const Network = {
  MOST: 500,

  begin(messages, head) {
    this.m = messages;
    const mapOfMachines = (canvas) => new ClusterMap(canvas, ({ machine }) => Chains.askOfMachine(machine), { linkButtons: false });
    this.map = Clusters.names.length ? new ClusterMap($("network-canvas")) : mapOfMachines($("network-canvas"));
    if (Object.keys(head.states.hosts).length && !State.nodes.length) this.map.room = 340; // their tables are to be seen with it
    this.trail = 0;
    // In a federation the first map has the clusters, and each cluster has another for its machines.
    this.parts = Clusters.names.map((name) => {
      const canvas = el("canvas", { role: "img", "aria-label": `Machines and links of ${name}` });
      $("state-clusters").append(el("div", {}, el("h3", {}, name), el("div", { class: "map" }, canvas)));
      const machines = State.machines.filter(({ hosts }) => hosts[0].cluster === name && hosts.some(State.isPart));
      return { name, machines, map: mapOfMachines(canvas) };
    });
    this.machineOf = head.hostNames.map((name) => State.machineOf.get(name) || name);
    this.talking = new Set();
    if (!head.hosts.some((host) => host.added)) return;
    for (let i = 0; i < messages.rows; i++) this.talking.add(`${this.machineOf[messages.src[i]]} ${this.machineOf[messages.dst[i]]}`);
  },

  draw() {
    const time = View.cursor;
    const cuts = State.cuts(time);
    const dots = this.messages(time);
    if (!this.parts.length) return this.show(this.map, State.machines, time, cuts, dots);
    for (const { map, machines } of this.parts) this.show(map, machines, time, cuts, dots);
    const links = this.parts.flatMap((one, n) => this.parts.slice(n + 1).map((other) => {
      const severed = one.machines.slice(0, 12).flatMap((a) => other.machines.slice(0, 12).map((b) => State.severed(a.name, b.name, cuts)));
      const effect = severed.every(Boolean) ? "cut" : severed.some(Boolean) ? "partly cut" : "";
      return { a: one.name, b: other.name, forth: effect, back: effect };
    }));
    const crossing = dots.map((dot) => ({ ...dot, from: State.clusterOf.get(dot.from), to: State.clusterOf.get(dot.to) }));
    this.map.show(this.parts.map(({ name }) => this.cluster(name, time)), links, crossing.filter(({ from, to }) => from !== to));
  },

  cluster(name, time) {
    const { word, off, placed, running } = Clusters.at(name, time);
    if (name === "hub") return { name, note: off ? "off" : "", tone: off ? "down" : "", processes: [] };
    const tone = off ? "down" : Clusters.workload?.counted && running > placed ? "fail" : word === "Ready" ? "ok" : "unknown";
    const lines = [`hub: ${word}${Clusters.workload?.counted ? `, ${placed} placed` : ""}`, ...(Clusters.workload ? [`${many(running, "pod")} running`] : [])];
    return { name, note: off ? "off" : "", tone, lines, processes: [] };
  },

  show(map, known, time, cuts, dots) {
    const machines = known.filter(({ name, hosts }) => Crowd.shows(name) && hosts[0].component !== "pack").map((machine) => this.machine(machine, time));
    machines.sort((a, b) => !a.processes.length - !b.processes.length);
    // The machine of one of the user's hosts has only the links that it ever used.
    const linked = (a, b) => !(a.own || b.own) || this.talking.has(`${a.name} ${b.name}`) || this.talking.has(`${b.name} ${a.name}`);
    const links = machines.flatMap((one, n) => machines.slice(n + 1).filter((other) => linked(one, other)).map(({ name: b }) => {
      const a = one.name;
      const effect = State.severed(a, b, cuts) ? "cut" : "";
      return { a, b, forth: effect, back: effect };
    }));
    map.show(machines, links, dots, this.furnish(machines, known[0]?.hosts[0].cluster, time, cuts));
  },

  // The names in a member's objects begin with the member's, and those in its timers do not.
  furnish(machines, cluster, time, cuts) {
    const prefix = cluster && cluster !== "hub" ? `${cluster}.` : "";
    const at = (object) => lastBefore(object.changes, time)?.[2];
    const nodes = new Map(State.nodes.filter(at).map((node) => [node.key, at(node)]));
    const pods = machines.flatMap(({ name }) => {
      const containers = State.containersAt(time, name);
      return State.podsAt(time, name).map((pod) => ({ ...pod, runs: containers?.some((each) => each.startsWith(`${pod.key} `)) }));
    });
    const waiting = cluster ? [] : State.podsAt(time, "");
    const timers = State.head.timers.filter(([since, until, { host }]) => since <= time && time < (until ?? Infinity) && State.clusterOf.get(host) === cluster);
    const placed = timers.map(([, , timer]) => ({ ...timer, machine: State.machineOf.get(timer.host), about: prefix + timer.about }));
    const cut = (a, b) => Boolean(State.severed(a, b, cuts));
    return MapModel.furnish(machines, { time, nodes, pods: [...pods, ...waiting], timers: placed, cut });
  },

  // Those in flight. While the run plays fast, those that arrived since the last frame are shown half way, without their kind.
  messages(time) {
    const { m } = this;
    const at = time * 1e6;
    const isFast = Player.playing && Player.speed > MapModel.SLOW;
    const stretch = isFast ? this.trail : Player.playing ? Player.speed * MapModel.TRAVEL : 0;
    const dots = [];
    for (let i = lowerBound(m.sent, at + 1) - 1; i >= 0 && dots.length < this.MOST && m.sent[i] > at - 2e6 - stretch * 1e6; i--) {
      const [from, to] = [this.machineOf[m.src[i]], this.machineOf[m.dst[i]]];
      if (m.took[i] < 0 || from === to || !Crowd.shows(from) || !Crowd.shows(to)) continue;
      const lost = m.fate[i] > 0;
      const share = MapModel.share({ sent: m.sent[i] / 1e6, arrived: (m.sent[i] + m.took[i]) / 1e6, lost }, time, stretch);
      if (share !== null) dots.push({ from, to, share, lost, colour: SpaceTime.colour(i), kind: isFast ? "" : State.head.kinds[m.kind[i]] });
    }
    return dots;
  },

  machine(machine, time) {
    const known = machine.hosts.filter((host) => host.life.length || host.member);
    const holders = State.elections(time).flatMap(([, hosts]) => hosts);
    const processes = known.map((host) => ({ name: host.name, state: State.life(host, time), leads: holders.includes(host.name) }));
    const off = known.length && processes.every(({ state }) => state === "down");
    const member = State.members(time).find((found) => found.machine === machine.name);
    const added = machine.hosts.find((host) => host.added);
    const own = added?.name === machine.name;
    const note = own ? State.life(added, time).replace("up", "") : off ? "off" : known.length ? "" : "clients";
    const states = ShownStates.at(time).filter((host) => host.machine === machine.name);
    const acts = State.machineOf.get(Chains.actor(time)) === machine.name;
    return { name: machine.name, off: Boolean(off), acts, added: Boolean(added), own, title: plainName(machine.name, machine.hosts[0].cluster), note, tone: off ? "down" : "", role: member && (member.role || "member"), states, processes: off && this.parts.length ? [] : processes };
  },
};
