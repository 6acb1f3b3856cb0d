// The hosts' states at a time in the run (state_frames.py), as state_model.js takes them.

const ShownStates = {
  unpacked(view) {
    const { pool } = State.head.states;
    const withCells = (field) => (field.cells ? { ...field, cells: field.cells.map((number) => pool[number]) } : field);
    return { ...view, fields: view.fields.map((number) => withCells(pool[number])) };
  },

  viewOf(host, member, time) {
    const frame = lastBefore(State.head.states.hosts[host.name] ?? [], time);
    if (frame) return this.unpacked(frame[1]);
    if (!member) return null;
    const [before, latest] = [-2, -1].map((place) => host.roles.filter(([at]) => at <= time).at(place));
    const role = member.life === "down" ? (latest?.[2] ?? member.role) : member.role;
    return StateModel.ofOutline({ ...member, role }, before && { time: latest[0], term: before[1], role: before[2] });
  },

  at(time) {
    if (time === this.time) return this.hosts;
    const members = new Map(State.members(time).map((member) => [member.name, member]));
    const hosts = State.head.hosts.flatMap((host) => {
      const view = this.viewOf(host, members.get(host.name), time);
      if (!view) return [];
      const life = State.life(host, time);
      const halted = life !== "up" ? life : view.up ? "" : "starting";
      const { name, machine, member, cluster } = host;
      return [{ name, machine, member, view, halted, group: member ? `store ${cluster}` : "" }];
    });
    this.time = time;
    this.hosts = StateModel.withMarks(hosts, time, true);
    return this.hosts;
  },

  // The members that give only an outline have their logs in the section on Raft.
  draw(time) {
    const hosts = this.at(time);
    const shows = ({ name }) => name in State.head.states.hosts;
    StateDrawing.tables($("state-tables"), hosts.filter(shows));
    if ($("raft-logs"))
      StateDrawing.tables(
        $("raft-logs"),
        hosts.filter((host) => !shows(host)),
      );
    $("state-thinned").hidden = time >= State.head.states.exactSince;
  },

  // Returns an event for each new word, such as a role, and for each item of a list that is replaced or removed.
  events() {
    const { pool, hosts } = State.head.states;
    const describe = (field) => {
      if (field.fresh && field.colour) return [`shows ${field.name} ${field.text}`];
      const replaced =
        !field.keyed && field.cells?.map((number) => pool[number]).find(([, , fresh, was]) => fresh && was);
      return replaced ? [`has ${replaced[1] ? "replaced" : "removed"} item ${replaced[0]} of its ${field.name}`] : [];
    };
    return Object.entries(hosts).flatMap(([name, frames]) =>
      frames
        .filter(([time, view]) => view.time === time)
        .flatMap(([time, view]) =>
          view.fields.flatMap((number) => describe(pool[number])).map((text) => [time, `${name} ${text}`]),
        ),
    );
  },
};
