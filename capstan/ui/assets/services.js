// The user's Ingresses and Services: their ready endpoints, and what real requests from each node get.

import { act, all, isMember, mayChange, model, shown, whole } from "./model.js";
import { Card, Filter, empty, html, matches, name, sign } from "./parts.js";
import { surviveButton } from "./survive.js";

const MOST_ROWS = 8;

export const isSystem = (namespace) => namespace.startsWith("kube-");

export const entranceTitle = ({ kind, namespace, name: own }) => `${kind} ${namespace === "default" ? "" : `${namespace}/`}${own}`;

// [id, object] of the user's Ingresses and Services in one cluster.
export function entrances(state = shown()) {
  const ofKind = (kind) => all(`object/${kind}/`, state).map(([rest, object]) => [`${kind}/${rest}`, object]);
  return [...ofKind("Ingress"), ...ofKind("Service")].filter(([id, one]) => !isSystem(one.namespace) && id !== "Service/default/kubernetes");
}

// Machines that got the same answer share a line.
const answersOf = (answers) => [...new Set(answers.map((answer) => answer.text))].map((text) => {
  const same = answers.filter((answer) => answer.text === text);
  return html`<span>${sign(same[0].tone)} ${same.map((answer) => answer.machine).join(", ")}: ${text}</span>`;
});

// Green is only for what has answered.
function row([id, one]) {
  const { kind, name: own, status, known = status, tone, answers } = one;
  return html`<li key=${id} data-id=${id}>${sign(tone === "ok" && !answers?.length ? "down" : tone)}
    <div><div class="entrance"><b>${name(entranceTitle(one))}</b>${empty(known)}
      ${!model.past && html`<button class="quiet" disabled=${!mayChange()} aria-label="${answers ? "Stop requests" : "Send requests"} to ${kind} ${own}"
        onClick=${() => act("requests", { id, on: !answers })}>${answers ? "Stop" : "Send requests"}</button>`}</div>
      ${answers && html`<p class="answers">${answers.length ? answersOf(answers) : "No request has ended yet."}</p>`}</div>
  </li>`;
}

export function Services() {
  const found = entrances();
  if (!found.length || (whole().federation && !isMember())) return null; // a hub has only templates
  const listed = found.length > MOST_ROWS ? found.filter(([id, one]) => one.answers || matches("services", `${id} ${one.status}`)) : found;
  const rank = ([, one]) => (one.answers ? 0 : one.tone === "ok" ? 2 : 1);
  if (listed.length > MOST_ROWS) listed.sort((one, other) => rank(one) - rank(other));
  return html`<${Card} id="services" title="Do your Services answer?" tools=${html`${found.length > MOST_ROWS && html`<${Filter} what="services" />`}${surviveButton()}`}>
    <ul class="list">${listed.slice(0, MOST_ROWS).map(row)}</ul>
    ${listed.length > MOST_ROWS && empty(`${listed.length - MOST_ROWS} more: the filter finds them.`)}
    ${!model.past && !found.some(([, one]) => one.answers) && empty("Only requests show what an HTTP GET really gets.")}
  <//>`;
}
