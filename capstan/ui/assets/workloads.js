// Pods on their nodes, and objects as a tree from their owners down to containers.

import { Events, Faults } from "./cluster.js";
import { Gym } from "./gym.js";
import { all, byName, isMember, mayStrike, model, shown, update, whole } from "./model.js";
import { Card, Filter, Memo, Strike, choose, empty, html, matches, name, showLog, sign } from "./parts.js";
import { Services, isSystem } from "./services.js";
import { FollowedChain } from "./why.js";

const isHub = () => Boolean(whole().federation) && !isMember();

const NAMED_PODS = 12;
const MOST_ROWS = 20;
const KINDS = ["Ingress", "Service", "Deployment", "StatefulSet", "DaemonSet", "CronJob", "Job", "ReplicaSet", "Pod", "PersistentVolumeClaim"];
const toggled = new Set();

function groupBy(pairs, keyOf) {
  const groups = new Map();
  for (const pair of pairs) {
    const key = keyOf(pair[1]);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key).push(pair);
  }
  return groups;
}

function nodeTile(id, node, pods) {
  const counts = [...groupBy(pods, (pod) => pod.status)].map(([status, some]) => `${some.length} ${status}`).join(", ");
  return html`<div class="node tone-${node?.tone || "unknown"}">
    <div class="card-head"><h3>${name(id || "On no node yet")}</h3>${node?.zone && html`<span class="tag">zone ${node.zone}</span>`}
      ${node && html`<button class="quiet" aria-label="${node.status}: actions for ${id}" onClick=${choose({ machine: id })}>${node.status}</button>`}</div>
    ${pods.length > NAMED_PODS ? html`<div class="dots">${pods.map(([, pod]) => sign(pod.tone))}</div>` : pods.map(([key, pod]) => html`
      <button key=${key} class="pod" onClick=${choose({ object: `Pod/${key}` })}>${sign(pod.tone)}<span>${name(pod.name)}<small>${pod.status}</small></span></button>`)}
    ${(pods.length > NAMED_PODS || !pods.length) && html`<p>${counts || "no pods"}</p>`}
  </div>`;
}

function Nodes() {
  const pods = groupBy(all("object/Pod/").sort(([, a], [, b]) => isSystem(a.namespace) - isSystem(b.namespace)), (pod) => pod.node);
  const ids = new Set([...all("object/Node//").map(([id]) => id), ...pods.keys()]);
  return html`<${Card} id="nodes" title="Pods on their nodes"><div class="nodes">${[...ids].map((id) => {
    const [node, own] = [shown()[`object/Node//${id}`], pods.get(id) || []];
    return html`<${Memo} key=${id} of=${[node, ...own.map(([, pod]) => pod)]} show=${() => nodeTile(id, node, own)} />`;
  })}</div>${!ids.size && empty("No node is known.")}<//>`;
}

export const scaling = (object, replicas) => ({ scale: { object: `${object.kind.toLowerCase()}/${object.name}`, namespace: object.namespace, replicas } });

const containerRows = (id, pod) => html`<ul>${pod.containers.map(([container, image, state, restarts]) => html`<li><div class="object">
  <span class="toggle"></span><span class="tag">Container</span>${name(container)}<span class="muted">${name(`${image}, ${state}, ${restarts} restarts`)}</span>
  ${!model.past?.run && html`<button class="quiet" aria-label="Log of ${container}" onClick=${showLog(id, container)}>Log</button>`}
</div></li>`)}</ul>`;

function objectRow(id, object, open, opens) {
  const toggle = () => {
    if (!toggled.delete(id)) toggled.add(id);
    update();
  };
  return html`<div class="object">
    ${opens ? html`<button class="quiet toggle" aria-expanded=${open} aria-label="Parts of ${object.name}" onClick=${toggle}></button>` : html`<span class="toggle"></span>`}
    <span class="tag">${object.kind === "PersistentVolumeClaim" ? "Claim" : object.kind}</span>
    <button class="quiet" onClick=${choose({ object: id })}>${name(object.name)}</button>
    <span class="status">${sign(object.tone)}${name(object.status + (object.node ? ` on ${object.node}` : ""))}</span>
    ${"replicas" in object && !object.owner && html`
      <${Strike} entry=${scaling(object, object.replicas - 1)} disabled=${!object.replicas} aria-label="Scale ${object.name} down">−<//>
      <${Strike} entry=${scaling(object, object.replicas + 1)} aria-label="Scale ${object.name} up">+<//>`}
  </div>`;
}

const branches = (pairs, owned) => html`<ul>
  ${pairs.slice(0, MOST_ROWS).map(([id, object]) => {
    const parts = owned.get(id);
    const open = toggled.has(id) !== (parts?.length <= MOST_ROWS);
    const row = [id, object, open, Boolean(parts || object.containers)];
    return html`<li key=${id}><${Memo} of=${[...row, mayStrike()]} show=${() => objectRow(...row)} />
      ${open && object.containers && containerRows(id, object)}${open && parts && branches(parts, owned)}</li>`;
  })}
  ${pairs.length > MOST_ROWS && html`<li class="muted">${pairs.length - MOST_ROWS} more: the filter finds them by name, status or node.</li>`}
</ul>`;

function Tree() {
  const objects = all("object/").filter(([id, o]) => o.kind !== "Node" && matches("objects", `${id} ${o.status} ${o.node || ""}`));
  const ids = new Set(objects.map(([id]) => id));
  const owned = groupBy(objects, (object) => (ids.has(object.owner) ? object.owner : ""));
  const tops = (owned.get("") || []).sort(([, a], [, b]) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind));
  const namespaces = [...groupBy(tops, (object) => object.namespace)].sort(([a], [b]) => isSystem(a) - isSystem(b) || byName(a, b));
  const tools = html`<${Filter} what="objects" /><button id="apply" disabled=${!mayStrike()} onClick=${choose({ apply: true })}>Apply a file</button>`;
  return html`<${Card} id="tree" title="Objects" tools=${tools}>
    ${namespaces.slice(0, MOST_ROWS).map(([namespace, pairs]) => html`<div key=${namespace} class="namespace">
      <h3>${name(`Namespace ${namespace}`)}</h3>${branches(pairs, owned)}</div>`)}
    ${namespaces.length > MOST_ROWS && empty(`${namespaces.length - MOST_ROWS} more namespaces: the filter finds them.`)}
    ${isHub() ? empty("The hub has only templates. Choose a member above to see its copies and pods.") : all("object/Pod/").every(([, pod]) => isSystem(pod.namespace)) && html`<div class="row">${empty("No pod of yours runs here yet.")}
      <${Strike} id="sample" class="primary" entry=${{ apply: "deployment-nginx.yaml" }}>Deploy a sample app<//></div>`}
  <//>`;
}

export const Workloads = () => html`<div class="columns"><div class="stack">${!isHub() && html`<${Nodes} />`}<${Tree} /></div>
  <div class="stack"><${FollowedChain} /><${Gym} /><${Faults} /><${Services} /><${Events} /></div></div>`;
