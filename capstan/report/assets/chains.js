// The report's chains of causes: the main one below the verdict, and a panel for the one that was asked for by a click.
// chains.py has put the explainer's answers into the page; nothing is concluded here.

const Chains = {
  view: null,
  step: null,

  begin(head) {
    this.data = head.chains;
    this.panel = $("chain-panel");
    ChainDiagram.begin(head);
    if (this.data.main) this.showMain(this.data.main);
    this.offerOthers();
    $("spacetime-all").addEventListener("click", () => ChainDiagram.widen());
    document.addEventListener("keydown", (event) => event.key === "Escape" && this.close());
    new ResizeObserver(() => (this.panel.style.bottom = `${$("player").offsetHeight}px`)).observe($("player"));
  },

  clock: (time) => seconds(time, 10),

  showMain(chain) {
    const follow = (show) => () => {
      this.open({ ...chain, at: chain.subject.startsWith("op/") ? null : Math.max(...chain.steps.map(({ time }) => time)) });
      show();
      this.view.go(main.current);
    };
    const actions = chain.steps.length ? { "On the map": follow(() => this.toMap()), "In space-time": follow(() => this.toDiagram()) } : {};
    const main = new ChainView($("chain-main"), chain, { clock: this.clock, onStep: (number) => this.visit(chain.steps[number]), actions });
  },

  // The list also reaches what has no place on the map, such as a pod without a node, and needs no pointer.
  offerOthers() {
    const pick = $("chain-pick");
    if (!pick) return;
    const option = ({ headline, code, since }, number) => el("option", { value: number }, `${seconds(since, 100)}: ${ChainView.pieces(headline, code).join("")}`);
    const group = (label, test) => el("optgroup", { label }, this.data.others.map((chain, number) => (test(chain) ? option(chain, number) : null)));
    const isOperation = (chain) => chain.subject.startsWith("op/");
    const groups = [
      group("Caused by a fault", (chain) => !isOperation(chain) && chain.origin === "fault"),
      group("Other causes", (chain) => !isOperation(chain) && chain.origin !== "fault"),
      group("Failed operations", isOperation),
    ];
    pick.append(el("option", { value: "" }, "Choose another chain"), ...groups.filter((each) => each.children.length));
    pick.hidden = !this.data.others.length;
    pick.addEventListener("change", () => pick.value && this.open(this.data.others[pick.value]));
  },

  // A topic is {subject, cluster}, with the subject as that cluster of a federation names it.
  object(kind, key, machine) {
    const cluster = State.clusterOf.get(machine);
    return { subject: `${kind}/${plainName(key, cluster)}`, cluster };
  },

  roleOf: (role, cluster) => ({ subject: `leader:${role}`, cluster }),

  // The properties of a button that asks about a topic.
  asking(topic) {
    return { type: "button", class: "link asks", "data-why": topic.subject, onclick: () => this.ask(topic) };
  },

  // Shows why the subject is as it is at a time. An operation needs no time.
  ask({ subject, cluster = "hub" }, at = View.cursor) {
    const holds = ({ since, until }) => at === null || (since <= at && (until === null || at < until));
    const found = this.data.others.find((chain) => chain.subject === subject && chain.cluster === cluster && holds(chain));
    this.open(found || { ...this.missing(subject), cluster, at, steps: [] });
  },

  missing(subject) {
    if (!this.data.has_reasons) return { headline: $("no-reasons").textContent };
    if (!this.data.left_out) return { headline: `Nothing was recorded about ${subject} up to this time.` };
    return { subject, headline: `This page leaves out the chain of ${subject}. This command gives it:` };
  },

  // Each cluster of a federation counts its own operations.
  askOfOperation(row) {
    const { table, names } = Operations;
    const cluster = names.clusters[table.client[row]];
    const earlier = table.number.filter((number, other) => number < table.number[row] && names.clusters[table.client[other]] === cluster);
    this.ask({ subject: `op/${earlier.length}`, cluster }, null);
  },

  // The roles for which hosts are elected, with their holders at a time.
  roles(time) {
    const leading = State.members(time).filter((member) => member.role === "leader");
    const stores = (Raft.roles ? Raft.blocks : []).map(({ cluster }) => ["store", cluster, leading.filter((member) => member.cluster === cluster).map(({ name }) => name)]);
    const leases = State.elections(time).map(([, holders], n) => [this.componentOf(Raft.elections[n]), Raft.elections[n][2], holders]);
    return [...stores, ...leases].map(([role, cluster, holders]) => ({ ...this.roleOf(role, cluster), name: cluster ? `${role} in ${cluster}` : role, holders }));
  },

  componentOf([, changes]) {
    const [, holder] = changes.find(([, , leads]) => leads) || changes[0];
    return State.head.hosts.find((host) => host.name === holder).component;
  },

  // A machine stands for the first of the user's hosts on it. Otherwise a worker stands for its Node, and a master for a
  // role that it holds, or else for its store's leader.
  askOfMachine(machine) {
    const added = State.hostsOn.get(machine).find((host) => host.added);
    if (added) return this.ask({ subject: added.name });
    if (State.nodes.some((node) => node.key === machine)) return this.ask(this.object("Node", machine, machine));
    if (!State.hostsOn.get(machine).some((host) => host.member)) return this.close();
    const held = this.roles(View.cursor).find(({ holders }) => holders.some((host) => State.machineOf.get(host) === machine));
    this.ask(held || this.roleOf("store", State.clusterOf.get(machine)));
  },

  // A click into Raft's diagram asks about the leader or the Lease below the pointer.
  askOfRow(x, y) {
    const { panel, blocks, lane, small } = Raft;
    const block = blocks.findLast(({ top }) => panel.top + top <= y);
    if (!block || x < panel.left) return;
    const [depth, time] = [y - panel.top - block.top, panel.time(x)];
    const member = block.members[Math.floor(depth / lane)];
    const election = block.elections[Math.floor((depth - block.members.length * lane) / small)];
    if (election) this.ask(this.roleOf(this.componentOf(election), block.cluster), time);
    else if (member && Raft.roleAt(member, time) === "leader") this.ask(this.roleOf("store", block.cluster), time);
  },

  command({ subject, cluster, at }) {
    if (!subject) return "";
    const word = /^[\w./:-]+$/.test(subject) ? subject : `'${subject.replaceAll("'", "'\\''")}'`;
    return `capstan why ${word} --run DIR${cluster === "hub" ? "" : ` --cluster ${cluster}`}${typeof at === "number" ? ` --at ${Math.ceil(at * 1000) / 1000}s` : ""}`;
  },

  open(chain) {
    ChainDiagram.widen();
    if (!this.panel.contains(document.activeElement)) this.opener = document.activeElement;
    const places = chain.steps.length ? { "On the map": () => this.toMap(), "In space-time": () => this.toDiagram() } : {};
    const onStep = (number) => this.visit(chain.steps[number]);
    this.panel.hidden = false;
    this.panel.classList.toggle("beside-map", Boolean(this.opener?.closest(".state")));
    this.view = new ChainView(this.panel, chain, { clock: this.clock, onStep, actions: { ...places, Close: () => this.close() }, command: this.command(chain) });
    // A list and a diagram have their own use for the arrow keys.
    if (!document.activeElement.matches("select, canvas")) this.view.focus();
  },

  close() {
    if (!this.view) return;
    ChainDiagram.widen();
    this.view = this.step = null;
    this.panel.hidden = true;
    if ($("chain-pick")) $("chain-pick").value = "";
    this.opener?.focus({ preventScroll: true });
    View.touch();
  },

  visit(step) {
    this.step = step;
    ChainDiagram.zoomTo(step);
    View.point(step.time);
    View.show(step.time);
  },

  // The host of the current step, until the time is moved away from it.
  actor(time) {
    return this.step?.time === time ? this.step.host : "";
  },

  toMap() {
    this.panel.classList.add("beside-map");
    $("network-canvas").scrollIntoView({ behavior: "instant", block: "start" });
  },

  toDiagram() {
    this.panel.classList.remove("beside-map");
    ChainDiagram.narrow(this.view.chain);
    SpaceTime.reveal();
  },
};
