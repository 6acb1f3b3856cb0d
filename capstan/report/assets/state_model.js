// Decides what is drawn of the hosts' states, from the views of state_views.py. It computes only; state_drawing.js draws.
//
// host:  {name, view, halted, marks}    halted: "", or a word such as "down". marks: whether its last change is marked
// row:   {host, length, commit, anchors, entryAt(key)}    anchors: the indexes that should be seen if not all can be
// entry: {cell, fresh, was}

const StateModel = {
  COLOURS: 7,
  MOST_ROWS: 12,
  MARK_SECONDS: 2,
  STILL_MARK_SECONDS: 5,
  ONE_STEP: 0.0035, // seconds within which the changes of several hosts count as one

  // A change is marked for a while. If the time stands still, only the latest changes of all hosts are.
  withMarks(hosts, now, isStopped) {
    const latest = Math.max(...hosts.map(({ view }) => view.time));
    const marks = ({ time }) =>
      isStopped
        ? latest - time < this.ONE_STEP && now - time < this.STILL_MARK_SECONDS
        : now - time < this.MARK_SECONDS;
    return hosts.map((host) => ({ ...host, marks: !host.halted && marks(host.view) }));
  },

  // Returns the view of a member of the store that shows no state, from the outline that every member gives.
  // `terms` is [[index of the term's first entry, term]], and `before` is {time, role, term} of its latest change.
  ofOutline({ role, term, last, commit, terms }, before) {
    const value = (name, now, was) => ({
      name,
      text: `${now}`,
      fresh: was !== undefined && was !== now,
      was: `${was}`,
    });
    const colour = role === "leader" ? role : role.endsWith("candidate") ? "candidate" : "follower";
    /** @type {object[]} */
    const fields = [{ ...value("role", role, before?.role), colour }];
    if (term) fields.push(value("term", term, before?.term));
    if (terms?.length) fields.push({ name: "log", length: last, commit, terms });
    return { time: before?.time ?? -Infinity, up: true, fields, more: 0 };
  },

  // Returns 0 if the log has no such entry, or its term is not known any more.
  termAt({ length, terms }, index) {
    return index > length ? 0 : (terms.findLast(([first]) => first <= index)?.[1] ?? 0);
  },

  outlineRow(host, field) {
    const entryAt = (index) => {
      const term = this.termAt(field, index);
      const colour = `c${1 + ((term - 1) % this.COLOURS)}`;
      return term ? { cell: { head: `${term}`, rest: "", text: `term ${term}`, id: term, number: term, colour } } : {};
    };
    const starts = field.terms.slice(1).slice(-2);
    return { ...field, host, entryAt, anchors: starts.map(([first]) => first) };
  },

  row(host, field) {
    if (field.terms) return this.outlineRow(host, field);
    const entries = new Map(field.cells.map(([key, cell, fresh, was]) => [key, { cell, fresh, was }]));
    const replaced = field.cells.find(([, , , was]) => was);
    const keys = [...entries.keys()];
    return { ...field, host, keys, entryAt: (key) => entries.get(key) ?? {}, anchors: replaced ? [replaced[0]] : [] };
  },

  // Long names differ in their numbers, which a narrow cell would cut off. So "register-client-0/5" becomes "r-c-0/5".
  shortened(text) {
    return text.replace(/\S{9,}/g, (name) => this.initials(name));
  },

  initials(name) {
    return /\d/.test(name) ? name.replace(/(\p{L})\p{L}+(?=[-_/])/gu, "$1") : name;
  },

  isRow: (field) => "length" in field,

  // Returns a table for each list or dict of one name. Hosts of different `group`s are not compared.
  tables(hosts) {
    const found = new Map();
    for (const host of hosts) {
      for (const field of host.view.fields.filter(this.isRow)) {
        const id = JSON.stringify([host.group, field.name, Boolean(field.keyed), Boolean(field.terms)]);
        if (!found.has(id)) found.set(id, { name: field.name, keyed: field.keyed, isOutline: !!field.terms, rows: [] });
        found.get(id).rows.push(this.row(host, field));
      }
    }
    return [...found.values()].map((table) => ({ ...table, keys: this.knownKeys(table) }));
  },

  // Returns null for outlines, which know every index.
  knownKeys({ rows, keyed, isOutline }) {
    if (isOutline) return null;
    const keys = [...new Set(rows.flatMap((row) => row.keys))];
    return keys.sort(keyed ? new Intl.Collator("en", { numeric: true }).compare : (a, b) => a - b);
  },

  isDisputed({ rows }, key) {
    return new Set(rows.map((row) => row.entryAt(key).cell?.id).filter((id) => id !== undefined)).size > 1;
  },

  end({ rows, keys }) {
    return Math.max(keys?.at(-1) ?? 0, ...rows.map((row) => row.length));
  },

  // Returns at most `most` keys or indexes, with null for each stretch of indexes that is left out.
  columns(table, most) {
    if (!table.keyed) return this.indexes(table, most);
    const isFresh = (key) => table.rows.some((row) => row.entryAt(key).fresh);
    const rank = (key) => (this.isDisputed(table, key) ? 0 : isFresh(key) ? 1 : 2);
    const kept = new Set(table.keys.toSorted((a, b) => rank(a) - rank(b)).slice(0, most));
    return table.keys.filter((key) => kept.has(key));
  },

  // Logs are long and mostly equal, so the columns grow outwards from where they differ, end, and are committed.
  indexes(table, most) {
    const { rows, keys } = table;
    const end = this.end(table);
    const isKnown = (index) => (keys ? keys.includes(index) : index >= 1 && index <= end);
    const anchors = [
      end,
      keys?.find((key) => this.isDisputed(table, key)),
      ...rows.flatMap((row) => row.anchors),
      ...rows.map((row) => row.length),
      ...rows.map((row) => row.commit),
    ].filter(Boolean);
    const withGaps = (indexes) =>
      indexes
        .toSorted((a, b) => a - b)
        .flatMap((index, n, all) => (index - (all[n - 1] ?? 0) > 1 ? [null, index] : [index]));
    const width = (indexes) => withGaps(indexes).reduce((sum, index) => sum + (index ? 1 : 0.5), 0);
    const chosen = [];
    for (let distance = 0; distance < Math.min(end, most); distance++) {
      for (const index of anchors.flatMap((anchor) => [anchor - distance, anchor + distance])) {
        const fits = end <= most || !chosen.length || width([...chosen, index]) <= most;
        if (fits && isKnown(index) && !chosen.includes(index)) chosen.push(index);
      }
    }
    return withGaps(chosen);
  },

  // Returns the row that ends with the highest number, if the rows are logs of numbered entries with a commit index.
  newest({ rows }) {
    const filled = rows.filter((row) => row.length > 0);
    const last = (row) => row.entryAt(row.length).cell?.number;
    if (!filled.length || !filled.every((row) => row.commit !== undefined && last(row) !== undefined)) return null;
    return filled.reduce((one, other) => ((last(other) - last(one) || other.length - one.length) > 0 ? other : one));
  },

  // Returns the rows whose item at this place is at odds with the newest log, or else with most of the others.
  dissenters(table, key) {
    const rows = table.rows.filter((row) => row.entryAt(key).cell);
    const cellOf = (row) => row.entryAt(key).cell;
    const newest = this.newest(table);
    if (newest && key > newest.length) {
      return rows.filter((row) => cellOf(row).number < newest.entryAt(newest.length).cell.number);
    }
    if (newest && cellOf(newest)) return rows.filter((row) => cellOf(row).id !== cellOf(newest).id);
    const copies = (row) => rows.filter((other) => cellOf(other).id === cellOf(row).id).length;
    return rows.filter((row) => 2 * copies(row) <= rows.length);
  },

  // Of many rows, those that disagree are kept, and at least two of the others to compare them with.
  someRows({ rows }, dissenting) {
    if (rows.length <= this.MOST_ROWS) return rows;
    const odd = rows.filter((row) => dissenting.has(row)).slice(0, this.MOST_ROWS - 2);
    const others = rows.filter((row) => !dissenting.has(row));
    const kept = new Set([...new Set([...odd, ...others, ...rows])].slice(0, this.MOST_ROWS));
    return rows.filter((row) => kept.has(row));
  },
};
