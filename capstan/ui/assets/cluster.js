// The first view: the map, the store, the Services, what each side of a cut can do, the faults in force, and the events.

import { heal, steering } from "./choices.js";
import { ChosenRequests } from "./chosen_requests.js";
import { Gym } from "./gym.js";
import { Happened } from "./happened.js";
import { hostTrays } from "./host_choices.js";
import { all, hasApi, mayChange, model, now, onlyAdded, shown, showsFederation, span, travel, whole } from "./model.js";
import { Card, Filter, Memo, Strike, Table, choose, clock, empty, html, matches, name, sign } from "./parts.js";
import { Services } from "./services.js";
import { LastCut, Sides, listed } from "./sides.js";
import { StateTables, hasTables, shownHosts } from "./states.js";
import { Keys, STEP_KEYS } from "./step_keys.js";
import { Census, LiveMap } from "./topology.js";
import { UnderWay } from "./under_way.js";
import { FollowedChain } from "./why.js";

const MOST_EVENTS = 60;

// A member that stopped before the page opened has reported no figures, and those of a silent one may be old.
const unheard = (role, term) => role === "silent" || (!term && (role === "down" || role === "paused"));

function States() {
  const hosts = shownHosts().filter(({ member }) => !member || !hasApi());
  return hasTables(hosts) && html`<${Card} id="states" title="Logs and tables of the hosts"><${StateTables} hosts=${hosts} /><//>`;
}

function Store() {
  const members = all("member/");
  const newest = Math.max(0, ...members.map(([, member]) => member.commit));
  const movable = shown().cluster?.engine === "raft" && !shown().labs?.["store-0"];
  const why = shown().cluster?.engine !== "eventual" && html`
    <button id="why-leader" class="quiet" onClick=${choose({ leader: "store" })}>${shown().headline?.leader ? "Why this leader?" : "Why no leader?"}</button>`;
  if (!hasApi() && members.every(([id]) => shown()[`state/${id}`])) { // their cards say the rest
    const followers = members.filter(([, { role }]) => movable && role === "follower");
    return why && html`<${Card} id="store" title="The leader" tools=${why}><div class="row">${followers.map(([id]) => html`
      <${Strike} key=${id} class="quiet" entry=${{ moveLeader: id }}>Move to ${id}<//>`)}</div><//>`;
  }
  return html`<${Card} id="store" title="Members of the store" tools=${why}>
    <${Table} label="Members of the store" columns=${["Member", "Role", "Term", "Log", "Commit", "Behind", "Lead"]}>
      ${members.map(([id, { role, term, last, commit, lags }]) => html`<tr key=${id}>
        <th scope="row" class="nowrap">${id}</th><td><span class="tag tag-${role}">${role}</span></td>
        ${unheard(role, term) ? html`<td colspan="4">not known</td>` : html`
          <td>${term}</td><td>${last ?? "-"}</td><td>${commit}</td><td class=${lags ? "count-fail" : ""}>${newest - commit}</td>`}
        <td>${movable && role === "follower" && html`<${Strike} class="quiet" entry=${{ moveLeader: id }} aria-label="Move here: ${id}">Move here<//>`}</td>
      </tr>`)}
    <//>
    ${hasApi() && html`<${StateTables} hosts=${shownHosts().filter(({ member }) => member)} />`}
  <//>`;
}

function Labs() {
  const hosts = new Map();
  for (const [host, code] of Object.entries(shown().labs || {})) hosts.set(code, [...(hosts.get(code) || []), host]);
  return hosts.size > 0 && html`<${Card} id="labs" title="Solutions of labs"><ul class="list">
    ${[...hosts].map(([code, names]) => html`<li key=${code}><div><b><bdi>${code}</bdi></b><p class="muted">${listed(names.sort())}</p></div></li>`)}
  </ul><//>`;
}

export function Faults() {
  const faults = all("fault/");
  return faults.length > 0 && html`<${Card} id="faults" title="Faults in force"><ul class="list">
    ${faults.map(([id, { text, hit, until, origin, ids = [] }]) => html`<li key=${id}>
      <div><b>${text}</b><p class="muted lines">${[hit, until && `${Math.max(0, Math.ceil(until - now()))} s left`, origin && `by ${origin}`, ids.length && `ID ${listed(ids)}`].filter(Boolean).join(" · ")}</p></div>
      ${!model.past && html`<button disabled=${!mayChange()} aria-label="Heal ${text}" onClick=${() => heal(id)}>Heal</button>`}
    </li>`)}
  </ul><//>`;
}

const eventText = ({ text, code }) => ChainView.pieces(text, code ? [code] : []).map((piece, n) => (n % 2 ? html`<code>${piece}</code>` : piece));

const eventRow = (event) => html`<li>
  ${event.past || event.time < span().since
    ? html`<span class="muted time" title="The page has no picture of this moment">${event.past === "before" && html`before<br />`}${clock(event.time)}</span>`
    : html`<button class="quiet time" title="Go to this moment" onClick=${() => travel(event.time + 0.11)}>${clock(event.time)}</button>`}
  <div>${event.type !== "normal" && html`<span class="tag tag-${event.type}">${event.type}</span> `}<bdi>${eventText(event)}</bdi>
    <p class="muted">${name([event.about, event.origin && `by ${event.origin}`].filter(Boolean).join(" · "))}</p></div>
</li>`;

const inMember = new WeakMap();

// The view of a whole federation has the events of its members too. Each member lists the same faults as the hub.
function knownEvents() {
  const found = all("event/").map(([, event]) => event);
  for (const { name: cluster } of showsFederation() ? whole().federation.clusters.slice(1) : []) {
    for (const [, event] of all("event/", shown(cluster))) {
      if (event.type === "strike" || event.type === "heal") continue;
      if (!inMember.has(event)) inMember.set(event, { ...event, cluster, about: [`in ${cluster}`, event.about].filter(Boolean).join(" · ") });
      found.push(inMember.get(event));
    }
  }
  return found;
}

export function Events() {
  const events = knownEvents().filter((e) => matches("events", `${e.type} ${e.text} ${e.about} ${e.origin}`));
  events.sort((a, b) => b.time - a.time || b.number - a.number);
  return html`<${Card} id="events" title="Events" tools=${html`<${Filter} what="events" />`}>
    <ul class="list events">${events.slice(0, MOST_EVENTS).map((event) => html`<${Memo} key=${`${event.cluster} ${event.number}`} of=${[event]} show=${() => eventRow(event)} />`)}</ul>
    ${!events.length && empty("No event to show.")}
  <//>`;
}

const Steering = () => steering() && html`<section id="steering" class="card ${hasApi() ? "" : "comes-first"}">
  ${steering().isSlow && html`<p id="happened"><${Happened} /></p>`}<${UnderWay} /><${ChosenRequests} /></section>`;

const stepKeys = () => (model.live.time && mayChange() && !model.past?.run ? STEP_KEYS : []);

export const Cluster = ({ Prompt }) => html`<div class="columns overview"><${Keys} keys=${stepKeys} />
  <div class="stack">
    <${Card} id="network" title="Machines and links"
      tools=${html`<span class="muted">Numbers: messages a second.${hasApi() ? " ★: elected." : ""}${mayChange() ? " Click a machine or a link." : ""}</span>`}><${Census} /><${LiveMap} showsMessages tray=${hostTrays()} /><//>
    <${States} />${!onlyAdded() && html`<${Store} /><${LastCut} />`}
  </div>
  <div class="stack"><${FollowedChain} />${Prompt && html`<${Prompt} />`}${hasApi() && html`<${Gym} />${!Prompt && html`<${Services} />`}`}${!onlyAdded() && html`<${Sides} />`}<${Faults} /><${Steering} /><${Labs} /><${Events} /></div>
</div>`;
