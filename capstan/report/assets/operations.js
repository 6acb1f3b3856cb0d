// The diagram of operations: a row for each client, a bar for each operation, coloured by its outcome.
// A client that has several requests open at once records them under several names, which share its row. The answered
// ones are then in the upper half of the row and the others in the lower half, so that neither hides the other.

const Operations = {
  lane: 20,
  begin(table, names) {
    this.table = table;
    this.names = names;
    const canvas = $("operations-canvas");
    if (!table.rows) return;
    const count = names.rows.length;
    this.split = names.rows.map((_, row) => names.rowOf.indexOf(row) !== names.rowOf.lastIndexOf(row));
    this.lane = count > 40 ? 8 : count > 16 ? 14 : this.split.includes(true) ? 32 : 20;
    this.longest = 0;
    this.next = new Float64Array(table.rows);
    const following = new Float64Array(names.clients.length).fill(names.stopped);
    for (let i = table.rows - 1; i >= 0; i--) {
      this.next[i] = following[table.client[i]];
      following[table.client[i]] = table.start[i];
      this.longest = Math.max(this.longest, this.until(i) - table.start[i]);
    }
    this.panel = new Panel(canvas, {
      height: () => TOP + STRIP * Bands.rows + count * this.lane + AXIS + 8,
      left: (width) => (width < 600 ? 62 : 132),
      draw: (context, panel) => this.draw(context, panel),
      hit: (x, y) => Bands.at(this.panel, x, y) || this.words(this.find(x, y)),
      click: (x, y) => this.choose(this.find(x, y)),
    });
  },

  // Where the bar ends, in microseconds. If the run does not say when the client stopped waiting, it lasts until the
  // client's next operation, or until the clients stopped.
  until(i) {
    const table = this.table;
    return table.took[i] >= 0 ? table.start[i] + table.took[i] : this.next[i];
  },

  range() {
    const start = View.start * 1e6;
    return [lowerBound(this.table.start, start - this.longest), lowerBound(this.table.start, View.end * 1e6)];
  },

  draw(context, panel) {
    const { table, names, lane } = this;
    const [low, high] = this.range();
    const last = new Int32Array(2 * names.rows.length).fill(-9);
    const worst = new Int8Array(2 * names.rows.length);
    context.save();
    context.beginPath();
    context.rect(panel.left, 0, panel.width - panel.left, panel.height);
    context.clip();
    for (let i = low; i < high; i++) {
      const left = Math.round(panel.x(table.start[i] / 1e6));
      const right = panel.x(this.until(i) / 1e6);
      if (right < panel.left) continue;
      const row = names.rowOf[table.client[i]];
      const outcome = table.outcome[i];
      const track = 2 * row + (this.split[row] && outcome > 0);
      // If several operations share a pixel, the worst outcome is visible.
      if (right - left < 2 && left === last[track] && outcome <= worst[track]) continue;
      last[track] = left;
      worst[track] = outcome;
      this.bar(context, panel, i, left, Math.max(1.5, right - left - 0.5), outcome);
    }
    context.restore();
    if (lane >= 12) names.rows.forEach((name, n) => laneName(context, panel, name, this.y(panel, n) + lane / 2));
  },

  y(panel, row) {
    return panel.top + 4 + row * this.lane;
  },

  // The top and the height of an operation's bar.
  place(panel, i) {
    const row = this.names.rowOf[this.table.client[i]];
    const [y, height] = [this.y(panel, row) + 1.5, this.lane - 3];
    return this.split[row] ? [y + (this.table.outcome[i] ? height / 2 : 0), height / 2 - 0.5] : [y, height];
  },

  bar(context, panel, i, left, width, outcome) {
    const { table, lane } = this;
    const [y, height] = this.place(panel, i);
    context.fillStyle = outcomeColour(outcome);
    if (outcome === 2) {
      context.globalAlpha = 0.3;
      context.fillRect(left, y, width, height);
      context.globalAlpha = 1;
      context.fillRect(left, y, Math.min(width, 2.5), height);
    } else context.fillRect(left, y, width, height);
    if (width > 34 && lane >= 14 && !this.split[this.names.rowOf[table.client[i]]]) {
      const text = this.short(i);
      if (context.measureText(text).width < width - 6) {
        context.fillStyle = outcome === 2 ? Theme.get("text") : Theme.get("on-band");
        context.textAlign = "left";
        context.fillText(text, Math.max(left, panel.left) + 4, y + height / 2 + 0.5);
      }
    }
    if (i === this.chosen) {
      context.strokeStyle = Theme.get("accent");
      context.lineWidth = 2;
      context.strokeRect(left - 1, y - 1, width + 2, height + 2);
    }
  },

  short(i) {
    const { table, names } = this;
    const kind = names.kinds[table.kind[i]];
    const key = names.keys[table.key[i]];
    const value = names.texts[table.value[i]];
    const result = names.texts[table.result[i]];
    const name = kind === "own" ? names.labels[table.label[i]] : kind;
    if (kind === "read" && table.outcome[i]) return `${key}: ${names.texts[table.error[i]] || "no answer"}`;
    return kind === "read" ? `${key} = ${result || "nothing"}` : kind === "write" ? `${key} := ${value}` : `${name} ${key}`;
  },

  find(x, y) {
    const { table } = this;
    const time = this.panel.time(x) * 1e6;
    const slack = ((View.end - View.start) * 2e6) / this.panel.width;
    const [low, high] = this.range();
    let best = -1;
    for (let i = low; i < high; i++) {
      const [top, height] = this.place(this.panel, i);
      if (y < top - 1.5 || y > top + height + 1.5) continue;
      if (table.start[i] - slack <= time && time <= this.until(i) + slack) {
        if (best < 0 || table.outcome[i] >= table.outcome[best]) best = i;
      }
    }
    return best;
  },

  // Describes an operation in a few lines.
  words(i) {
    if (i < 0) return null;
    const { table, names } = this;
    const start = table.start[i] / 1e6;
    const kind = names.kinds[table.kind[i]];
    const outcome = $("operations-outcomes").children[table.outcome[i]].textContent;
    const took = table.took[i] >= 0 ? ` after ${duration(table.took[i] / 1e6)}` : "";
    const value = names.texts[table.value[i]];
    const result = names.texts[table.result[i]];
    const reason = names.texts[table.error[i]];
    const open = table.took[i] < 0 && this.next[i] === names.stopped;
    const error = names.errors[table.error[i]] || reason || (open ? "still open when the clients stopped" : "");
    const key = names.keys[table.key[i]];
    const site = names.sites[table.site[i]];
    return [
      `${names.labels[table.label[i]]}${key ? ` of ${key}` : ""}${value ? `: ${value}` : ""}`,
      `${outcome}${took}${error ? `: ${error}` : ""}`,
      result || (kind === "read" && !table.outcome[i]) ? `result: ${result || "nothing"}` : "",
      `${names.rows[names.rowOf[table.client[i]]]} (process ${table.process[i]})${site ? ` at ${site}` : ""}, started at ${seconds(start, 0.01)}`,
    ].filter(Boolean);
  },

  choose(i) {
    if (i < 0) return false;
    this.chosen = i;
    const { table, names } = this;
    const box = $("operations-chosen");
    const [first, ...rest] = this.words(i);
    box.replaceChildren(el("strong", {}, first), ...rest.map((line) => el("div", {}, line)));
    const messages = Requests.ofClient(names.clients[table.client[i]], table.start[i], this.until(i));
    if (messages.length) {
      box.append(el("button", {
        type: "button",
        onclick: () => SpaceTime.showRequests(messages, `${first}, by ${names.clients[table.client[i]]}`, true),
      }, "Show its messages in the space-time diagram"));
    }
    box.hidden = false;
    if (table.outcome[i]) Chains.askOfOperation(i);
    else Chains.close();
    View.touch();
    return true;
  },
};
