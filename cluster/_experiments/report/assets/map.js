// Machines as cards, with their links and messages on a canvas behind them. The report and the live page both use it.
//
// machine: {name, title, note, tone, role, term, acts, lines: [text], processes: [{name, state, leads}], pods: [tone]}
// link:    {a, b, forth, back, rate, label, title}    forth, back: "" or a fault's effect
// dot:     {from, to, share, colour}

class ClusterMap {
  static MOST_PODS = 24;
  static SHORT = { apiserver: "api", "controller-manager": "ctrl", scheduler: "sched", "federation-manager": "federation", "federation-agent": "agent" };
  static SIGNS = { down: "✕ ", paused: "‖ " };

  static label(host, state) {
    const component = host.replace(/^.*\.|-\d+$/g, "");
    return (ClusterMap.SIGNS[state] || "") + (ClusterMap.SHORT[component] || component);
  }

  // `choose`: called with {machine} or {a, b} on a click; without it nothing is a button.
  constructor(canvas, choose, { linkButtons = Boolean(choose) } = {}) {
    this.linkButtons = linkButtons;
    this.canvas = canvas;
    this.frame = canvas.parentElement;
    this.choose = choose;
    this.nodes = new Map();
    this.machines = [];
    this.links = [];
    this.dots = [];
    this.colours = {};
    this.room = Infinity; // pixels of height that a ring of up to six machines should not exceed
    this.observer = new ResizeObserver(([entry]) => requestAnimationFrame(() => {
      this.width = Math.floor(entry.contentRect.width);
      this.show(this.machines, this.links, this.dots);
    }));
    this.observer.observe(this.frame);
    this.width = this.frame.clientWidth;
    this.scheme = matchMedia("(prefers-color-scheme: dark)");
    this.scheme.onchange = () => {
      this.colours = {};
      this.paint(this.dots);
    };
  }

  close() {
    this.observer.disconnect();
    this.scheme.onchange = null;
  }

  colour(name) {
    return (this.colours[name] ??= getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim());
  }

  show(machines, links, dots = []) {
    Object.assign(this, { machines, links, dots });
    if (!this.width) return;
    this.arrange();
    const unused = new Set(this.nodes.keys());
    const put = (key, place, value, target, fill) => {
      unused.delete(key);
      if (!this.nodes.has(key)) {
        const made = this.add(this.frame, this.choose ? "button" : "div");
        made.dataset.name = key;
        if (this.choose) made.onclick = () => this.choose(target);
        this.nodes.set(key, made);
      }
      const node = this.nodes.get(key);
      const drawn = JSON.stringify([place, value]);
      if (node.drawn === drawn) return;
      node.drawn = drawn;
      Object.assign(node.style, { left: `${place[0]}px`, top: `${place[1]}px` });
      fill.call(this, node, value);
    };
    for (const machine of machines) put(machine.name, this.places.get(machine.name), machine, { machine: machine.name }, this.card);
    for (const [n, place] of this.linkButtons ? this.placeHandles(links).entries() : []) {
      const { a, b } = links[n];
      if (place) put(`${a} ${b}`, place, links[n], { a, b }, this.handle);
    }
    for (const key of unused) {
      this.nodes.get(key).remove();
      this.nodes.delete(key);
    }
    this.paint(dots);
  }

  // A ring; if it cannot hold all machines, those with a member of the store, and the others in rows below.
  arrange() {
    const { width, machines } = this;
    const key = `${width} ${this.room} ${machines.map((machine) => machine.name + !machine.role)}`;
    if (key === this.arranged) return;
    this.arranged = key;
    const narrow = width < 640;
    const [w, h] = (this.size = narrow ? [108, 112] : [184, 90]);
    const most = width < 520 ? 6 : 8;
    const members = machines.filter((machine) => machine.role).slice(0, most);
    const ring = machines.length > most ? members : [...members, ...machines.filter((machine) => !machine.role).reverse()];
    const rest = machines.filter((machine) => !ring.includes(machine));
    const ringHeight = ring.length < 3 ? h + 16 : ring.length < 4 ? 2.9 * h : ring.length > 6 || (narrow && ring.length > 5) ? 6.2 * h
      : Math.min(5.1 * h, Math.max(narrow ? Infinity : 4.1 * h, this.room));
    const first = ring.length === 2 ? 0.5 : Math.floor(Math.max(0, members.length - 1) / 2);
    const angles = ring.map((_, n) => (2 * Math.PI * (n - first)) / ring.length);
    const spread = (values, size, whole) => {
      const [low, high] = [Math.min(...values), Math.max(...values)];
      return values.map((v) => Math.round(high - low < 0.01 ? whole / 2 : size / 2 + 6 + ((v - low) / (high - low)) * (whole - size - 12)));
    };
    const xs = spread(angles.map(Math.sin), w, width);
    const ys = spread(angles.map((angle) => -Math.cos(angle)), h, ringHeight);
    this.places = new Map(ring.map((machine, n) => [machine.name, [xs[n], ys[n]]]));
    const columns = Math.max(1, Math.min(rest.length, Math.floor(width / (w + 4))));
    rest.forEach((machine, n) => this.places.set(machine.name,
      [Math.round((((n % columns) + 0.5) * width) / columns), ringHeight + 70 + h / 2 + Math.floor(n / columns) * (h + 10)]));
    this.height = Math.round(ringHeight + (rest.length ? 70 + Math.ceil(rest.length / columns) * (h + 10) : 0));
    const ratio = Math.min(window.devicePixelRatio || 1, 2);
    Object.assign(this.canvas, { width: width * ratio, height: this.height * ratio });
    this.canvas.getContext("2d").setTransform(ratio, 0, 0, ratio, 0, 0);
    this.frame.style.height = `${this.height}px`;
    this.frame.style.setProperty("--card-width", `${w}px`);
    this.frame.style.setProperty("--card-height", `${h}px`);
    this.frame.classList.toggle("narrow", narrow);
    this.painted = "";
  }

  along(from, to, share) {
    const [[x1, y1], [x2, y2]] = [this.places.get(from), this.places.get(to)];
    return [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share];
  }

  // For each link a place on it, if there is one: clear of cards and other buttons, and where few others cross.
  placeHandles(links) {
    const key = `${this.arranged} ${links.map(({ a, b }) => a + b)}`;
    if (key === this.handled) return this.handles;
    this.handled = key;
    const cards = [...this.places.values()];
    const near = ([x, y], places, dx, dy) => places.some((place) => place && Math.abs(place[0] - x) < dx && Math.abs(place[1] - y) < dy);
    const distance = ([x, y], { a, b }) => {
      const [[x1, y1], [x2, y2]] = [this.places.get(a), this.places.get(b)];
      return Math.abs((x2 - x1) * (y1 - y) - (y2 - y1) * (x1 - x)) / Math.hypot(x2 - x1, y2 - y1);
    };
    this.handles = [];
    for (const link of links) {
      const free = [0.5, 0.42, 0.58, 0.38, 0.62, 0.3, 0.7, 0.25, 0.75, 0.2, 0.8]
        .map((share) => this.along(link.a, link.b, share).map(Math.round))
        .filter((place) => !near(place, cards, this.size[0] / 2 + 22, this.size[1] / 2 + 13) && !near(place, this.handles, 54, 26));
      const room = free.map((place) => Math.min(20, ...links.filter((other) => other !== link).map((other) => distance(place, other))));
      this.handles.push(free[room.indexOf(Math.max(...room))]);
    }
    return this.handles;
  }

  add(parent, tag, className = "", textContent = "") {
    return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }));
  }

  card(node, machine) {
    node.className = `map-machine side-${machine.tone || "none"} is-${machine.role || "plain"}`;
    node.classList.toggle("acts", Boolean(machine.acts));
    node.replaceChildren();
    const head = this.add(node, "span", "map-head");
    this.add(head, "b", "", machine.title || machine.name);
    if (machine.note) this.add(head, "span", "map-note", machine.note);
    const role = machine.role && this.add(node, "span", "map-role", `${machine.role === "leader" ? "★ " : ""}${machine.role}`);
    if (machine.term) this.add(role, "span", "map-term", `, term ${machine.term}`);
    for (const line of machine.lines || []) this.add(node, "span", "", line);
    const processes = this.add(node, "span", "map-processes");
    for (const { name, state, leads } of machine.processes) {
      const text = ClusterMap.label(name, state);
      this.add(processes, "span", `is-${state}${leads ? " leads" : ""}`, text).title = `${name}: ${state}${leads ? ", elected" : ""}`;
    }
    if (!machine.pods) return;
    const pods = this.add(node, "span", "map-pods", `${machine.pods.length || "no"} pod${machine.pods.length === 1 ? "" : "s"}\u00a0`);
    for (const tone of machine.pods.slice(0, ClusterMap.MOST_PODS)) this.add(pods, "i", `sign sign-${tone}`);
  }

  handle(node, link) {
    node.className = `map-link is-${this.tone(link)}`;
    node.textContent = link.label;
    node.title = link.title;
    node.setAttribute("aria-label", `${link.label}: ${link.title}`);
  }

  tone({ forth, back, rate }) {
    return /cut/.test(forth + back) ? "fail" : forth || back ? "unknown" : rate ? "accent" : "line";
  }

  paint(dots) {
    if (!this.places) return;
    const thickness = ({ rate }) => (rate >= 200 ? 5 : rate >= 15 ? 3 : rate ? 1.8 : 1);
    const lines = this.links.map((link) => [link.a, link.b, this.colour(this.tone(link)), thickness(link), link.forth, link.back]);
    const painted = JSON.stringify([lines, dots]);
    if (painted === this.painted) return;
    this.painted = painted;
    const context = this.canvas.getContext("2d");
    context.clearRect(0, 0, this.width, this.height);
    for (const [a, b, colour, width, forth, back] of lines) {
      const faulty = forth || back;
      Object.assign(context, { strokeStyle: colour, lineWidth: faulty ? 2 : width, globalAlpha: faulty || width === 1 ? 1 : 0.45 });
      context.setLineDash(faulty ? [6, 6] : []);
      context.beginPath();
      context.moveTo(...this.places.get(a));
      context.lineTo(...this.places.get(b));
      context.stroke();
    }
    context.globalAlpha = 1;
    for (const { from, to, share, colour } of dots) {
      if (!this.places.has(from) || !this.places.has(to)) continue;
      context.fillStyle = colour;
      context.beginPath();
      context.arc(...this.along(from, to, share), 3.4, 0, 7);
      context.fill();
    }
  }
}
