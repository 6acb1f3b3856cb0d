// Draws the hosts' states: single values on a card, and lists and dicts in tables. Everything is put in as text.

const StateDrawing = {
  LONGEST_CHANGE: 18, // characters of an old and a new value together
  WIDEST_CELL: 8, // em, unless all columns fit anyway
  PADDING: 0.8,
  ruler: null,
  WHOLE_LOG: 14, // The cells of a log of up to so many items get narrower, so that all of it can be seen.

  add(parent, tag, className = "", textContent = "") {
    return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }));
  },

  paint(element, colour) {
    element.style.setProperty("--colour", `var(--${colour})`);
    return element;
  },

  // A role or a phase speaks for itself. True and False need their name.
  word(parent, { name, text, colour }, isNamed) {
    const words = text === "True" ? name : text === "False" ? `not ${name}` : text;
    if (isNamed && words === text) this.add(parent, "span", "state-name", `${name} `);
    return this.paint(this.add(parent, "span", `state-word colour-${colour}`, words), colour);
  },

  values(parent, { view, halted, marks }) {
    const values = view.fields.filter((field) => !StateModel.isRow(field));
    const words = values.filter(({ colour }) => colour);
    parent.classList.add("state-values");
    parent.classList.toggle("is-halted", Boolean(halted));
    for (const field of [...words, ...values.filter(({ colour }) => !colour)]) {
      const isFresh = marks && field.fresh;
      const value = this.add(parent, "span", `state-value${isFresh ? " is-fresh" : ""}`);
      value.dataset.field = field.name;
      if (field.colour) {
        this.word(value, field, field !== words[0]);
        continue;
      }
      this.add(value, "span", "state-name", `${field.name} `);
      if (isFresh && field.was !== "–" && field.was.length + field.text.length <= this.LONGEST_CHANGE) {
        this.add(value, "span", "state-old", `${field.was}→`);
      }
      this.add(value, "b", "", field.text);
    }
    if (view.more) this.add(parent, "span", "state-name", `and ${view.more} more`);
    if (view.partial) this.add(parent, "span", "state-name", "older values are not recorded any more");
  },

  // Returns the card's values in full, for its tooltip.
  describe({ name, view }) {
    const line = (field) => `${field.name}: ${field.text}${field.fresh ? ` (was ${field.was})` : ""}`;
    return [name, ...view.fields.filter((field) => !StateModel.isRow(field)).map(line)].join("\n");
  },

  cell(parent, table, row, key, { isOdd, fits }) {
    const { cell, fresh, was } = row.entryAt(key);
    const place = `${row.host.name}: ${table.name} ${table.keyed ? key : `at ${key}`}`;
    const element = this.add(parent, "td");
    if (key === row.commit) element.className = `commit-index${row.fresh && row.host.marks ? " moved" : ""}`;
    if (!cell && !was) {
      if (!table.keyed && key <= row.length)
        Object.assign(element, { textContent: "·", title: `${place} is not known` });
      return;
    }
    const standing = row.commit === undefined ? "" : key <= row.commit ? "committed" : "uncommitted";
    const oddity = isOdd && (standing === "uncommitted" ? "conflicting" : "differing");
    const looks = cell ? [standing, oddity, was && !table.keyed && "overwritten"].filter(Boolean) : ["removed"];
    if (was?.committed) looks.push("was-committed");
    const box = this.add(element, "div", `state-cell ${looks.join(" ")}${fresh && row.host.marks ? " is-fresh" : ""}`);
    const { head, rest, text, colour } = cell ?? was;
    this.paint(box, colour);
    this.add(box, "b", "", StateModel.shortened(head));
    if (fits(rest)) this.add(box, "span", "", StateModel.shortened(rest));
    const old = was && `${was.head} ${was.rest}`.trim();
    if (cell && was && (!table.keyed || (fresh && row.host.marks))) {
      this.add(box, "s", "", StateModel.shortened(fits(old) ? old : was.head));
    }
    box.title = [`${place} is ${text}`, ...looks].join(", ") + (cell && was ? `; it was ${was.text}` : "");
    box.dataset.place = place;
    if (!table.isOutline) box.tabIndex = -1;
  },

  // Returns the width in em of the widest of some texts.
  widest(texts, weight) {
    this.ruler ??= document.createElement("canvas").getContext("2d");
    this.ruler.font = `${weight} 16px ${getComputedStyle(document.body).fontFamily}`;
    return Math.max(0, ...[...new Set(texts)].map((text) => this.ruler.measureText(text).width / 16));
  },

  // Returns the widths in em of the hosts' names and of a cell, the columns that fit into `room`, and how texts are shortened.
  measure(table, room) {
    const cells = table.rows.flatMap((row) => (table.keys ?? []).map((key) => row.entryAt(key).cell)).filter(Boolean);
    const count = Math.max(1, table.keyed ? table.keys.length : StateModel.end(table));
    const names = Math.min(room / 3, this.widest([table.name, ...table.rows.map(({ host }) => host.name)], 700) + 1.6);
    const share = (room - names) / count;
    const widthOf = (texts, weight) =>
      this.widest(
        texts.map((text) => StateModel.shortened(text)),
        weight,
      ) + this.PADDING;
    const hasLongKeys = table.keyed && widthOf(table.keys, 700) > share;
    const label = (key) => (hasLongKeys ? StateModel.initials(key) : `${key}`);
    const heads = widthOf(
      cells.map(({ head }) => head),
      700,
    );
    const keys = table.keyed ? this.widest(table.keys.map(label), 700) + 0.4 : count < 100 ? 1.9 : 2.6;
    const content = Math.max(
      1.9,
      heads,
      keys,
      widthOf(
        cells.map(({ rest }) => rest),
        400,
      ),
    );
    const natural = Math.min(content, Math.max(this.WIDEST_CELL, Math.min(2 * this.WIDEST_CELL, share)));
    const isWhole = count <= this.WHOLE_LOG && share >= Math.min(natural, table.keyed ? 0.85 * natural : heads);
    const cell = isWhole ? Math.min(natural, share) : natural;
    const most = isWhole ? count : Math.max(1, Math.floor((room - names) / cell));
    // A letter or two of a second line would say nothing.
    const fits = (text) => Boolean(text) && (cell >= 4 || widthOf([text], 400) - 0.3 <= cell);
    const isTall = cells.some(({ rest }) => fits(rest));
    return { names, cell, isTall, label, fits, columns: StateModel.columns(table, most) };
  },

  head(element, table, { names, cell, columns, label }) {
    const head = this.add(element, "tr", "state-keys");
    const corner = this.add(head, "th", "", table.name);
    Object.assign(corner, { scope: "col", title: table.name }).style.width = `${names}em`;
    columns.forEach((key, n) => {
      // Long numbers are wider than a cell, so they keep their distance.
      const fits =
        table.keyed || 0.66 * `${key}`.length <= cell || !columns[n - 1] || (key % 3 === 0 && columns[n - 2]);
      const isDisputed = key !== null && StateModel.isDisputed(table, key);
      const place = this.add(head, "td", `${isDisputed ? "disputed" : ""} ${table.keyed ? "key" : "index"}`);
      this.add(place, "span", "", key !== null && fits ? label(key) : "").title = isDisputed
        ? `${key}: the hosts differ`
        : (key ?? "");
      place.style.width = `${key === null ? Math.min(1.2, cell / 2) : cell}em`;
    });
  },

  rowHead(line, { host, commit }) {
    const head = Object.assign(this.add(line, "th", commit === 0 ? "commit-index" : ""), { scope: "row" });
    const word = host.view.fields.find(({ colour }) => colour);
    const name = this.add(head, "span", "state-host", host.name);
    name.title = `${host.name}${host.halted ? `, ${host.halted}` : ""}${word ? `, ${word.name}: ${word.text}` : ""}`;
    if (word) this.paint(name, word.colour).classList.add("state-word", `colour-${word.colour}`);
    if (host.halted) this.add(head, "span", "state-halted", host.halted);
  },

  table(parent, table, room) {
    const sizes = this.measure(table, room);
    const { columns } = sizes;
    const odd = columns.map((key) => new Set(key === null ? [] : StateModel.dissenters(table, key)));
    const rows = StateModel.someRows(table, new Set(odd.flatMap((some) => [...some])));
    const element = this.add(parent, "table", sizes.isTall ? "tall" : "");
    this.head(element, table, sizes);
    for (const row of rows) {
      const line = this.add(element, "tr", row.host.halted ? "is-halted" : "");
      this.rowHead(line, row);
      columns.forEach((key, n) => {
        if (key !== null) this.cell(line, table, row, key, { isOdd: odd[n].has(row), fits: sizes.fits });
        else this.add(line, "td", "gap", row.length > (columns[n - 1] ?? 0) ? "…" : "");
      });
    }
    element.querySelector("[tabindex]")?.setAttribute("tabindex", "0");
    const keys = table.keyed ? Math.max(...table.rows.map((row) => row.columns)) - columns.length : 0;
    const omitted = [
      [table.rows.length - rows.length, "hosts"],
      [keys, "keys"],
    ].filter(([count]) => Number(count) > 0);
    if (omitted.length)
      this.add(parent, "p", "", `Not shown: ${omitted.map((pair) => pair.join(" more ")).join(", ")}.`);
  },

  // Explains only the signs that are to be seen.
  legend(parent, hasOutline) {
    const signs = [
      ["committed", "committed"],
      ["uncommitted", "not committed"],
      ["conflicting", "conflicts with the newest log"],
      ["differing", "differs from others"],
      ["removed", "removed"],
      ["overwritten:not(.was-committed)", "overwritten"],
      ["was-committed", "committed, then overwritten"],
      ["is-fresh", "just changed"],
    ].filter(([look]) => parent.querySelector(`td .${look}`));
    const legend = this.add(parent, "p", "state-legend");
    if (hasOutline) this.add(legend, "span", "", "A cell shows its entry's term.");
    for (const [look, text] of signs) {
      const item = this.add(legend, "span");
      this.add(item, "i", `sign-of-${look.split(":")[0]}`);
      item.append(text);
    }
  },

  // Arrows move the focus from cell to cell, and the focused one is described in full.
  listen(parent) {
    parent.addEventListener("focusin", ({ target }) => {
      parent.querySelector(".state-detail").textContent = target.title;
    });
    parent.addEventListener("focusout", () => parent.querySelector(".state-detail")?.replaceChildren());
    parent.addEventListener("keydown", (event) => {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (!step || !event.target.matches(".state-cell") || parent.matches(":hover")) return;
      event.stopPropagation();
      const cells = [...parent.querySelectorAll(".state-cell[tabindex]")];
      cells[cells.indexOf(event.target) + step]?.focus();
    });
  },

  // Draws the tables of these hosts, unless they are as they were.
  tables(parent, hosts) {
    const room = (parent.clientWidth || 600) / Number.parseFloat(getComputedStyle(parent).fontSize) - 0.6;
    const drawn = JSON.stringify([room, hosts]);
    if (drawn === parent.drawnStates) return;
    if (!parent.drawnStates) this.listen(parent);
    parent.drawnStates = drawn;
    const focused = parent.querySelector(":focus")?.dataset.place;
    const tables = StateModel.tables(hosts);
    parent.replaceChildren();
    if (!tables.length) return;
    for (const table of tables) this.table(parent, table, room);
    this.legend(
      parent,
      tables.some(({ isOutline }) => isOutline),
    );
    this.add(parent, "p", "state-detail").setAttribute("role", "status");
    const cells = focused ? [...parent.querySelectorAll(".state-cell")] : [];
    cells.find((cell) => cell.dataset.place === focused)?.focus({ preventScroll: true });
  },
};
