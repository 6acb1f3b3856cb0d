// Where the map's cards and the buttons of its links stand. `unit` is the size of the map's text in pixels.
//
// The machines form a ring. If that cannot hold all, it has those with a member of the store, and the others stand in rows
// below. The user's hosts talk to each other, and a row would hide their links. So they get an oval below all that.

class MapLayout {
  static MOST_IN_OVAL = 16;
  static POD_ROWS = [5, 4, 3, 2];

  // Returns the most generous layout that is no higher than `room`, or else the lowest. Only a `strict` one gives up rows of pods.
  // Its cards are large, so it prefers a ring of the masters alone, which leaves room for their messages.
  static fitting(machines, options) {
    const tried = [];
    for (const podRows of MapLayout.POD_ROWS.slice(0, options.strict ? undefined : 1)) {
      for (const hasRows of options.strict ? [true, false] : [false, true]) {
        tried.push(new MapLayout(machines, { ...options, podRows, hasRows }));
        if (tried.at(-1).height <= options.room) return tried.at(-1);
      }
    }
    return options.strict ? tried.reduce((one, other) => (other.height < one.height ? other : one)) : tried[0];
  }

  // Cards of one kind have one size.
  static kindOf(machine) {
    if (machine.own) return machine.states?.length ? `own:${machine.name.replace(/\d+$/, "")}` : "bare";
    return MapCards.soleHost(machine) ? "member" : machine.node ? `node${machine.role ? " of master" : ""}` : machine.role ? "master" : "other";
  }

  // `room` is the height in pixels that it should not exceed. `needs` has the height in em that each kind's content has had.
  // `tray` is the height in em of what hangs below a machine's card. A size includes it.
  constructor(machines, { width, room, unit, needs, tray, podRows, hasRows }) {
    const isAlone = machines.every((machine) => MapCards.soleHost(machine));
    Object.assign(this, { width, podRows, narrow: width < (isAlone ? 34 : 50) * unit, places: new Map(), sizes: new Map() });
    const own = machines.filter((machine) => machine.own);
    const others = machines.filter((machine) => !machine.own);
    const most = width < 520 ? 6 : 8;
    const members = others.filter((machine) => machine.role).slice(0, 9);
    const inRows = others.length > most || (hasRows && members.length > 0);
    const ring = inRows ? members : [...members, ...others.filter((machine) => !machine.role).reverse()];
    const ems = this.sizesInEm(own, width / unit, inRows ? others.length - ring.length : 0, members.length);
    for (const machine of machines) {
      const kind = MapLayout.kindOf(machine);
      const [across, least] = ems[kind.split(":")[0]];
      const wide = tray(machine) > 0 ? Math.max(across, Math.min(16.4, width / unit / 2 - 1)) : across;
      this.sizes.set(machine.name, [wide, Math.max(least, needs.get(kind) ?? 0) + tray(machine)].map((size) => Math.ceil(size * unit)));
    }
    const outside = [...others.filter((machine) => !ring.includes(machine)), ...own];
    const oval = [outside.filter((machine) => machine.added), own, []].find((some) => some.length <= MapLayout.MOST_IN_OVAL);
    const rows = outside.filter((machine) => !oval.includes(machine));
    const gap = Math.round(1.6 * unit);
    this.height = 0;
    this.placeRows(rows, gap);
    if (oval.length) this.placeOval(oval, this.height + gap, 0);
    const below = this.height;
    this.height = ring.length ? this.placeRing(ring, isAlone ? 1 : members.length, Math.floor(Math.min(room - below, (below || (isAlone && this.narrow) ? 28 : 44) * unit))) : 0;
    this.placeRows(rows, this.height + (ring.length ? gap : 6));
    const top = this.height && this.height + gap;
    if (oval.length) this.placeOval(oval, top, room - top - 1);
  }

  // Returns the width and the least height of each kind of card. `inRows` cards stand in rows.
  sizesInEm(own, width, inRows, members) {
    const longest = Math.max(0, ...own.map(({ name }) => name.length));
    const half = width / 2 - 1;
    const bare = [Math.min(Math.max(6.4, 1.9 + 0.71 * longest), half), 3.9];
    const showing = [Math.min(Math.max(bare[0], own.length > 6 ? 11.5 : 14), half), 3.9];
    if (this.narrow) {
      const node = [9, 6 + 1.5 * this.podRows];
      return { bare, own: showing, member: [Math.min(13, half), 6.5], master: [9, 9.5], node, "node of master": node, other: [9, 7] };
    }
    // Rows of equal length, in which a card is at least 14 em wide.
    const columns = Math.ceil(inRows / Math.ceil(inRows / Math.floor(width / 14.3)));
    const node = [inRows ? Math.min(17.5, width / columns - 0.5) : 17.5, 4.1 + 1.42 * this.podRows];
    const master = [inRows && members < 5 ? 18.6 : Math.min(18.6, width / 3 - 0.6), 8.2];
    return { bare, own: showing, member: [13.9, 6.9], master, node, "node of master": [17.5, node[1]], other: [Math.min(17, node[0]), 5.5] };
  }

  largest(machines) {
    return [0, 1].map((axis) => Math.max(0, ...machines.map(({ name }) => this.sizes.get(name)[axis])));
  }

  // Returns the ring's height, which is more than `wanted` if its cards would touch otherwise.
  placeRing(ring, members, wanted) {
    const first = ring.length === 2 ? 0.5 : Math.floor(Math.max(0, members - 1) / 2);
    const angles = ring.map((_, n) => (2 * Math.PI * (n - first)) / ring.length);
    const spread = (values) => {
      const [low, high] = [Math.min(...values), Math.max(...values)];
      return values.map((value) => (high - low < 0.01 ? 0.5 : (value - low) / (high - low)));
    };
    const circle = [angles.map(Math.sin), angles.map((angle) => -Math.cos(angle))];
    const [across, down] = circle.map(spread);
    // If a circle is too high, its lower half gives way, since the links between nodes matter least. A square comes last,
    // because its cards hide the links along its sides.
    const bent = [1, 0.8, 0.6, 0.4, 0.2].map((rest) => [across, down.map((share) => (share > 0.6 ? 1 - (1 - share) * rest : share))]);
    const square = circle.map((values) => spread(values.map((value, n) => value / Math.max(Math.abs(circle[0][n]), Math.abs(circle[1][n])))));
    const sizes = ring.map(({ name }) => this.sizes.get(name));
    const placed = (shares, height) => sizes.map((size, n) => [this.width, height].map((whole, axis) => Math.round(size[axis] / 2 + 6 + shares[axis][n] * (whole - size[axis] - 12))));
    const touch = (places) => places.some((one, n) => places.slice(0, n).some((other, m) => (
      [0, 1].every((axis) => Math.abs(one[axis] - other[axis]) < (sizes[n][axis] + sizes[m][axis]) / 2 + [4, 30][axis]))));
    const tallest = this.largest(ring)[1];
    // Two rows are the lowest way to keep the links of five or six cards apart.
    const upper = Math.ceil(ring.length / 2);
    const twoRows = [ring.map((_, n) => (n < upper ? n / (upper - 1) : 1 - (n - upper + (ring.length % 2) / 2) / (upper - 1))), ring.map((_, n) => (n < upper ? 0 : 1))];
    let height = Math.max(tallest + 16, ring.length < 3 ? 0 : ring.length < 4 ? Math.min(wanted, 4 * tallest) : wanted);
    // Cards that are half as wide as the map stand in two columns, below the first if their number is odd.
    const level = (n) => Math.min(n, ring.length - n - (1 - (ring.length % 2)));
    const twoColumns = [ring.map((_, n) => (ring.length % 2 && !n ? 0.5 : n <= (ring.length - 1) / 2 ? 1 : 0)), spread(ring.map((_, n) => level(n)))];
    const shapes = [...bent, square, ...(ring.length > 3 && !this.narrow ? [twoRows] : []), twoColumns];
    const fitting = () => shapes.find((shares) => !touch(placed(shares, height)));
    while (!fitting() && height < 8 * tallest) height += 8;
    placed(fitting() || twoColumns, height).forEach((place, n) => this.places.set(ring[n].name, place));
    return Math.round(height);
  }

  placeRows(machines, top) {
    if (!machines.length) return;
    const [w, h] = this.largest(machines);
    const columns = Math.ceil(machines.length / Math.ceil(machines.length / Math.max(1, Math.floor(this.width / (w + 4)))));
    machines.forEach(({ name }, n) => this.places.set(name, [Math.round((((n % columns) + 0.5) * this.width) / columns), top + h / 2 + Math.floor(n / columns) * (h + 10)]));
    this.height = Math.round(top + Math.ceil(machines.length / columns) * (h + 10) - 6);
  }

  // Places machines clockwise, in an oval that is tall enough to keep their cards apart, and else no higher than `room`.
  placeOval(machines, top, room) {
    const count = machines.length;
    const [w, h] = this.largest(machines);
    const angles = machines.map((_, n) => (2 * Math.PI * (n - (count % 2 ? 0 : 0.5))) / count);
    const reach = Math.min((this.width - w) / 2 - 6, Math.max(90, 0.55 * w) * count);
    const widest = Math.max(0.01, ...angles.map(Math.sin));
    const xs = angles.map(Math.sin).map((sine) => (Math.abs(sine) < 0.01 ? 0
      : Math.sign(sine) * Math.min(reach, Math.max(w / 2 + (this.narrow ? 6 : 30), (Math.abs(sine) / widest) * reach))));
    const depths = angles.map((angle) => -Math.cos(angle));
    const [low, high] = [Math.min(...depths), Math.max(...depths)];
    const ys = depths.map((depth) => (high - low < 0.01 ? 0 : (depth - low) / (high - low)));
    let height = count < 3 ? 0 : Math.max(0, Math.min(Math.max(60, h) * count, 480, room - h - 12));
    for (const n of machines.keys()) {
      const next = (n + 1) % count;
      const apart = Math.abs(ys[n] - ys[next]);
      if (apart > 0.001 && Math.abs(xs[n] - xs[next]) < w + 8) height = Math.max(height, (h + 12) / apart);
    }
    machines.forEach(({ name }, n) => this.places.set(name, [this.width / 2 + xs[n], top + 6 + h / 2 + ys[n] * height].map(Math.round)));
    this.height = Math.round(top + height + h + 12);
  }

  // For each link a place on it, if there is one: clear of cards and other buttons, and where few others cross.
  // `cutOffEnd(link)` is the machine whose isolation the link shows, if any. No other card may be nearer to its label.
  placeHandles(links, cutOffEnd) {
    const key = `${links.map((link) => [link.a, link.b, !link.plain, cutOffEnd(link)])}`;
    if (key === this.handled) return this.handles;
    this.handled = key;
    const cards = [...this.places].map(([name, place]) => [place, this.sizes.get(name)]);
    const near = ([x, y], places, dx, dy) => places.some((place) => place && Math.abs(place[0] - x) < dx && Math.abs(place[1] - y) < dy);
    const distance = ([x, y], { a, b }) => {
      const [[x1, y1], [x2, y2]] = [this.places.get(a), this.places.get(b)];
      return Math.abs((x2 - x1) * (y1 - y) - (y2 - y1) * (x1 - x)) / Math.hypot(x2 - x1, y2 - y1);
    };
    this.handles = [];
    for (const link of links) {
      const end = cutOffEnd(link);
      const shares = [0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8, 0.1, 0.9, ...(end ? [0.45, 0.55, 0.35, 0.65, 0.25, 0.75, 0.15, 0.85] : [])];
      const others = this.cardsBeside(link.a, link.b);
      const free = (link.plain ? [] : shares)
        .map((share) => this.between(link.a, link.b, share).map(Math.round))
        .filter((place) => !end || others.every((name) => this.gap(place, name) > this.gap(place, end)))
        .filter((place) => !cards.some(([card, [w, h]]) => near(place, [card], w / 2 + 22, h / 2 + 13)) && !near(place, this.handles, 54, 26));
      const room = free.map((place) => Math.min(20, ...links.filter((other) => other !== link).map((other) => distance(place, other))));
      this.handles.push(free[room.indexOf(Math.max(...room))]);
    }
    return this.handles;
  }

  cardsBeside(a, b) {
    return [...this.places.keys()].filter((name) => name !== a && name !== b);
  }

  // The distance of a point from the edge of a card.
  gap(point, name) {
    return Math.hypot(...point.map((value, axis) => Math.max(0, Math.abs(value - this.places.get(name)[axis]) - this.sizes.get(name)[axis] / 2)));
  }

  // Returns the share of the way between the middles of two cards at which it goes behind a third, or 1 if it does not.
  shareBefore(name, from, to) {
    const [start, end, middle] = [from, to, name].map((each) => this.places.get(each));
    const spans = this.sizes.get(name).map((size, axis) => [-size / 2, size / 2].map((edge) => (middle[axis] + edge - start[axis]) / (end[axis] - start[axis])));
    const enters = Math.max(0, ...spans.map((span) => Math.min(...span)));
    const leaves = Math.min(1, ...spans.map((span) => Math.max(...span)));
    return enters < leaves ? enters : 1;
  }

  // Returns the point at which a link first goes behind another card, or else its end.
  visibleEnd(from, to) {
    const share = Math.min(1, ...this.cardsBeside(from, to).map((name) => this.shareBefore(name, from, to)));
    return this.places.get(from).map((value, axis) => value + share * (this.places.get(to)[axis] - value));
  }

  // A point of a link, from the edge of one card to that of the other.
  between(from, to, share) {
    const distances = [0, 1].map((axis) => Math.abs(this.places.get(from)[axis] - this.places.get(to)[axis]));
    const [start, end] = [from, to].map((name) => Math.min(...this.sizes.get(name).map((size, axis) => size / 2 / distances[axis])));
    const [a, b] = [from, to].map((name) => this.places.get(name));
    return a.map((value, axis) => value + (b[axis] - value) * (start + share * (1 - start - end)));
  }
}
