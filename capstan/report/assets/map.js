// Machines as cards, with their links and messages on a canvas behind them. The report and the live page both use it.
//
// machine: {name, title, note, tone, role, acts, off, zone, shade, lines: [text], processes: [{name, state, leads}],
//           added, own, states: [host of state_model.js]}, and what map_model.js adds
//           added: it runs one of the user's hosts; own: it is that host's own machine, and has its name
// link:    {a, b, forth, back, rate, label, title, towards, plain}    forth, back: "" or a fault's effect; plain: it has no button
// dot:     {from, to, share, colour, kind, lost, waiting, isHeld, isFollowed}    waiting: it is a button for so many messages

class ClusterMap {
  static MOST_LABELS = 12;
  static TRAY_ROWS = 2;
  static SMALLEST_TEXT = 10; // pixels

  // `choose`: called with {machine}, {a, b} or {between} on a click; without it nothing is a button.
  constructor(canvas, choose, { linkButtons = Boolean(choose) } = {}) {
    this.linkButtons = linkButtons;
    this.canvas = canvas;
    this.frame = canvas.parentElement;
    this.legend = MapCards.add(this.frame, "div", "map-legend");
    this.choose = choose;
    this.nodes = new Map();
    this.machines = [];
    this.links = [];
    this.cutOff = [];
    this.dots = [];
    this.colours = {};
    this.room = Infinity; // pixels of height that it should not exceed
    this.strict = false; // whether its text gets smaller if nothing else makes it fit
    this.tray = null; // {height(machine, rows), draw(element, machine, rows)}: so many em below a card, for at most `rows` rows of buttons
    this.trayRows = ClusterMap.TRAY_ROWS;
    this.needs = new Map();
    this.trays = new Map();
    this.messages = new Map();
    this.observer = new ResizeObserver(([entry]) => requestAnimationFrame(() => {
      this.width = Math.floor(entry.contentRect.width);
      this.show(this.machines, this.links, this.dots, this.notes);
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

  // `notes` is what `MapModel.furnish` has returned.
  show(machines, links, dots = [], notes = {}) {
    Object.assign(this, { machines, links, dots, notes });
    this.cutOff = machines.filter(({ tone }) => tone === "fail").map(({ name }) => name);
    if (!this.width) return;
    this.arrange();
    MapCards.legend(this.legend, notes);
    const unused = new Set(this.nodes.keys());
    const put = (key, place, value, target, fill) => {
      unused.delete(key);
      if (!this.nodes.has(key)) {
        const made = MapCards.add(this.frame, this.choose ? "button" : "div");
        made.dataset.name = key;
        if (this.choose) made.onclick = () => this.choose(target);
        this.nodes.set(key, made);
      }
      const node = this.nodes.get(key);
      const drawn = JSON.stringify([place, value]);
      if (node.drawn === drawn) return;
      node.drawn = drawn;
      place.forEach((pixels, n) => node.style.setProperty(["left", "top", "width", "height"][n], `${pixels}px`));
      fill(node, value);
    };
    const redrawn = [];
    for (const machine of machines) {
      const [[x, y], [width, height]] = [this.layout.places, this.layout.sizes].map((each) => each.get(machine.name));
      const below = Math.round(this.trayHeight(machine) * this.unit);
      put(machine.name, [x, y - below / 2, width, height - below], [machine, this.layout.podRows], { machine: machine.name }, (card) => {
        MapCards.machine(card, machine, this.layout.podRows);
        redrawn.push([card, machine]);
      });
    }
    for (const [n, place] of this.linkButtons ? this.layout.placeHandles(links, (link) => this.cutOffEnd(link)).entries() : []) {
      const { a, b } = links[n];
      if (place) put(`${a} ${b}`, place, links[n], { a, b }, (node) => this.handle(node, links[n]));
    }
    for (const key of unused) {
      this.nodes.get(key).remove();
      this.nodes.delete(key);
    }
    if (this.grow(redrawn)) return this.show(machines, links, dots, notes);
    this.showTrays();
    this.paint(dots);
  }

  // Returns whether the content of a card needs more height. Cards never shrink again, so that the map stays calm.
  grow(cards) {
    const before = JSON.stringify([...this.needs]);
    for (const [{ lastChild, offsetHeight }, machine] of cards) {
      const kind = MapLayout.kindOf(machine);
      const height = lastChild.offsetTop + lastChild.offsetHeight + 0.4 * this.unit + 3; // with padding and borders
      if (kind !== "bare" && offsetHeight > 0 && height > offsetHeight + 1) this.needs.set(kind, Math.max(this.needs.get(kind) ?? 0, height / this.unit));
    }
    return before !== JSON.stringify([...this.needs]);
  }

  trayHeight(machine) {
    return this.tray?.height(machine, this.trayRows) ?? 0;
  }

  showTrays() {
    const machines = this.machines.filter((machine) => this.trayHeight(machine) > 0);
    for (const [name, element] of this.trays) {
      if (machines.some((machine) => machine.name === name)) continue;
      element.remove();
      this.trays.delete(name);
    }
    for (const machine of machines) {
      const { name } = machine;
      if (!this.trays.has(name)) this.trays.set(name, this.frame.insertBefore(MapCards.add(this.frame, "div", "map-tray"), this.nodes.get(name).nextSibling));
      const [[x, y], [width, height], own] = [this.layout.places.get(name), this.layout.sizes.get(name), Math.round(this.trayHeight(machine) * this.unit)];
      Object.assign(this.trays.get(name).style, { left: `${x - width / 2}px`, top: `${y + height / 2 - own}px`, width: `${width}px`, height: `${own}px` });
      this.tray.draw(this.trays.get(name), machine, this.trayRows);
    }
  }

  arrange() {
    const { width, machines } = this;
    const hasNodes = machines.some((machine) => machine.node);
    const shape = `${width} ${this.strict} ${machines.map((machine) => [machine.name, MapLayout.kindOf(machine), !machine.added, this.tray?.height(machine, ClusterMap.TRAY_ROWS)])}`;
    if (shape !== this.shape) this.needs.clear();
    const key = `${shape} ${this.room} ${[...this.needs]}`;
    if (key === this.arranged) return;
    [this.arranged, this.shape] = [key, shape];
    for (const node of this.nodes.values()) node.drawn = "";
    this.frame.style.fontSize = "";
    this.frame.classList.toggle("few", width > 700 && machines.length <= 8 && machines.every((machine) => MapCards.soleHost(machine)));
    this.unit = parseFloat(getComputedStyle(this.frame).fontSize);
    const { strict, needs } = this;
    // The trays give up their rows before the text gets smaller.
    for (this.trayRows = ClusterMap.TRAY_ROWS; ; this.trayRows > 0 ? (this.trayRows -= 1) : (this.unit -= 1)) {
      const legend = hasNodes ? 1.7 * this.unit : 0;
      this.layout = MapLayout.fitting(machines, { width, room: this.room - legend, unit: this.unit, needs, strict, tray: (machine) => this.trayHeight(machine) });
      this.height = Math.floor(this.layout.height + legend);
      if (!strict || this.height <= this.room || this.unit <= ClusterMap.SMALLEST_TEXT) break;
    }
    this.frame.style.fontSize = `${this.unit}px`;
    const ratio = Math.min(window.devicePixelRatio || 1, 2);
    Object.assign(this.canvas, { width: width * ratio, height: this.height * ratio });
    this.canvas.getContext("2d").setTransform(ratio, 0, 0, ratio, 0, 0);
    this.frame.style.height = this.canvas.style.height = `${this.height}px`;
    this.frame.classList.toggle("narrow", this.layout.narrow);
    this.painted = "";
  }

  // A fault that acts in one direction gets an arrow.
  handle(node, link) {
    node.className = `map-link is-${this.tone(link)}`;
    node.textContent = link.label;
    node.title = link.title;
    node.setAttribute("aria-label", link.label ? `${link.label}: ${link.title}` : link.title);
    if (!link.towards) return;
    const [[x1, y1], [x2, y2]] = [link.towards === link.a ? link.b : link.a, link.towards].map((name) => this.layout.places.get(name));
    const arrow = MapCards.add(node, "i", "map-arrow");
    arrow.dataset.towards = link.towards;
    arrow.style.rotate = `${Math.atan2(y2 - y1, x2 - x1)}rad`;
  }

  tone({ forth, back, rate }) {
    return /cut/.test(forth + back) ? "fail" : forth || back ? "unknown" : rate ? "accent" : "line";
  }

  // Returns the machine that is cut off, if this is a cut link between such a one and one that is not.
  cutOffEnd(link) {
    const ends = [link.a, link.b].filter((name) => this.cutOff.includes(name));
    return ends.length === 1 && this.tone(link) === "fail" ? ends[0] : undefined;
  }

  // Returns the two ends of a link's line, or null. Beyond a card, a line would pass for one of that card. So the links of
  // a machine that is cut off end at the first card, and the working links of others are not drawn behind it.
  line(link) {
    const { a, b, forth, back } = link;
    const end = this.cutOffEnd(link);
    if (end) return [this.layout.places.get(end), this.layout.visibleEnd(end, end === a ? b : a)];
    const isInTheWay = (name) => name !== a && name !== b && this.layout.shareBefore(name, a, b) < 1;
    if (!forth && !back && this.cutOff.some(isInTheWay)) return null;
    return [a, b].map((name) => this.layout.places.get(name));
  }

  paint(dots) {
    if (!this.layout) return;
    const { places } = this.layout;
    const thickness = ({ rate }) => (rate >= 200 ? 5 : rate >= 15 ? 3 : rate ? 1.8 : 1);
    const lines = this.links.map((link) => [this.line(link), this.colour(this.tone(link)), thickness(link), link.forth, link.back]);
    const painted = JSON.stringify([lines, dots]);
    if (painted === this.painted) return;
    this.painted = painted;
    const context = this.canvas.getContext("2d");
    context.clearRect(0, 0, this.width, this.height);
    for (const [ends, colour, width, forth, back] of lines.filter(([ends]) => ends)) {
      const faulty = forth || back;
      Object.assign(context, { strokeStyle: colour, lineWidth: faulty ? 2 : width, globalAlpha: faulty || width === 1 ? 1 : 0.45 });
      context.setLineDash(faulty ? [6, 6] : []);
      context.beginPath();
      context.moveTo(...ends[0]);
      context.lineTo(...ends[1]);
      context.stroke();
    }
    context.globalAlpha = 1;
    const visible = dots.filter(({ from, to }) => places.has(from) && places.has(to));
    for (const { from, to, share, colour } of visible.filter(({ waiting }) => !waiting)) {
      context.fillStyle = colour;
      context.beginPath();
      context.arc(...this.layout.between(from, to, share), 3.4, 0, 7);
      context.fill();
    }
    this.nameKinds(context, visible.filter(({ kind }) => kind));
  }

  // Puts each button on its link, as near to the receiver as there is room. With little room it has only a count, and
  // with none it is left out. Returns their boxes.
  placeMessages(context, dots, cards) {
    const taken = [];
    const height = this.unit * 1.4;
    const unused = new Set(this.messages.keys());
    context.font = `${this.unit}px system-ui, sans-serif`;
    for (const dot of dots) {
      const { from, to, kind, waiting } = dot;
      const key = `${from} ${to}`;
      const [[x1, y1], [x2, y2]] = [from, to].map((name) => this.layout.places.get(name));
      const name = `${MapModel.kindInWords(kind).slice(0, 18)}${waiting > 1 ? ` +${waiting - 1}` : ""}`;
      const onLink = [0.75, 0.65, 0.85, 0.55, 0.45, 0.35, 0.25].map((share) => this.layout.between(from, to, share));
      const shifts = [[0, 0], [0, 0.55], [0, -0.55], [1, 0], [-1, 0], [0, 1.1], [0, -1.1], [1.5, 1], [-1.5, 1], [1.5, -1], [-1.5, -1]];
      const spots = shifts.flatMap(([aside, down]) => onLink.map(([x, y]) => [x + aside * height, y + down * height]));
      const free = (text) => {
        const width = context.measureText(text).width + 1.9 * this.unit;
        const isClear = ([x, y]) => [...cards, ...taken].every(([u, v, w, h]) => Math.abs(u - x) >= (w + width) / 2 || Math.abs(v - y) >= (h + height) / 2);
        const spot = spots.find((at) => isClear(at) && at[0] > width / 2 && at[0] < this.width - width / 2);
        return spot && { text, box: [...spot, width, height] };
      };
      const { text, box } = free(name) || free(String(waiting)) || {};
      if (!box) continue;
      taken.push(box);
      unused.delete(key);
      this.messageButton(key, dot, { text, name, box, angle: Math.atan2(y2 - y1, x2 - x1) });
    }
    for (const key of unused) {
      this.messages.get(key).remove();
      this.messages.delete(key);
    }
    return taken;
  }

  messageButton(key, { from, to, colour, isHeld, isFollowed }, { text, name, box: [x, y], angle }) {
    if (!this.messages.has(key)) {
      const made = MapCards.add(this.frame, "button");
      MapCards.add(made, "span");
      MapCards.add(made, "i", "map-arrow");
      made.dataset.between = key;
      made.onclick = () => this.choose({ between: [from, to] });
      this.messages.set(key, made);
    }
    const button = this.messages.get(key);
    button.className = `map-message${isHeld ? " is-held" : ""}${isFollowed ? " is-followed" : ""}`;
    button.style.cssText = `left: ${x}px; top: ${y}px; --colour: ${colour}`;
    button.title = `${name}, ${isHeld ? "held back" : "under way"}`;
    button.firstChild.textContent = text;
    button.lastChild.style.rotate = `${angle}rad`;
  }

  // Votes come first, then the rest of Raft. A label that would cover another is left out.
  nameKinds(context, dots) {
    const rank = ({ kind }) => (/vote/.test(kind) ? 0 : kind.startsWith("raft.") ? 1 : 2);
    const height = this.unit * 1.35;
    const cards = [...this.layout.places].map(([name, place]) => [...place, ...this.layout.sizes.get(name)]);
    const labelled = this.links.filter(({ label }) => label).map(({ a, b }) => this.nodes.get(`${a} ${b}`)).filter(Boolean);
    cards.push(...labelled.map((node) => [node.offsetLeft, node.offsetTop, node.offsetWidth, node.offsetHeight]));
    const taken = this.placeMessages(context, dots.filter(({ waiting }) => waiting), cards);
    Object.assign(context, { font: `600 ${this.unit}px system-ui, sans-serif`, textAlign: "center", textBaseline: "middle", lineWidth: 1.5 });
    context.setLineDash([]);
    for (const { from, to, share, colour, kind, lost } of dots.filter(({ waiting }) => !waiting).sort((a, b) => rank(a) - rank(b))) {
      const [[x1], [x2]] = [from, to].map((name) => this.layout.places.get(name));
      const [x, y] = this.layout.between(from, to, share);
      const [downwards, name] = [this.layout.places.get(to)[1] > y ? "↓" : "↑", MapModel.kindInWords(kind)];
      const text = lost ? `✕ ${name}` : x2 > x1 + 20 ? `${name} →` : x2 < x1 - 20 ? `← ${name}` : `${name} ${downwards}`;
      const width = context.measureText(text).width + 10;
      const overlaps = (at) => ([u, v, w, h]) => Math.abs(u - at[0]) < (w + width) / 2 && Math.abs(v - at[1]) < (h + height) / 2;
      const spots = [0, 1, -1, 2, 3].flatMap((down) => [0, 0.5, -0.5].map((aside) => [x + aside * width, y + down * height]));
      const spot = spots.find((at) => !cards.some(overlaps(at)) && !taken.some(overlaps(at)));
      if (!spot || taken.length >= ClusterMap.MOST_LABELS) continue;
      taken.push([...spot, width, height]);
      Object.assign(context, { fillStyle: this.colour("card"), strokeStyle: colour });
      context.beginPath();
      context.roundRect(spot[0] - width / 2, spot[1] - height / 2, width, height, 5);
      context.fill();
      context.stroke();
      context.fillStyle = this.colour("text");
      context.fillText(text, ...spot);
    }
    this.canvas.dataset.kinds = dots.map(({ kind }) => kind).join(" ");
    this.canvas.dataset.lost = dots.filter(({ lost }) => lost).length;
  }
}
