// The hosts' states at the moment shown, as state_model.js of the report takes them, and their tables.

import { isSinceLatestClick } from "./choices.js";
import { all, model, now, shown } from "./model.js";
import { html } from "./parts.js";

const HALTED = ["down", "paused"];

// Returns each host that shows a state, and each member of the store.
export function shownHosts(state = shown()) {
  const hosts = all("host/", state).flatMap(([name, host]) => {
    const member = state[`member/${name}`];
    const before = state[`before/${name}`];
    const role = HALTED.includes(member?.role) ? (before?.latest ?? member.role) : member?.role;
    const view = state[`state/${name}`] ?? (member && StateModel.ofOutline({ ...member, role }, before));
    if (!view) return [];
    const halted = HALTED.includes(host.state) ? host.state : view.up ? "" : "starting";
    return [{ name, machine: host.machine, member: Boolean(member), view, halted, group: member ? "store" : "" }];
  });
  const isStopped = model.past ? !model.playing : Boolean(model.live.time?.stopped);
  // Clicks are only microseconds apart, so the age of a change does not tell whether it is the latest click's.
  const isNews = ({ time }) => !isStopped || isSinceLatestClick(time);
  return StateModel.withMarks(hosts, now(), isStopped).map((host) => ({
    ...host,
    marks: host.marks && isNews(host.view),
  }));
}

export const hasTables = (hosts) => hosts.some(({ view }) => view.fields.some(StateModel.isRow));

export function StateTables({ hosts }) {
  const draw = (element) => element && StateDrawing.tables(element, hosts);
  return html`<div class="state-tables" role="group" aria-label="Logs and tables of the hosts" ref=${draw} />`;
}
