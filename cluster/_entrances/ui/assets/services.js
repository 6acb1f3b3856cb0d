// The user's Ingresses and Services: their ready endpoints, and what real requests from each node get.

import { act, all, isMember, mayChange, model, whole } from "./model.js";
import { Card, Filter, empty, html, matches, name, sign } from "./parts.js";

const MOST_ROWS = 8;

export const isSystem = (namespace) => namespace.startsWith("kube-");

// Green is only for what has answered.
const row = ([id, { kind, namespace, name: own, status, tone, answers }]) => html`<li key=${id} data-id=${id}>${sign(tone === "ok" && !answers?.length ? "down" : tone)}
  <div><b>${name(`${kind} ${namespace === "default" ? "" : `${namespace}/`}${own}`)}</b>${empty(status)}
    ${answers && html`<p class="answers">${answers.map((answer) => html`<span>${sign(answer.tone)} ${answer.machine}: ${answer.text}</span>`)}
      ${!answers.length && "No request has ended yet."}</p>`}</div>
  ${!model.past && html`<button class="quiet" disabled=${!mayChange()} aria-label="${answers ? "Stop requests" : "Send requests"} to ${kind} ${own}"
    onClick=${() => act("requests", { id, on: !answers })}>${answers ? "Stop requests" : "Send requests"}</button>`}
</li>`;

export function Services() {
  const ofKind = (kind) => all(`object/${kind}/`).map(([rest, object]) => [`${kind}/${rest}`, object]);
  const found = [...ofKind("Ingress"), ...ofKind("Service")].filter(([id, one]) => !isSystem(one.namespace) && id !== "Service/default/kubernetes");
  if (!found.length || (whole().federation && !isMember())) return null; // a hub has only templates
  const listed = found.length > MOST_ROWS ? found.filter(([id, one]) => one.answers || matches("services", `${id} ${one.status}`)) : found;
  const rank = ([, one]) => (one.answers ? 0 : one.tone === "ok" ? 2 : 1);
  if (listed.length > MOST_ROWS) listed.sort((one, other) => rank(one) - rank(other));
  return html`<${Card} id="services" title="Do your Services answer?" tools=${found.length > MOST_ROWS && html`<${Filter} what="services" />`}>
    <ul class="list">${listed.slice(0, MOST_ROWS).map(row)}</ul>
    ${listed.length > MOST_ROWS && empty(`${listed.length - MOST_ROWS} more: the filter finds them.`)}
    ${!model.past && empty("Ready endpoints are what the API knows. Send requests to see what an HTTP GET from each node really gets.")}
  <//>`;
}
