// A round of the gym: the task, the player's moves, and at the end the cause with its remedy. It is always of the present.

import { Component } from "./preact.min.js";
import { ask, mayChange, model } from "./model.js";
import { Asked, Card, Command, empty, html, sign } from "./parts.js";

const withCode = (text) => text.split("`").map((part, n) => (n % 2 ? html`<code>${part}</code>` : part));
const seconds = (value) => (value === null ? "never" : `after ${value} s`);

const Result = ({ round }) => html`
  <h3>${sign(round.reason ? "fail" : "ok")} ${round.reason ? `Lost: ${round.reason}.` : "Solved."}</h3>
  ${round.cause && html`<dl>
      <dt>Cause</dt><dd>${round.cause} ${round.places.join(" ")}</dd>
      <dt>Incident</dt><dd>${round.incident} (${round.area}, ${round.grade}), seed ${round.seed}</dd>
      <dt>Times</dt><dd>detected ${seconds(round.seconds_to_detect)}, named ${seconds(round.seconds_to_name)}, recovered ${seconds(round.seconds_to_recover)}</dd>
      <dt>Counts</dt><dd>hints: ${round.hints_used}, wrong answers: ${round.wrong_answers}, needless repairs: ${round.needless_repairs}</dd></dl>
    <p>${withCode(round.explanation)}</p>${round.remedy.map((line) => html`<${Command} text=${line} />`)}`}`;

class Round extends Component {
  async move(id, body) {
    this.setState({ busy: true, said: { tone: "unknown", lines: [id === "check" ? "Checking, which can take 20 seconds…" : "working…"] } });
    const said = await ask("gym", { id, ...body }).then(({ lines, good }) => ({ lines, tone: good ? "ok" : "fail" }),
      (error) => ({ lines: [error.message], tone: "fail" }));
    // Hints that were given stay on the card.
    this.setState({ busy: false, said: id === "hint" && this.props.round.hints.includes(said.lines[0]) ? null : said });
  }

  form(id, label, choices, placeholder) {
    const submit = (event) => {
      event.preventDefault();
      this.move(id, Object.fromEntries(new FormData(event.target)));
    };
    return html`<form class="row" id="gym-${id}" onSubmit=${submit}>
      <select name="name" aria-label="${label}: what">${choices.map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select>
      <input name="text" aria-label="${label}: where" placeholder=${placeholder} required />
      <button disabled=${this.state.busy || !mayChange()}>${label}</button></form>`;
  }

  render({ round }, { busy, said }) {
    const open = round.outcome === "open";
    const button = (id, text, style) => html`<button id="gym-${id}" class=${style} disabled=${busy || !mayChange()} onClick=${() => this.move(id)}>${text}</button>`;
    const forms = ({ causes, parts }) => html`
      ${open && !round.named && this.form("answer", "Answer", Object.entries(causes).map(([cause, { meaning }]) => [cause, `${cause}: ${meaning}`]), "store-1, deploy/web")}
      ${this.form("repair", "Repair", parts.map((part) => [part, `the ${part} of`]), "worker-1")}`;
    return html`<${Card} id="gym" title="The gym" tools=${html`${open && html`${button("hint", "Hint", "quiet")}${button("give-up", "Give up", "quiet")}`}${button("check", "Check", "primary")}`}>
      ${open ? html`<p>${round.task.join(" ")} Find what breaks, name it, and mend it.</p>` : html`<${Result} round=${round} />`}
      ${open && round.hints.map((hint) => html`<p class="hint"><span class="tag">hint</span> ${withCode(hint)}</p>`)}
      <div role="status">${said?.lines.length > 0 && html`<div id="gym-said" class="side tone-${said.tone}">${said.lines.map((line) => html`<p>${sign(said.tone)} ${line}</p>`)}</div>`}</div>
      <${Asked} operation="gym-words" show=${forms} />
      ${open && empty(round.named ? "You have named the cause. Once it is mended, press Check."
        : `${round.mended ? "It is mended. What was the cause? " : ""}Attempts left: ${round.attempts}. Name every place that has the fault.`)}
    <//>`;
  }
}

export const Gym = () => model.live.round && !model.past?.run && html`<${Round} round=${model.live.round} />`;
