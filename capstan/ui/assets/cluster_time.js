// The controls for the time of a simulated cluster (cluster_time.py).

import { step } from "./choices.js";
import { act, mayChange, model, toPresent, update } from "./model.js";
import { Command, Text, exactClock, html } from "./parts.js";

export const SPEEDS = ["0.001", "0.01", "0.1", "1", "10", "60", "max"];

export async function control(id, text = "") {
  update({ isByMessage: false, steppedFrom: 0 });
  const result = await act("time", { id, text, name: model.name });
  if (result && id !== "compare") toPresent();
  return result;
}

async function compare() {
  const result = await control("compare");
  if (result) update({ notice: null, chosen: { comparison: result.comparison, command: result.command } });
}

function runUntil(event) {
  event.preventDefault();
  control("until", event.target.elements.condition.value);
}

export const Comparison = ({ comparison, command }) => html`
  <${Text} id="comparison" label="The two outcomes" text=${comparison} /><${Command} text=${command} />`;

export function TimeControls() {
  const { time } = model.live;
  if (!time || model.lost || model.past?.run) return null;
  const disabled = !mayChange();
  const button = (id, text, onClick, title) => html`<button id="time-${id}" disabled=${disabled} title=${title} onClick=${onClick}>${text}</button>`;
  const speeds = SPEEDS.includes(time.speed) ? SPEEDS : [time.speed, ...SPEEDS];
  const moment = model.past && `${Math.max(0, Math.min(model.past.time, time.now) - 0.0005).toFixed(3)}s`;
  return html`<div class="time-controls" role="group" aria-label="The cluster's time">
    <b id="time-now" class="nowrap" aria-busy=${model.isStepping}>${exactClock(time.now)}</b>
    ${time.stopped ? button("run", "Run", () => control("run")) : button("stop", "Stop", () => control("stop"))}
    <label>Speed <select id="time-speed" disabled=${disabled} value=${time.speed} onChange=${(event) => control("run", event.target.value)}>
      ${speeds.map((speed) => html`<option value=${speed}>${speed === "max" ? "as fast as it goes" : `${speed} ×`}</option>`)}</select></label>
    ${button("message-back", html`‹<span class="spoken"> Back by a message</span>`, () => step("back", "message"), "Back by a message (N)")}
    ${button("message", "Message ›", () => step("step", "message"), "To the next message (M)")}
    ${button("decision-back", html`‹<span class="spoken"> Back by a decision</span>`, () => step("back", "decision"), "Back by a decision (←)")}
    ${button("decision", "Decision ›", () => step("step", "decision"), "To the next decision (→)")}
    ${button("second", "+1 s", () => control("step", "1s"))}
    <form onSubmit=${runUntil}><input id="time-until" name="condition" required disabled=${disabled} aria-label="Run until this condition holds"
      placeholder="Until: node worker-1 is NotReady" /></form>
    ${moment ? html`<button id="time-back" class="primary" disabled=${disabled} onClick=${() => control("back", moment)}>Go back to ${moment}</button>`
      : button("undo", "Undo", () => step("back", ""), "Go back to the moment before the latest click or command that has changed something (U)")}
    ${time.other && html`${button("compare", "Compare", compare, "Compare with the outcome that was left behind")}
      ${button("redo", "Redo", () => control("redo"), "Return to the outcome that was left behind")}`}
    ${button("save", "Save", () => control("save"), "Write all faults, writes and choices so far into a scenario file")}
  </div>`;
}
