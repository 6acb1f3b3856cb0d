// The strip below the verdict: under the faults, a row of bars for each workload, and one for each Service's ready
// endpoints. overview.py chooses the rows.

const Overview = {
  // Pixels that the legend and the player take of the first screen.
  BELOW: 80,
  FEW_FAULTS: 12,
  OUTCOMES: [["ok", "answered"], ["fail", "failed (error)"], ["unknown", "failed (no answer)"]],

  begin(head) {
    const canvas = $("overview-canvas");
    if (!canvas) return;
    const top = canvas.getBoundingClientRect().top + scrollY + TOP + STRIP * Bands.rows;
    this.room = innerHeight - top - AXIS - this.BELOW;
    this.choose(head.overview);
    this.panel = new Panel(canvas, {
      height: () => TOP + STRIP * Bands.rows + this.height + AXIS,
      left: (width) => (width < 600 ? 110 : 230),
      draw: (context, panel) => this.draw(context, panel),
      hit: (x, y) => Bands.at(this.panel, x, y) || this.words(x, y),
    });
    // The button keeps its room, so that the page does not shift while a diagram further down is zoomed.
    View.followers.push(() => ($("overview-whole").style.visibility = View.start > 0 || View.end < View.longest ? "visible" : "hidden"));
    $("overview-all")?.addEventListener("change", ({ target }) => {
      this.choose(target.checked ? head.wholeOverview : head.overview);
      this.panel.resize();
    });
  },

  choose({ edges, workloads, gauges }) {
    this.edges = edges;
    const unit = this.room / (2 * workloads.length + gauges.length || 1);
    const within = (height, least, most) => Math.floor(Math.max(least, Math.min(most, height)));
    this.height = 0;
    const place = (row, height, highest) => ({ ...row, highest, height, top: (this.height += height) - height });
    const total = (row, n) => this.OUTCOMES.reduce((sum, [outcome]) => sum + this.rate(row, outcome, n), 0);
    this.rows = [
      ...workloads.map((row) => place(row, within(2 * unit, 28, 110), Math.max(...row.counts.ok.map((_, n) => total(row, n))))),
      ...gauges.map((row) => place(row, within(unit, 16, 42), row.changes.reduce((most, [, count]) => Math.max(most, count), 1))),
    ];
    this.height ||= 30;
  },

  rate(row, outcome, n) {
    return row.counts[outcome][n] / (this.edges[n + 1] - this.edges[n]);
  },

  draw(context, panel) {
    for (const row of this.rows) {
      const floor = panel.top + row.top + row.height;
      context.save();
      context.beginPath();
      context.rect(panel.left, 0, panel.width - panel.left, panel.height);
      context.clip();
      if (row.counts) this.bars(context, panel, row, floor);
      else this.steps(context, panel, row, floor);
      context.restore();
      context.fillStyle = Theme.get("line");
      context.fillRect(0, floor, panel.width, 1);
      this.label(context, panel, row, floor - row.height / 2);
    }
    // The bars hide most of a fault's shade, so its edges are drawn over them.
    for (const band of Bands.list.length <= this.FEW_FAULTS ? Bands.list : []) {
      context.fillStyle = bandColour(band.family);
      for (const x of [panel.x(band.since), panel.x(band.until)].filter((each) => each >= panel.left)) {
        context.fillRect(x - 0.5, TOP + band.row * STRIP, 1.5, panel.bottom - TOP - band.row * STRIP);
      }
    }
  },

  label(context, panel, row, middle) {
    const note = row.note || row.what;
    const stacked = row.height >= 28;
    const wide = panel.width >= 600;
    const scale = row.counts && wide ? `${Number(row.highest.toPrecision(2))}/s` : "";
    const aside = scale || (wide && !stacked ? note : "");
    context.save();
    context.fillStyle = Theme.get("muted");
    context.textAlign = "right";
    context.fillText(aside, panel.left - 6, scale ? middle - row.height / 2 + 9 : middle + 1);
    const room = { left: panel.left - context.measureText(aside).width - (aside ? 12 : 0) };
    if (stacked) laneName(context, panel, note, middle + 7, "muted");
    context.font = "600 12px system-ui, sans-serif";
    laneName(context, room, row.name, stacked ? middle - 6 : middle + 1);
    context.restore();
  },

  bars(context, panel, row, floor) {
    const scale = (row.height - 8) / row.highest;
    for (let n = 0; n + 1 < this.edges.length; n++) {
      const [left, right] = [Math.round(panel.x(this.edges[n])), Math.round(panel.x(this.edges[n + 1]))];
      let y = floor;
      for (const [outcome] of this.OUTCOMES) {
        if (!row.counts[outcome][n]) continue;
        const height = Math.max(3, this.rate(row, outcome, n) * scale); // one failure among thousands stays visible
        context.fillStyle = Theme.get(outcome);
        context.fillRect(left, (y -= height), Math.max(1, right - left - (right - left > 6)), height);
      }
    }
  },

  // A count of zero is a full red bar, since that is what the reader looks for.
  steps(context, panel, row, floor) {
    const full = row.height - 5;
    row.changes.forEach(([since, count, tone], n) => {
      const left = Math.max(panel.left - 2, panel.x(since));
      const until = row.changes[n + 1]?.[0] ?? View.longest;
      const width = Math.min(panel.width, panel.x(until)) - left;
      if (width <= 0 || (!count && tone === "ok")) return;
      const height = count ? Math.max(3, (full * count) / row.highest) : full;
      context.fillStyle = Theme.get(tone === "ok" ? "c1" : tone);
      context.globalAlpha = count ? 0.28 : 0.9;
      context.fillRect(left, floor - height, Math.max(width, 1.5), height);
      context.globalAlpha = 1;
      const texts = [...(count ? [] : [`none for ${seconds(until - since, 100)}`]), `${count}`];
      const text = texts.find((each) => context.measureText(each).width + 8 < width);
      const gap = text && height < 12 ? context.measureText(text).width + 8 : 0; // the line would cross the text
      context.fillRect(left + gap, floor - height, Math.max(width - gap, 1.5), 1.5);
      if (!text) return;
      context.fillStyle = Theme.get(count ? "text" : "on-band");
      context.textAlign = "left";
      context.fillText(text, left + 5, floor - Math.max(6, height / 2 - 1));
    });
  },

  words(x, y) {
    const row = this.rows.find(({ top, height }) => top <= y - this.panel.top && y - this.panel.top < top + height);
    if (!row) return null;
    if (x < this.panel.left) return [row.name, row.note || row.what];
    const time = this.panel.time(x);
    if (!row.counts) {
      const change = lastBefore(row.changes, time);
      return change && [row.name, `${row.what}: ${change[1]}, since ${seconds(change[0], 10)}`];
    }
    const n = upperBound(this.edges, time) - 1;
    if (n < 0 || n + 1 >= this.edges.length) return null;
    const counts = this.OUTCOMES.filter(([outcome]) => row.counts[outcome][n]).map(([outcome, word]) => `${word}: ${row.counts[outcome][n]}`);
    return [row.name, `requests due from ${seconds(this.edges[n], 10)} to ${seconds(this.edges[n + 1], 10)}`, ...counts];
  },
};
