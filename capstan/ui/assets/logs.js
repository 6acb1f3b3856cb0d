// The last lines of the log of a process or a pod. They are always of the present.

import { all, hasApi, model, partOf, update } from "./model.js";
import { Asked, Card, Command, Text, empty, html } from "./parts.js";

export function Logs() {
  const live = partOf(model.live, model.inside);
  const hosts = all("host/", live).map(([host]) => host);
  const { id = hosts[0], name = "" } = model.log;
  const tools = html`<select id="source" aria-label="Process or pod" value=${id} onChange=${(event) => update({ log: { id: event.target.value } })}>
    <optgroup label="Processes">${hosts.map((host) => html`<option key=${host} value=${host}>${host}</option>`)}</optgroup>
    ${hasApi(live) && html`<optgroup label="Pods">${all("object/Pod/", live).map(([pod]) => html`<option key=${pod} value="Pod/${pod}">${pod}</option>`)}</optgroup>`}
  </select>`;
  const show = ({ text, command }) => html`<${Text} id="log" label="Log" fromEnd text=${text || "It has written nothing yet."} /><${Command} text=${command} />`;
  return html`<${Card} title="Log" tools=${tools}>
    ${model.past && empty("This log is of the running cluster, and stands still until you go back to now.")}
    ${id && html`<${Asked} key=${[model.inside, id, name, !model.past].join()} operation="log" body=${{ id, name }} every=${model.past ? 0 : 1000} show=${show} />`}
  <//>`;
}
