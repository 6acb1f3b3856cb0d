// The members of the store over time: role, term, last and committed index. Below them the components that elect a
// leader with a Lease (controller manager, scheduler).

const Raft = {
  lane: 46,
  small: 18,

  begin(head) {
    this.members = head.hosts.filter((host) => host.member);
    this.terms = head.terms;
    this.roles = this.members.some((member) => member.roles.length);
    this.elections = this.collect(head.hosts);
    // Each cluster of a federation has a block of rows. A single cluster is one block without a name.
    let y = 0;
    this.blocks = [...new Set(this.members.map((member) => member.cluster))].map((cluster) => {
      const members = this.members.filter((member) => member.cluster === cluster);
      const elections = this.elections.filter((election) => election[2] === cluster);
      const terms = this.terms.filter(([, , leader]) => members.some((member) => member.name === leader));
      const highest = members.flatMap((member) => member.logs).reduce((most, entry) => Math.max(most, entry[2]), 1);
      const top = y + 16;
      y = top + members.length * this.lane + elections.length * this.small + 6;
      return { cluster, members, elections, terms, highest, top };
    });
    if (!$("raft-canvas")) return;
    this.panel = new Panel($("raft-canvas"), {
      height: () => TOP + STRIP * Bands.rows + y + AXIS,
      left: (width) => (width < 600 ? 62 : head.federation ? 168 : 96),
      draw: (context, panel) => this.blocks.forEach((block) => this.draw(context, panel, block)),
      hit: (x, y) => Bands.at(this.panel, x, y) || this.hit(x, y),
      click: (x, y) => Chains.askOfRow(x, y),
    });
  },

  // Returns two events for each time that entries of a member were replaced, so that one can step across it.
  overwrites(member) {
    const logAt = (time) => ({ length: lastBefore(member.logs, time)[2], terms: lastBefore(member.logTerms, time)[1] });
    return member.logTerms.slice(1).flatMap(([time], n) => {
      const earlier = Math.max(member.logTerms[n][0], time - 0.001);
      const [before, after] = [logAt(earlier), logAt(time)];
      const differs = (index) => new Set([0, StateModel.termAt(before, index), StateModel.termAt(after, index)]).size === 3;
      const first = Math.min(...[...before.terms, ...after.terms].map(([index]) => index).filter(differs));
      if (first === Infinity) return [];
      const entries = first === before.length ? `entry ${first}` : `entries ${first} to ${before.length}`;
      return [[earlier, `${member.name} is about to lose its ${entries}`], [time, `the leader has overwritten ${entries} of ${member.name}`]];
    });
  },

  // For each Lease the changes of its holders: [name, [[time, host, leads]...], cluster].
  collect(hosts) {
    const [found, clusters] = [new Map(), new Map()];
    for (const host of hosts) {
      for (const [time, lease, role] of host.offices) {
        const name = host.cluster ? `${lease} in ${host.cluster}` : lease;
        clusters.set(name, host.cluster);
        if (!found.has(name)) found.set(name, []);
        found.get(name).push([time, host.name, role === "leader"]);
      }
      for (const [time, state] of host.life) {
        if (state !== "down" || !host.offices.length) continue;
        for (const [name, list] of found) if (clusters.get(name) === host.cluster) list.push([time, host.name, false]);
      }
    }
    return [...found].map(([name, changes]) => [name, changes.sort((a, b) => a[0] - b[0]), clusters.get(name)]).sort();
  },

  roleAt(member, time) {
    const life = lastBefore(member.life, time);
    if (life && life[1] === "down") return "down";
    if (!this.roles) return "up"; // an engine without leaders
    const role = lastBefore(member.roles, time);
    if (!role || (life && role[0] < life[0] && life[1] === "up" && this.rebooted(member, life[0]))) return "starting";
    return role[2];
  },

  rebooted(member, time) {
    return member.life.some(([at, state]) => at < time && state === "down");
  },

  colour(role) {
    return { leader: Theme.get("leader"), candidate: Theme.get("candidate"), "pre-candidate": Theme.get("candidate"), down: Theme.get("down") }[role] || Theme.get("follower");
  },

  draw(context, panel, { cluster, members, elections, terms, highest, top }) {
    const base = panel.top + top;
    if (cluster) clusterName(context, panel, cluster, base - 16);
    context.save();
    context.beginPath();
    context.rect(panel.left, 0, panel.width - panel.left, panel.height);
    context.clip();
    members.forEach((member, n) => this.member(context, panel, member, base + n * this.lane, highest));
    const below = base + members.length * this.lane;
    elections.forEach(([, changes], n) => this.election(context, panel, changes, below + n * this.small));
    this.boundaries(context, panel, terms, base, below);
    context.restore();
    members.forEach((member, n) => laneName(context, panel, plainName(member.name, cluster), base + n * this.lane + this.lane / 2 - 2));
    elections.forEach(([name], n) => laneName(context, panel, name.replace(/^kube-| in .*/g, ""), below + n * this.small + 9, "muted"));
  },

  member(context, panel, member, y, highest) {
    const height = this.lane - 5;
    const changes = [0, ...member.life.map((e) => e[0]), ...member.roles.map((e) => e[0])].filter((t) => t <= View.end).sort((a, b) => a - b);
    for (let i = 0; i < changes.length; i++) {
      const until = i + 1 < changes.length ? changes[i + 1] : View.longest;
      if (until < View.start || until === changes[i]) continue;
      const left = panel.x(changes[i]);
      const width = Math.max(1, panel.x(until) - left);
      const role = this.roleAt(member, changes[i]);
      context.fillStyle = this.colour(role);
      context.globalAlpha = role === "pre-candidate" || role === "starting" ? 0.45 : 0.9;
      context.fillRect(left, y, width, height);
      context.globalAlpha = 1;
      const life = lastBefore(member.life, changes[i]);
      if (role === "down" || (life && life[1] === "paused")) hatch(context, Math.max(left, panel.left), y, Math.min(width, panel.width), height, Theme.get("text"));
      const at = Math.max(left, panel.left);
      const text = life && life[1] === "paused" ? `${role}, paused` : role;
      if (left + width - at > context.measureText(text).width + 10) {
        context.fillStyle = Theme.get("on-lane");
        context.textAlign = "left";
        context.fillText(text, at + 5, y + 9);
      }
    }
    this.line(context, panel, member.logs, highest, y, height, 2, Theme.get("on-lane"), [2, 2]);
    this.line(context, panel, member.logs, highest, y, height, 3, Theme.get("on-lane"), []);
  },

  // Draws one index of the log over time, as steps from 0 at the bottom of the row to the highest index in its store.
  line(context, panel, logs, highest, y, height, field, colour, dash) {
    if (!logs.length) return;
    context.strokeStyle = colour;
    context.lineWidth = 1.3;
    context.setLineDash(dash);
    context.beginPath();
    let first = Math.max(0, upperBound(logs, View.start, (entry) => entry[0]) - 1);
    let before = null;
    for (; first < logs.length && (before === null || logs[first][0] <= View.end); first++) {
      const x = panel.x(logs[first][0]);
      const at = y + height - 2 - (logs[first][field] / highest) * (height - 4);
      if (before === null) context.moveTo(x, at);
      else {
        context.lineTo(x, before);
        context.lineTo(x, at);
      }
      before = at;
    }
    context.lineTo(Math.min(panel.width, panel.x(View.longest)), before);
    context.stroke();
    context.setLineDash([]);
  },

  election(context, panel, changes, y) {
    changes.forEach(([time, host, leads], n) => {
      if (!leads) return;
      const end = changes.slice(n + 1).find((change) => change[1] === host || change[2]);
      const left = panel.x(time);
      const width = Math.max(1, panel.x(end ? end[0] : View.longest) - left);
      context.fillStyle = Theme.get("leader");
      context.globalAlpha = 0.55;
      context.fillRect(left, y + 2, width, this.small - 5);
      context.globalAlpha = 1;
      if (width > context.measureText(host).width + 8) {
        context.fillStyle = Theme.get("text");
        context.textAlign = "left";
        context.fillText(host, Math.max(left, panel.left) + 4, y + this.small / 2);
      }
    });
  },

  boundaries(context, panel, terms, top, bottom) {
    context.strokeStyle = Theme.get("text");
    context.fillStyle = Theme.get("muted");
    context.textAlign = "left";
    let free = -1;
    for (const [term, time] of terms) {
      const x = panel.x(time);
      if (x < panel.left || x > panel.width) continue;
      context.globalAlpha = 0.35;
      context.beginPath();
      context.moveTo(x, top - 12);
      context.lineTo(x, bottom);
      context.stroke();
      context.globalAlpha = 1;
      if (x > free) {
        context.fillText(`term ${term}`, x + 3, top - 8);
        free = x + context.measureText(`term ${term}`).width + 10;
      }
    }
  },

  hit(x, y) {
    const block = this.blocks.findLast(({ top }) => this.panel.top + top <= y);
    const member = block?.members[Math.floor((y - this.panel.top - block.top) / this.lane)];
    if (!member || x < this.panel.left) return null;
    return this.words(member, this.panel.time(x));
  },

  words(member, time) {
    const role = lastBefore(member.roles, time);
    const log = lastBefore(member.logs, time);
    const life = lastBefore(member.life, time);
    return [
      `${member.name} at ${seconds(time)}: ${this.roleAt(member, time)}${life && life[1] === "paused" ? ", paused" : ""}`,
      role ? `term ${role[1]}, ${role[3] ? `leader: ${role[3]}` : "knows no leader"}` : this.roles ? "no role yet" : "",
      log ? `last ${log[2]}, commit ${log[3]}, applied ${log[4]}, snapshot ${log[5]}` : "",
    ].filter(Boolean);
  },
};
