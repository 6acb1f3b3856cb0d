// A hub and its members as groups, the links between them, and for each member the hub's belief beside what it has.

import { Events, Faults } from "./cluster.js";
import { all, isMember, mayChange, model, shown, showsFederation, update, whole } from "./model.js";
import { Card, Table, choose, clock, empty, html, name, sign } from "./parts.js";
import { isSystem } from "./services.js";
import { labelled, link, machines, some } from "./topology.js";

const MOST_WORKLOADS = 5;
const MOST_PODS = 16;
const FEW_MEMBERS = 3;

export const titleOf = (cluster) => (cluster === "hub" ? "the hub" : cluster);
const sum = (counts) => Object.values(counts).reduce((total, count) => total + count, 0);
const pods = (count) => (count === 1 ? "1 pod runs" : count ? `${count} pods run` : "no pod runs");

// A member may be called "constructor", which every ordinary object has.
const bare = (counts) => Object.assign(Object.create(null), counts);
const knownWorkloads = () => whole().federation.workloads.map((one) => (
  { ...one, placed: bare(one.placed), evicting: bare(one.evicting), reported: bare(one.reported), running: bare(one.running) }));

export function Chooser() {
  if (!whole().federation) return null;
  const current = showsFederation() ? "" : model.inside;
  const button = (inside, text) => html`
    <button key=${inside} data-inside=${inside} aria-pressed=${inside === current} onClick=${() => update({ inside, log: {} })}>${text}</button>`;
  const ofAll = model.view === "cluster";
  return html`<div class="row" id="chooser" role="group" aria-label="Clusters of the federation">
    ${ofAll && button("", "Whole federation")}
    ${whole().federation.clusters.map(({ name: id }) => button(id === "hub" && !ofAll && !isMember() ? current : id, id))}
  </div>`;
}

// It is red where more pods run than the hub has placed, and amber where fewer do.
function agreement({ bound, counted, placed, running }, cluster) {
  const [wanted, runs] = cluster ? [placed[cluster] || 0, running[cluster] || 0] : [sum(placed), sum(running)];
  if (!bound) return "";
  if (counted) return runs > wanted ? "fail" : runs < wanted ? "unknown" : "ok";
  return (cluster ? [cluster] : Object.keys(running)).some((one) => running[one] && !(one in placed)) ? "fail" : "";
}

const isIn = (one, cluster) => cluster in one.placed || cluster in one.evicting || cluster in one.running;
const worstFirst = (cluster) => (a, b) => ["unknown", "fail"].indexOf(agreement(b, cluster)) - ["unknown", "fail"].indexOf(agreement(a, cluster));
const figure = (one, cluster, text) => html`<b class=${agreement(one, cluster) && `count-${agreement(one, cluster)}`}>${text}</b>`;

function placedText({ bound, counted, placed }, cluster) {
  if (!bound) return "not the hub's";
  return !(cluster in placed) ? "none placed" : counted ? `${placed[cluster]} placed` : "placed";
}

function Believed({ belief }) {
  if (!belief) return html`${sign("down")} <b>not joined</b>`;
  const tone = { True: "ok", False: "fail" }[belief.ready] || "unknown";
  return html`${sign(tone)} <b title=${belief.why}>${belief.word}</b><small>since ${clock(belief.since)}${belief.leaving ? ", leaving" : ""}</small>`;
}

function Actual({ cluster, state, known }) {
  if (cluster.off) return html`${sign("down")} <b>off</b><small>no power, no pod runs</small>`;
  const nodes = known.filter((machine) => machine.pods);
  const ready = nodes.filter((machine) => !machine.off && machine.note.startsWith("Ready")).length;
  const [tone, word] = state.headline?.tone === "fail" ? ["fail", "no writes"] : state.silence ? ["unknown", "API silent"] : [ready < nodes.length ? "unknown" : "ok", "running"];
  return html`${sign(tone)} <b>${word}</b><small>${ready} of ${nodes.length} nodes Ready${tone === "fail" || state.silence ? " when last seen" : ""}</small>`;
}

function Beliefs({ cluster, state, known }) {
  const id = cluster.name;
  const here = knownWorkloads().filter((one) => isIn(one, id)).sort(worstFirst(id));
  return html`<table class="beliefs" aria-label="Beliefs about ${id}">
    <thead><tr><th scope="col">The hub believes</th><th scope="col">Really</th></tr></thead>
    <tbody><tr><td><${Believed} belief=${cluster.belief} /></td><td><${Actual} cluster=${cluster} state=${state} known=${known} /></td></tr>
      ${cluster.belief?.taints.length > 0 && html`<tr class="figures"><th colspan="2" scope="row"><small title=${cluster.belief.taints.join(", ")}>
        ${cluster.belief.taints.map((taint) => `taint ${taint.replace("cluster.karmada.io/", "")}`).join(", ")}</small></th></tr>`}
      ${here.slice(0, MOST_WORKLOADS).map((one) => html`<tr><th colspan="2" scope="colgroup">${name(one.name)}</th></tr>
        <tr class="figures"><td><b>${placedText(one, id)}</b>
          ${id in one.evicting ? html`<small>evicting ${one.counted ? one.evicting[id] : "its copy"}</small>`
            : one.counted && id in one.placed && html`<small>${one.reported[id] || 0} reported ready</small>`}</td>
          <td>${figure(one, id, pods(one.running[id] || 0))}</td></tr>`)}
    </tbody></table>
    ${here.length > MOST_WORKLOADS && empty(`${here.length - MOST_WORKLOADS} more are in the table below.`)}`;
}

// The API of a machine without power still says that its pods are ready.
function podButton(cluster, [key, pod]) {
  const stopped = pod.tone === "ok" && !cluster.pods.includes(pod.uid);
  const text = `${pod.name}: ${stopped ? "it does not run" : pod.status}`;
  return html`<button key=${key} class="quiet" title=${text} aria-label=${text} data-pod=${key} onClick=${choose({ object: `Pod/${key}`, inside: cluster.name })}>
    ${sign(stopped ? "down" : pod.tone)}</button>`;
}

function Machine({ cluster, machine, own }) {
  const process = ({ name: host, state, leads }) => html`<span class="is-${state}${state !== "down" && (leads || (host.startsWith("store") && machine.role === "leader")) ? " leads" : ""}"
    title="${host}: ${state}">${MapCards.label(host, state)}</span>`;
  const chosen = choose({ machine: machine.name, inside: cluster.name });
  return html`<div class="part ${machine.off ? "is-off" : ""}">
    <button class="quiet" data-machine=${machine.name} aria-label="${machine.name} in ${titleOf(cluster.name)}${machine.note && `: ${machine.note}`}" onClick=${chosen}>
      <b>${machine.name}</b><span class="muted">${machine.note}</span></button>
    <div class="row tight"><span class="map-processes" onClick=${chosen}>${machine.processes.map(process)}</span>
      ${own.length > 0 && html`<span class="dots">${own.slice(0, MOST_PODS).map((pair) => podButton(cluster, pair))}${own.length > MOST_PODS && `+${own.length - MOST_PODS}`}</span>`}</div>
  </div>`;
}

function Group({ cluster, place }) {
  const id = cluster.name;
  const state = shown(id);
  const known = machines(state);
  const users = all("object/Pod/", state).filter(([, pod]) => !isSystem(pod.namespace));
  const tones = knownWorkloads().map((one) => agreement(one, id));
  const doubted = id !== "hub" && (cluster.belief?.ready !== "True" || tones.includes("unknown"));
  const tone = cluster.off ? "down" : state.headline?.tone === "fail" || tones.includes("fail") ? "fail" : doubted ? "unknown" : "ok";
  const tag = id === "hub" ? cluster.off && "powered off" : cluster.belief && (cluster.belief.pull ? "pull" : "push");
  return html`<section class="group-of tone-${tone} ${id === "hub" ? "hub" : ""}" style=${place} data-cluster=${id} aria-label="Cluster ${id}">
    <div class="row tight"><h3>${name(id)}</h3>${tag && html`<span class="tag">${tag}</span>`}
      <button aria-label="Actions for cluster ${id}" onClick=${choose({ cluster: id })}>Actions</button></div>
    ${id !== "hub" && html`<${Beliefs} cluster=${cluster} state=${state} known=${known} />`}
    <div class="parts">${some(known).map((machine) => html`
      <${Machine} key=${machine.name} cluster=${cluster} machine=${machine} own=${users.filter(([, pod]) => pod.node === machine.name)} />`)}</div>
  </section>`;
}

// `arrows` point towards a and towards b.
function Wire({ a, b, kind, place, arrows }) {
  const { forth, back, towards, label, title } = labelled(link(a, b, whole().federation));
  const tone = /cut/.test(forth + back) ? "fail" : forth || back ? "unknown" : "line";
  const text = towards ? `${label} ${arrows[Number(towards === b)]} only` : label || "no fault";
  return html`<div class="wire ${kind} is-${tone}" style=${place}>
    <button data-link="${a} ${b}" title=${title} aria-label="${text}: ${title}" onClick=${choose({ a, b, clusters: true })}>${text}</button></div>`;
}

// The hub is above the members. Links between members are brackets, the longest on top; of many, only some are drawn.
function Groups() {
  const { clusters: [hub, ...members], links } = whole().federation;
  const pairs = members.flatMap(({ name: a }, from) => members.slice(from + 1).map(({ name: b }, n) => ({ a, b, from, span: n + 2 })))
    .filter(({ a, b, span }) => span === 2 || members.length <= FEW_MEMBERS || links[`${a} ${b}`] || links[`${b} ${a}`]);
  const long = pairs.filter(({ span }) => span > 2).sort((one, other) => other.span - one.span);
  const last = 4 + long.length;
  const bracket = (pair) => ({
    gridRow: `${pair.span > 2 ? 3 + long.indexOf(pair) : last - 1} / ${last}`,
    gridColumn: `${pair.from + 1} / span ${pair.span}`,
    "--inset": `${(pair.span > 2 ? 62 : 76) / pair.span}%`,
    "--shift": `${pair.span % 2 ? -50 / (pair.span - 1.24) : 0}%`, // the label stays clear of the hub's link to the member in the middle
  });
  const rows = `auto ${members.length > 1 ? 26 : 42}px repeat(${long.length + 1}, ${members.length > 1 ? 28 : 0}px) auto`;
  return html`<div class="scroll"><div class="federation" style=${{ "--members": Math.max(1, members.length), "--last": last, gridTemplateRows: rows }}>
    <${Group} cluster=${hub} />
    ${members.map(({ name: b }, n) => html`<${Wire} key=${b} a="hub" b=${b} kind="to-hub" arrows="↑↓" place=${{ gridColumn: String(n + 1) }} />`)}
    ${pairs.map((pair) => html`<${Wire} key="${pair.a} ${pair.b}" ...${pair} kind="across" arrows="←→" place=${bracket(pair)} />`)}
    ${members.map((cluster, n) => html`<${Group} key=${cluster.name} cluster=${cluster} place=${{ gridArea: `${last} / ${n + 1}` }} />`)}
  </div></div>`;
}

function Totals() {
  const [members, workloads] = [whole().federation.clusters.slice(1), knownWorkloads()];
  const cell = (one, cluster) => {
    const [runs, wanted] = cluster ? [one.running[cluster] || 0, one.placed[cluster] || 0] : [sum(one.running), sum(one.placed)];
    return html`<td class="nowrap">${cluster && !isIn(one, cluster) ? "-" : html`${figure(one, cluster, runs)}${one.counted ? ` of ${wanted}` : ""}`}</td>`;
  };
  return html`<${Card} id="totals" title="Pods that run, of those that the hub has placed">
    ${!workloads.length ? empty("Nothing is placed yet. Apply a workload and a PropagationPolicy to the hub.") : html`
      <${Table} label="Pods in each member" columns=${["Workload", "All members", ...members.map((one) => one.name)]}>
        ${[...workloads].sort(worstFirst("")).map((one) => html`<tr key=${one.name}>
          <th scope="row" class="lines">${one.name}${(one.problem || !one.bound) && html`<small>${one.problem || "not placed by the hub"}</small>`}</th>
          ${cell(one, "")}${members.map((member) => cell(one, member.name))}</tr>`)}
      <//>`}
  <//>`;
}

export const Federation = () => html`
  <${Card} id="federation" title="Clusters and links"
    tools=${html`<span class="muted">Numbers: messages a second. Gold: elected. Dots: pods.${mayChange() ? " Click a link, a machine or a pod." : ""}</span>`}><${Groups} /><//>
  <div class="columns"><div class="stack"><${Totals} /><${Faults} /></div><${Events} /></div>`;
