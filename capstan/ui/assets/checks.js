// What the user's scenario will judge and what not, and the checks that can be added to it.

import { act, all, mayChange, model, onlyAdded, partOf } from "./model.js";
import { Asked, Card, empty, html, sign } from "./parts.js";
import { entranceTitle, entrances } from "./services.js";

const MOST_OFFERED = 6;

const inWords = new Intl.ListFormat("en");
const askButton = ({ id, member, title }, on) => html`
  <button key=${member + id} class=${on ? "ask" : "quiet"} disabled=${!mayChange()} aria-label="${on ? "Ask" : "Remove"} ${title}"
    onClick=${() => act("ask", { id, member, on })}>${on ? `Ask ${title}` : "Remove"}</button>`;

// The Services and Ingresses of all clusters that no client of the scenario asks. A hub has only templates.
function unasked() {
  const { federation, draft } = model.live;
  const members = federation ? federation.clusters.slice(1).map((cluster) => cluster.name) : [""];
  const found = members.flatMap((member) => entrances(partOf(model.live, member))
    .map(([id, one]) => ({ id, member, title: entranceTitle(one) + (member && ` in ${member}`) })));
  return found.filter(({ id, member }) => !draft.watched.some((one) => one.id === id && one.member === member));
}

export function Judged() {
  const { watched, lacks } = model.live.draft;
  const ownHosts = all("host/", model.live).some(([, host]) => host.added) && html`
    <p><b>The scenario does not judge what your hosts decide.</b> For that, save the file and add a check <code>own</code> to it.</p>`;
  if (onlyAdded(model.live)) return html`<div id="judged" class="side tone-unknown">${ownHosts}</div>`;
  const others = unasked();
  const tone = lacks || (!watched.length && others.length) ? "unknown" : watched.length ? "ok" : "down";
  return html`<div id="judged" class="side tone-${tone}">
    <p>${sign(tone)} ${watched.length > 0 ? html`<b>The scenario judges whether ${inWords.format(watched.map((one) => one.title))} ${watched.length > 1 ? "keep" : "keeps"} answering.</b>`
      : html`<b>The scenario judges Capstan itself, and not your application.</b> No client asks a Service, so an outage of your pods goes unnoticed.`}</p>
    ${others.length > 0 && html`<div class="row">${watched.length > 0 && "Not judged:"}${others.slice(0, MOST_OFFERED).map((one) => askButton(one, true))}
      ${others.length > MOST_OFFERED && empty(`and ${others.length - MOST_OFFERED} more, which Send requests adds`)}</div>`}
    ${lacks && html`<p>${lacks}</p>`}${ownHosts}
  </div>`;
}

function Listed({ docs, fitting, groups }) {
  const { checks, watched, limits } = model.live.draft;
  const row = (check, label, changed) => html`<li key=${check}><div><b>${check}</b>${empty(docs[check])}</div>
    <button class="quiet" disabled=${!mayChange()} aria-label="${label} ${check}" onClick=${() => act("checks", { checks: changed })}>${label}</button></li>`;
  const offered = (names) => html`<ul class="list">${names.map((check) => row(check, "Add", [...checks, check]))}</ul>`;
  return html`<ul class="list" id="chosen">
      ${watched.map((one) => html`<li key=${one.member + one.id}><div><b>availability of ${one.title}</b>
        ${empty(`At least ${limits.atLeast} of the requests are answered, and answers never stop for more than ${limits.within}.`)}</div>${askButton(one, false)}</li>`)}
      ${watched.length > 0 && html`<li><div><b>steady-state</b>${empty("The application is ready before the faults, and again after healing.")}</div></li>`}
      ${checks.map((check) => row(check, "Remove", checks.filter((other) => other !== check)))}</ul>
    ${fitting.length > 0 && html`<div id="fitting"><h3>These fit what you did</h3>${offered(fitting)}</div>`}
    <div>${groups.map(([title, names]) => html`<details key=${title} class="group">
      <summary><b>More checks of ${title}</b> <span class="tag">${names.length}</span></summary>${offered(names)}</details>`)}</div>`;
}

export const Checks = () => html`<${Card} id="checks" title="What must hold">
  <${Asked} operation="known-checks" show=${(docs) => html`
    <${Asked} operation="offered-checks" about=${model.live.draft.text} show=${(offers) => html`<${Listed} docs=${docs} ...${offers} />`} />`} /><//>`;
