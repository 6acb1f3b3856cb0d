// What each side of a cut can do, and what its clients get.

import { act, cardName, isMember, mayChange, model, shown, travel } from "./model.js";
import { Card, clock, empty, html, name, sign } from "./parts.js";

const OUTCOMES = { answered: "ok", stale: "unknown", refused: "fail", "no answer": "fail" };
const LABELS = { writes: "Last write", reads: "Last read", "serializable reads": "Serializable" };
const MOST_SIDES = 3;

export const listed = (names) =>
  names.length > 16 ? `${names.slice(0, 8).join(", ")} and ${names.length - 8} more` : names.join(", ");

// The clients of a member that is apart are not served, although its side takes writes.
const toneOf = (side) => (side.tone === "ok" && side.apart.length ? "unknown" : side.tone);

const isEventual = () => shown().cluster?.engine === "eventual";
const hasAnswers = (side) => Object.keys(side.answers).length > 0;

/** @param {{row: string, answer?: {outcome: string, value: string | null}}} props */
function Answer({ row, answer }) {
  if (!answer) return html`<div class="is-missing"><dt>${LABELS[row]}</dt><dd class="value">…</dd></div>`;
  const { outcome, value } = answer;
  const tone = OUTCOMES[outcome];
  const isMissing = tone === "fail";
  const success = row === "writes" ? "acknowledged" : "answered";
  return html`<div class=${isMissing ? "is-missing" : `is-${outcome}`} data-row=${row}><dt>${LABELS[row]}</dt><dd>
    <bdi class="value">${value ?? (isMissing ? "–" : "none")}</bdi>
    <span class="side-outcome">${sign(tone)} ${tone === "ok" ? success : outcome}</span></dd></div>`;
}

function Answers({ side }) {
  // Both kinds of read are the same with the engine eventual, and a recorded run may have made only one kind.
  const hasLocal = "serializable reads" in side.answers && !(isEventual() && "reads" in side.answers);
  const rows = hasLocal ? Object.keys(LABELS) : ["writes", "reads"];
  return html`<dl class="side-values">${rows.map((row) => html`<${Answer} row=${row} answer=${side.answers[row]} />`)}</dl>`;
}

/** @param {{survivor: string | null, lost: string[], moreLost: number}} props */
const Agreed = ({ survivor, lost, moreLost }) => html`<dl class="side-values">
  <div><dt>After the healing, each side read</dt><dd><bdi class="value survivor">${survivor ?? "none"}</bdi></dd></div>
  ${
    lost.length > 0 &&
    html`<div><dt>Lost${moreLost > 0 && `, besides ${moreLost} earlier`}</dt>
    <dd class="lost">${lost.map((value) => html`<bdi class="value">${value}</bdi>`)}</dd></div>`
  }
</dl>`;

const Healed = ({ healed }) => html`<div class="side healed tone-${healed.tone}">
  <b>${sign(healed.tone)} ${healed.title}</b>
  ${healed.agreed && html`<${Agreed} ...${healed.agreed} />`}
  <p>${healed.text}</p>
</div>`;

const namesOf = (side) =>
  html`<p class="names">${name(listed(side.machines.length ? side.machines.map(cardName) : side.members))}</p>`;

const Summary = ({ side, alone }) => html`
  <h3>${sign(toneOf(side))} ${side.title}</h3>
  ${!alone && namesOf(side)}
  ${hasAnswers(side) && html`<${Answers} side=${side} />`}`;

const Details = ({ side }) => html`
  <p>${side.text} ${side.apart.length > 0 && html`<b>${side.apart.join(" ")}</b>`}</p>
  ${
    Object.keys(side.ledger).length > 0 &&
    html`<table class="ledger">
    <thead><tr><th scope="col">Clients</th>${Object.keys(OUTCOMES).map((outcome) => html`<th scope="col">${outcome}</th>`)}</tr></thead>
    <tbody>${Object.entries(side.ledger).map(
      ([row, counts]) => html`<tr><th scope="row">${row}</th>
      ${Object.values(OUTCOMES).map((tone, n) => html`<td class=${counts[n] ? `count-${tone}` : ""}>${counts[n]}</td>`)}</tr>`,
    )}
    </tbody></table>`
  }`;

const Box = ({ side, children }) => html`<div class="side tone-${toneOf(side)}">${children}</div>`;

const Side = ({ side, alone }) =>
  html`<${Box} side=${side}><${Summary} side=${side} alone=${alone} /><${Details} side=${side} /><//>`;

// The values of all sides come before any counts, so that they can be compared without scrolling.
function AllSides({ sides }) {
  const alone = sides.length === 1;
  if (alone || !sides.some(hasAnswers)) return sides.map((side) => html`<${Side} side=${side} alone=${alone} />`);
  return html`
    ${sides.map((side) => html`<${Box} side=${side}><${Summary} side=${side} /><//>`)}
    ${sides.map((side) => html`<${Box} side=${side}>${namesOf(side)}<${Details} side=${side} /><//>`)}`;
}

function noteOnClients(areOn) {
  if (!areOn) return `Clients write and read one key, from each ${shown().cluster?.storeAlone ? "member" : "master"}.`;
  const values = `The clients write in turn: m1#7 is the seventh write, made on ${cardName("master-1")}.`;
  return isEventual() ? values : `${values} A serializable read asks no majority, so it may be stale.`;
}

export function Sides() {
  const { sides = [], clients, healed } = shown();
  const switchClients = () => act("clients", { on: !clients });
  const button = html`
    <button class="quiet" id="clients" disabled=${!mayChange()} onClick=${switchClients}>${clients ? "Stop" : "Start"} clients</button>`;
  const title = sides.length > 1 ? "What each side can do" : "What the store's clients get";
  return html`<${Card} id="sides" title=${title} tools=${!model.past && !isMember() && button}>
    ${healed && html`<${Healed} healed=${healed} />`}
    <${AllSides} sides=${sides} />
    ${model.past?.run && sides.some(hasAnswers) && empty(html`The values are those of the key ${name(sides[0].key)}.`)}
    ${!model.past?.run && !isMember() && empty(noteOnClients(clients))}
  <//>`;
}

export function LastCut() {
  const { sides = [], lastCut } = shown();
  if (!lastCut || sides.length > 1) return null;
  const back = () => travel(Math.max(lastCut.since, lastCut.until - 0.1));
  return html`<${Card} id="last-cut" title="The last cut, until ${clock(lastCut.until)}" tools=${html`<button class="quiet" onClick=${back}>Go back to it</button>`}>
    <div class="tiles">${lastCut.sides.map((side) => html`<${Side} side=${side} />`)}</div>
  <//>`;
}

function staleShare({ ledger }) {
  const [answered = 0, stale = 0] = ledger.reads ?? [];
  return stale > 0 && html`<p><b>${stale} of ${answered + stale} answers to reads were stale.</b></p>`;
}

// The room is scarce, so a side's answers take the place of the sentence about what it can do.
function LargeSide({ side, alone }) {
  return html`<div class="side tone-${toneOf(side)}">
    <b>${sign(toneOf(side))} ${side.title}</b>${!alone && html`<p class="name">${(side.machines.length ? side.machines.map(cardName) : side.members).join(", ")}</p>`}
    ${hasAnswers(side) ? html`<${Answers} side=${side} />${!alone && staleShare(side)}` : html`<p>${side.text}</p>`}
  </div>`;
}

export function LargeSides() {
  const { sides = [], healed, headline } = shown();
  const drawn = sides.filter((side) => side.title).slice(-MOST_SIDES);
  return html`
    ${headline?.disagree && html`<p class="disagreement">${sign("unknown")} The sides disagree</p>`}
    ${healed && html`<${Healed} healed=${healed} />`}
    ${drawn.map((side) => html`<${LargeSide} side=${side} alone=${sides.length === 1} />`)}`;
}
