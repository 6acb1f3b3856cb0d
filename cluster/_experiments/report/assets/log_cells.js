// Raft's logs as a table of cells, with a row for each member. The report and the live page both use it.
//
// log: {name, role, last, commit, terms: [[index of the term's first entry, term]]}

const LogCells = {
  CELL: 27,
  NAMES: 125,
  COLOURS: 7,

  // Returns 0 if the log has no such entry, or its term is not known any more.
  termAt(log, index) {
    return index > log.last ? 0 : log.terms.findLast(([first]) => first <= index)?.[1] ?? 0;
  },

  // Returns the indexes to show, with null for each stretch that is left out. Logs are long and mostly equal, so the
  // columns grow outwards from where they can differ: their ends, their commit indexes, and the starts of recent terms.
  columns(logs, most) {
    const end = Math.max(...logs.map((log) => log.last));
    const anchors = logs.flatMap((log) => [log.last, log.commit, ...log.terms.slice(1).slice(-2).map(([first]) => first)]);
    const withGaps = (indexes) => [...indexes].sort((a, b) => a - b).flatMap((index, n, all) => (index - (all[n - 1] ?? 0) > 1 ? [null, index] : [index]));
    const chosen = new Set(anchors.filter((index) => index > 0));
    for (let distance = 1; distance < most; distance++) {
      for (const index of anchors.flatMap((anchor) => [anchor - distance, anchor + distance])) {
        if (index < 1 || index > end || chosen.has(index)) continue;
        if (withGaps(chosen).length >= most) return withGaps(chosen);
        chosen.add(index);
      }
    }
    return withGaps(chosen);
  },

  // Whether the log that ends with the latest term has another entry in this place, or has begun that term before it.
  conflicts(log, index, logs) {
    const newest = logs.reduce((one, other) => (this.termAt(other, other.last) > this.termAt(one, one.last) ? other : one));
    const theirs = this.termAt(newest, Math.min(index, newest.last));
    return theirs > 0 && theirs !== this.termAt(log, index);
  },

  add(parent, tag, className = "", textContent = "") {
    return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }));
  },

  cell(row, log, index, logs) {
    if (index > log.last) return this.add(row, "td");
    const term = this.termAt(log, index);
    if (!term) return Object.assign(this.add(row, "td", "gap", "·"), { title: `The term of entry ${index} is not kept any more.` });
    const state = index <= log.commit ? "committed" : this.conflicts(log, index, logs) ? "conflicting" : "uncommitted";
    const cell = this.add(row, "td", `entry ${state}${index === log.commit ? " commit-index" : ""}`, term);
    cell.style.setProperty("--term", `var(--c${1 + ((term - 1) % this.COLOURS)})`);
    return Object.assign(cell, { title: `${log.name}: entry ${index} of term ${term}, ${state}` });
  },

  table(parent, logs, width) {
    const columns = this.columns(logs, Math.floor((width - this.NAMES) / this.CELL));
    const table = this.add(parent, "table");
    const head = this.add(table, "tr", "indexes");
    this.add(head, "th", "", "index");
    columns.forEach((index, n) => {
      // Long numbers are wider than a cell, so they keep their distance.
      const hasLabel = index < (parent.closest(".projector") ? 100 : 1000) || !columns[n - 1] || (index % 3 === 0 && columns[n - 2]);
      this.add(this.add(head, "td"), "span", "", index && hasLabel ? index : "");
    });
    for (const log of logs) {
      const row = this.add(table, "tr");
      const name = Object.assign(this.add(row, "th", "", `${log.name} `), { scope: "row" });
      if (["leader", "down", "paused", "silent"].includes(log.role)) this.add(name, "small", "", log.role);
      columns.forEach((index, n) => {
        if (index) this.cell(row, log, index, logs);
        else this.add(row, "td", "gap", log.last >= columns[n + 1] ? "…" : "");
      });
    }
  },

  // Draws a table for each store, which is a list of logs. Members whose terms are not known are left out.
  draw(parent, stores) {
    const width = parent.clientWidth || 600;
    const known = stores.map((logs) => logs.filter((log) => log.terms?.length)).filter((logs) => logs.length);
    const key = JSON.stringify([width, known]);
    if (key === parent.drawnLogs) return;
    parent.drawnLogs = key;
    parent.replaceChildren();
    for (const logs of known) this.table(parent, logs, width);
    if (known.length) this.add(parent, "p", "", "Each cell is an entry of the log, and shows its term. Filled cells are committed, and the bar is the member's commit index. A crossed cell conflicts with the log of a later leader, which overwrites it when they meet.");
  },
};
