// What the map says about a moment: each node's pods, the timers that run out, and where the API is wrong. The report and
// the live page each give it their facts, and it decides the rest for both. It computes only; map_cards.js draws.
//
// node:  {ready, off, taints, why, isNew}    pod: {key, node, word, ready, leaving, phase, workload, runs, isNew}    (map_data.py)
// timer: {host, machine, name, about, due, all, votes, voters}

const MapModel = {
  COLOURS: 7,
  SLOW: 0.1, // up to this speed, messages travel one by one
  TRAVEL: 0.9, // real seconds that such a message takes at least
  SHAPES: { Deployment: "circle", ReplicaSet: "circle", DaemonSet: "square", StatefulSet: "diamond", Job: "triangle" },
  OUTCOMES: { election: "calls an election", quorum: "steps down", lease: "stops leading", takeover: "may take over", "node-grace": "NotReady", toleration: "evicted" },

  // Adds `node`, `pods` and `timers` to each machine. Returns what the legend shows.
  // `cut(a, b)` says whether no message gets from one machine to another. With `concealed`, only the API's view is shown.
  furnish(machines, { time, nodes, pods, timers, cut, concealed }) {
    pods = pods.filter(({ workload }) => !workload.startsWith("Node/")); // mirror pods repeat a master's processes
    const workloads = this.workloads(pods);
    const masters = machines.filter(({ processes }) => processes.some(({ name }) => /(^|\.)apiserver-\d+$/.test(name)));
    const podsOn = this.group(pods, (pod) => pod.node);
    // Only a DaemonSet that tolerates the masters' taint can lack a pod there.
    const onMasters = new Set(masters.flatMap(({ name }) => podsOn.get(name) || []).map((pod) => this.workloadOf(pod)));
    const alone = new Set(machines.filter((machine) => MapCards.soleHost(machine)).map(({ name }) => name));
    const running = timers.map((timer) => this.timer(timer, time, alone.has(timer.machine))).sort((a, b) => a.rank - b.rank || a.left - b.left);
    const evictions = new Map(running.filter(({ name }) => name === "toleration").map((timer) => [timer.about, timer]));
    const timersOn = this.group(running.filter(({ name }) => name !== "toleration"), (timer) => (timer.name === "node-grace" ? timer.about : timer.machine));
    for (const machine of machines) {
      machine.timers = timersOn.get(machine.name) || [];
      const node = nodes.get(machine.name);
      if (!node) continue;
      const truth = concealed ? "" : this.truth(machine, masters, cut);
      const own = podsOn.get(machine.name) || [];
      machine.node = this.node(node, truth);
      machine.pods = own.map((pod) => this.pod(pod, workloads, truth, evictions.get(pod.key))).sort((a, b) => a.key.localeCompare(b.key));
      const isExpected = ({ id }) => !masters.includes(machine) || onMasters.has(id);
      machine.lacks = [...workloads.values()].filter((workload) => workload.kind === "DaemonSet" && isExpected(workload) && !own.some((pod) => this.workloadOf(pod) === workload.id));
    }
    const waiting = (podsOn.get("") || []).map((pod) => this.pod(pod, workloads, ""));
    const showsTruth = nodes.size ? machines.some(({ node }) => node?.truth) : undefined;
    return { workloads: [...workloads.values()], waiting, showsTruth };
  },

  group(items, keyOf) {
    const found = new Map();
    for (const item of items) found.get(keyOf(item))?.push(item) ?? found.set(keyOf(item), [item]);
    return found;
  },

  workloadOf({ key, workload }) {
    return workload ? `${workload} in ${key.split("/")[0]}` : "";
  },

  workloads(pods) {
    const ids = [...new Set(pods.map((pod) => this.workloadOf(pod)))].filter(Boolean);
    // Those of the namespace default come first, so that they keep their colours when an add-on arrives.
    ids.sort((a, b) => b.endsWith(" in default") - a.endsWith(" in default") || a.localeCompare(b));
    return new Map(ids.map((id, n) => {
      const [kind, name] = id.split(/[/ ]/);
      return [id, { id, kind, name, shape: this.SHAPES[kind] || "ring", colour: 1 + (n % this.COLOURS) }];
    }));
  },

  truth({ name, off, processes }, masters, cut) {
    const kubelet = processes.find((process) => /(^|\.)kubelet-m?\d+$/.test(process.name));
    if (off) return "off";
    if (kubelet?.state === "down" || kubelet?.state === "paused") return `kubelet ${kubelet.state}`;
    const isCutOff = masters.length > 0 && masters.every((master) => master.name !== name && (cut(name, master.name) || cut(master.name, name)));
    return isCutOff ? "cut off" : "up";
  },

  // `why` is the reason that the node's own kubelet gives for not being ready. The API is then not mistaken.
  node({ ready, off, taints, why, isNew }, truth) {
    const isReady = ready === "True";
    const belief = (isReady ? "Ready" : "NotReady") + (off ? ", cordoned" : "");
    const evicting = taints.filter((taint) => taint.endsWith(":NoExecute")).map((taint) => taint.replace(/^.*\//, ""));
    const isOwnWord = ready === "False" && truth === "up";
    const differs = Boolean(truth) && !isOwnWord && isReady !== (truth === "up");
    return { belief, isNew, isReady, truth: (isReady && truth === "up") || isOwnWord ? "" : truth, differs, taints: evicting, why: ready === "False" ? why : "" };
  },

  pod(pod, workloads, machine, timer) {
    const { key, word, ready, leaving, phase, isNew } = pod;
    const { shape = "ring", colour = 8, kind, name: owner } = workloads.get(this.workloadOf(pod)) || {};
    const whole = key.slice(key.indexOf("/") + 1);
    const name = kind === "Deployment" && whole.startsWith(`${owner}-`) ? `${owner}-${whole.split("-").at(-1)}` : whole;
    const hasEnded = phase === "Succeeded" || phase === "Failed";
    const state = leaving ? "leaving" : hasEnded ? "ended" : ready ? "ready" : "waiting";
    return { key, name, shape, colour, state, timer, isNew, word: word === "Running" && !ready ? "not ready" : word, truth: this.podTruth(pod, machine) };
  },

  // A kubelet that reaches no apiserver cannot report its containers. `runs` is known only where their records are.
  podTruth({ phase, ready, leaving, runs }, machine) {
    if (phase !== "Running" || !machine || machine === "up") return "";
    if (machine === "off" || runs === false) return "gone";
    return ready && !leaving ? "" : runs ? "runs" : "may run";
  },

  timer(timer, time, isOnSmallCard) {
    const { host, name, due, all, votes, voters } = timer;
    const left = Math.max(0, due - time);
    const component = name === "lease" || name === "takeover" ? `${MapCards.label(host)} ` : "";
    const outcome = votes ? "tries again" : isOnSmallCard && name === "election" ? "times out" : this.OUTCOMES[name];
    const text = `${component}${outcome}${left ? ` in ${left.toFixed(left < 2 ? 2 : left < 20 ? 1 : 0)} s` : " soon"}`;
    const tally = votes && { granted: Object.values(votes).filter(Boolean).length, refused: Object.values(votes).filter((vote) => !vote).length, voters };
    return { ...timer, left, text, tally, share: all > 0 ? Math.min(1, left / all) : 0, rank: component ? 1 : 0 };
  },

  // Raft's `vote` asks for a vote, so its bare name would be read as the opposite.
  kindInWords(kind) {
    return kind.replace(/^raft\.(pre-?)?vote$/, "$& request").replace(/^raft\./, "");
  },

  // How far a message is on its way, or null if it is not to be seen. A flight lasts at least `stretch` seconds.
  share({ sent, arrived, lost }, time, stretch) {
    const age = time - sent;
    if (age < 0) return null;
    if (lost) return age <= Math.max(stretch, 0.002) ? Math.min(0.5, stretch ? age / stretch : 0.5) : null;
    if (arrived === undefined) return stretch ? Math.min(0.6, age / stretch) : 0.4;
    const length = Math.max(arrived - sent, stretch);
    return age <= length + 1e-9 ? Math.min(0.85, length ? age / length : 1) : null;
  },
};
