// The state of the cluster at a time in the run: hosts, roles, nodes, pods and containers. Computes only; draws nothing.

const State = {
  begin(head) {
    this.head = head;
    [this.hostsOn, this.podsOn, this.containersOn, this.podNames, this.machinesIn] = Array.from({ length: 5 }, () => new Map());
    for (const host of head.hosts) append(this.hostsOn, host.machine, host);
    this.machines = [...this.hostsOn].map(([name, hosts]) => ({ name, hosts }));
    this.machineOf = new Map(head.hosts.map((host) => [host.name, host.machine]));
    this.clusterOf = new Map(head.hosts.flatMap((host) => [[host.name, host.cluster], [host.machine, host.cluster]]));
    this.nodes = head.objects.filter((object) => object.kind === "Node");
    this.pods = head.objects.filter((object) => object.kind === "Pod");
    for (const pod of this.pods) {
      for (const [, , what] of pod.changes) if (what) this.podNames.set(what.uid, pod.key);
      for (const node of new Set(pod.changes.map(([, , what]) => what?.node))) append(this.podsOn, node, pod);
    }
    for (const container of head.containers) append(this.containersOn, container[2], container);
    const events = ShownStates.events();
    for (const band of head.bands) events.push([band.since, `fault ${band.name} begins`], [band.until, `fault ${band.name} ends`]);
    for (const host of head.hosts) {
      for (const [time, term, role] of host.roles) if (role === "leader") events.push([time, `${host.name} becomes leader of term ${term}`]);
      events.push(...Raft.overwrites(host));
      for (const [time, state] of host.life) if (time > 0) events.push([time, `${host.name} is ${state}`]);
    }
    for (const node of this.nodes) {
      let before = "";
      for (const [time, , what] of node.changes) {
        const ready = what ? what.ready : "gone";
        if (ready !== before) events.push([time, `node ${node.key}: Ready=${ready}`]);
        before = ready;
      }
    }
    for (const [name, changes] of head.federation?.readiness || []) {
      changes.forEach(([time, word], n) => word !== changes[n - 1]?.[1] && events.push([time, `for the hub, ${name} is ${word}`]));
    }
    for (const [time, text] of head.moments) events.push([time, text]);
    this.events = events.filter(([time]) => time >= 0 && time <= View.longest).sort((a, b) => a[0] - b[0]);
  },

  // What happens to many workers without a pause of a second is one event, at its end.
  mergeEvents() {
    const [merged, latest] = [[], new Map()];
    for (const [time, text] of this.events) {
      const kind = text.replace(/(worker|kubelet|proxy)-\d+/, "$1");
      const run = latest.get(kind);
      if (kind !== text && run && time - run.time < 1) Object.assign(run, { time, more: run.more + 1 });
      else merged.push(latest.set(kind, { time, text, more: 0 }).get(kind));
    }
    this.events = merged.map(({ time, text, more }) => [time, more ? `${text}, and ${more} more` : text]).sort((a, b) => a[0] - b[0]);
  },

  // Whether a host runs on a master or a worker, and is not a client of the run.
  isPart(host) {
    return host.life.length > 0 && /(^|\.)(master|worker)-\d+$/.test(host.machine);
  },

  life(host, time) {
    const entry = lastBefore(host.life, time);
    if (entry) return entry[1];
    return host.life.length && host.life[0][1] === "up" ? "down" : "up";
  },

  // The periods between two times whose messages the page of a long run lacks.
  omitted(since, until = since) {
    return (this.head.omitted || []).filter(([from, to]) => from < until && since < to);
  },

  cuts(time) {
    return this.head.bands.filter((band) => band.cut && band.since <= time && (time < band.until || band.open));
  },

  // The fault that cuts the link between two machines, or null.
  severed(a, b, cuts) {
    for (const band of cuts) {
      const sides = [a, b].map((machine) => band.groups.findIndex((group) => this.named(group, machine)));
      if (sides[0] >= 0 && sides[1] >= 0 && sides[0] !== sides[1]) return band;
      if (!band.groups.length) {
        const inside = [a, b].map((machine) => this.named(band.targets, machine));
        if (inside[0] !== inside[1]) return band;
      }
    }
    return null;
  },

  named(group, machine) {
    if (!this.machinesIn.has(group)) this.machinesIn.set(group, new Set(group.flatMap((name) => [name, this.machineOf.get(name)])));
    return this.machinesIn.get(group).has(machine);
  },

  members(time) {
    return this.head.hosts.filter((host) => host.member).map((host) => {
      const log = lastBefore(host.logs, time);
      const role = lastBefore(host.roles, time);
      const life = this.life(host, time);
      return {
        name: host.name,
        machine: host.machine,
        cluster: host.cluster,
        life,
        role: life === "down" ? "down" : Raft.roleAt(host, time),
        term: role ? role[1] : 0,
        leader: role ? role[3] : "",
        last: log ? log[2] : null,
        commit: log ? log[3] : null,
        applied: log ? log[4] : null,
        snapshot: log ? log[5] : null,
        terms: lastBefore(host.logTerms, time)?.[1],
      };
    });
  },

  // Each node with its status in the API and the actual state of its machine.
  nodesAt(time) {
    const cuts = this.cuts(time);
    const allMasters = this.machines.filter((m) => m.hosts.some((host) => host.component === "apiserver"));
    return this.nodes.filter((node) => lastBefore(node.changes, time)).map((node) => {
      const status = lastBefore(node.changes, time)[2];
      const hosts = this.hostsOn.get(node.key) || [];
      const masters = allMasters.filter((master) => this.clusterOf.get(master.name) === this.clusterOf.get(node.key));
      const kubelet = hosts.find((host) => host.component === "kubelet");
      const reachable = masters.filter((master) => !this.severed(master.name, node.key, cuts));
      const life = kubelet ? this.life(kubelet, time) : "unknown";
      let really = life;
      if (hosts.length && hosts.every((host) => this.life(host, time) === "down")) really = "off";
      else if (life === "up" && masters.length && !reachable.length) really = "cut off";
      else if (life === "up" && reachable.length < masters.length) really = "partly cut off";
      return {
        name: node.key,
        ready: status ? status.ready : "gone",
        taints: status ? status.taints : [],
        really,
        pods: this.podsAt(time, node.key),
        containers: this.containersAt(time, node.key),
      };
    });
  },

  podsAt(time, node) {
    const found = [];
    for (const pod of this.podsOn.get(node) || []) {
      const entry = lastBefore(pod.changes, time);
      if (entry && entry[2] && entry[2].node === node) found.push({ key: pod.key, ...entry[2] });
    }
    return found;
  },

  // Containers that run on a node according to its kubelet's journal; null if the journal has no containers.
  containersAt(time, node) {
    if (!this.head.containers.length) return null;
    // A loss of power ends containers too, and then no kubelet is there to record it.
    const dark = this.head.bands.some((band) => band.action === "poweroff" && band.since <= time && time < band.until && band.targets.includes(node));
    if (dark) return [];
    return (this.containersOn.get(node) || [])
      .filter(([, , , since, until]) => since <= time && (until === null || time < until))
      .map(([uid, container]) => `${this.podNames.get(uid) || uid} ${container}`);
  },

  elections(time) {
    return Raft.elections.map(([name, changes]) => {
      const leading = new Set();
      for (const [at, host, leads] of changes) if (at <= time) leads ? leading.add(host) : leading.delete(host);
      return [name, [...leading]];
    });
  },
};
