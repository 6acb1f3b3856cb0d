// All clusters of the folder in which the page was started.

import { connect, hasApi, update } from "./model.js";
import { Asked, Card, empty, html, name, sign } from "./parts.js";

function tile({ name: id, headline, problem, cluster, members, nodes, pods, faults }) {
  const open = () => {
    update({ view: "cluster", cluster: id, inside: "", log: {} });
    connect();
  };
  return html`<${Card} key=${id} title=${name(id)} tools=${html`<button aria-label="Open ${id}" onClick=${open}>Open</button>`}>
    ${!headline ? empty(problem || "Connecting…") : html`<p class="side tone-${headline.tone}">${sign(headline.tone)} ${headline.text}</p>
      <dl>${members && html`<dt>Members</dt><dd>${members.join(", ")}</dd>`}
        ${!cluster.onlyAdded && html`<dt>Store</dt><dd>${cluster.engine}</dd>`}
        ${hasApi({ cluster }) && html`<dt>Nodes Ready</dt><dd>${nodes}</dd><dt>Pods ready</dt><dd>${pods}</dd>`}
        <dt>Faults</dt><dd>${cluster.gym ? "not shown in the gym" : faults.join("; ") || "none"}</dd></dl>`}
  <//>`;
}

export const Overview = () => html`<${Asked} operation="clusters" every=${1000} show=${(all) => html`<div class="tiles" id="clusters">${all.map(tile)}</div>`} />`;
