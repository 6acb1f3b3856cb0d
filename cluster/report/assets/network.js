// The map (map.js) at the time of the cursor: cut links, and messages in flight. The state is from state.js.

const Network = {
  MOST: 500,

  begin(messages, head) {
    this.m = messages;
    this.map = new ClusterMap($("network-canvas"));
    this.trail = 0;
    this.machineOf = head.hostNames.map((name) => State.machineOf.get(name) || name);
  },

  draw() {
    const time = View.cursor;
    const cuts = State.cuts(time);
    const machines = State.machines.filter(({ name, hosts }) => Crowd.shows(name) && hosts[0].component !== "pack").map((machine) => this.machine(machine, time));
    machines.sort((a, b) => !a.processes.length - !b.processes.length);
    const links = machines.flatMap(({ name: a }, n) => machines.slice(n + 1).map(({ name: b }) => {
      const effect = State.severed(a, b, cuts) ? "cut" : "";
      return { a, b, forth: effect, back: effect };
    }));
    this.map.show(machines, links, this.messages(time));
  },

  // Those in flight; while the run plays, also those that arrived since the last frame, half way.
  messages(time) {
    const { m } = this;
    const at = time * 1e6;
    const since = at - Math.max(this.trail * 1e6, 0);
    const dots = [];
    for (let i = lowerBound(m.sent, at + 1) - 1; i >= 0 && dots.length < this.MOST && m.sent[i] > since - 2e6; i--) {
      const [from, to] = [this.machineOf[m.src[i]], this.machineOf[m.dst[i]]];
      if (m.took[i] < 0 || m.sent[i] + m.took[i] < since || from === to || !Crowd.shows(from) || !Crowd.shows(to)) continue;
      const share = at - m.sent[i] < m.took[i] ? (at - m.sent[i]) / m.took[i] : 0.5;
      dots.push({ from, to, share: m.fate[i] ? Math.min(share, 0.5) : share, colour: SpaceTime.colour(i) });
    }
    return dots;
  },

  machine(machine, time) {
    const known = machine.hosts.filter((host) => host.life.length || host.member);
    const processes = known.map((host) => ({ name: host.name, state: State.life(host, time) }));
    const off = known.length && processes.every(({ state }) => state === "down");
    const member = State.members(time).find((found) => found.machine === machine.name);
    const note = off ? "off" : known.length ? "" : "clients";
    return { name: machine.name, note, tone: off ? "down" : "", role: member && (member.role || "member"), term: member?.term, processes };
  },
};
