// What each side of a cut can do, and what its clients get.

import { act, isMember, mayChange, model, shown, travel } from "./model.js";
import { Card, clock, empty, html, name, sign } from "./parts.js";

const OUTCOMES = { answered: "ok", stale: "unknown", refused: "fail", "no answer": "fail" };
const MOST_SIDES = 3;

export const listed = (names) =>
  names.length > 16 ? `${names.slice(0, 8).join(", ")} and ${names.length - 8} more` : names.join(", ");

// The clients of a member that is apart are not served, although its side takes writes.
const toneOf = (side) => (side.tone === "ok" && side.apart.length ? "unknown" : side.tone);

const Side = ({ side, alone }) => html`<div class="side tone-${toneOf(side)}">
  <h3>${sign(toneOf(side))} ${side.title}</h3>
  ${!alone && html`<p class="names">${name(listed(side.machines.length ? side.machines : side.members))}</p>`}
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
  }
</div>`;

export function Sides() {
  const { sides = [], clients } = shown();
  const tools =
    !model.past &&
    !isMember() &&
    html`
    <button class="quiet" id="clients" disabled=${!mayChange()} onClick=${() => act("clients", { on: !clients })}>${clients ? "Stop" : "Start"} clients</button>`;
  return html`<${Card} id="sides" title=${sides.length > 1 ? "What each side can do" : "What the store's clients get"} tools=${tools}>
    ${sides.map((side) => html`<${Side} side=${side} alone=${sides.length === 1} />`)}
    ${
      !model.past?.run &&
      !isMember() &&
      empty(
        clients
          ? "A serializable read asks no majority, so it may be stale."
          : "Clients write and read one key, from each master. They start with your first fault.",
      )
    }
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

// Of the counts of the ordinary view, it says only whether each kind of request is mostly answered.
function served({ ledger }) {
  return Object.entries(ledger).map(([row, [answered, stale, refused, unanswered]]) => {
    const [tone, word] =
      refused + unanswered > answered + stale
        ? ["fail", "fail"]
        : stale
          ? ["unknown", "stale"]
          : answered
            ? ["ok", "work"]
            : [];
    return word && html`<span class="nowrap">${sign(tone)} ${row}: ${word}</span>`;
  });
}

const LargeSide = ({ side, alone }) => html`<div class="side tone-${toneOf(side)}">
  <b>${sign(toneOf(side))} ${side.title}</b>${!alone && html`<p class="name">${side.machines.join(", ")}</p>`}
  <p>${side.text}</p><p class="served">${served(side)}</p></div>`;

export function LargeSides() {
  const { sides = [] } = shown();
  return sides
    .filter((side) => side.title)
    .slice(-MOST_SIDES)
    .map((side) => html`<${LargeSide} side=${side} alone=${sides.length === 1} />`);
}
