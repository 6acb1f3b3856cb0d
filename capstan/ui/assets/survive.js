// "Does your application survive?": the button, the choice of faults, and the answer (survival.py).

import { Component } from "./preact.min.js";
import { act, mayChange, model, shown, update, whole } from "./model.js";
import { Asked, Table, Text, empty, html, name, sign } from "./parts.js";

export const SURVIVAL_TONES = { unharmed: "ok", degraded: "unknown", down: "fail", "not tried": "down" };

// The gym's incident would spoil its runs, and a run cannot take one cluster of a federation alone.
export const surviveButton = () => !model.past && !shown().cluster?.gym && !whole().federation && html`
  <button id="survive" class="quiet" disabled=${!mayChange()} onClick=${() => update({ chosen: { survive: true } })}>Will they survive?</button>`;

async function start(faults) {
  if (!(await act("survive", { faults }))) return;
  update({ view: "runs" });
  scrollTo(0, 0);
}

class Choice extends Component {
  render({ faults }, { leftOut = [] }) {
    const names = faults.map((fault) => fault.name);
    const chosen = names.filter((one) => !leftOut.includes(one));
    const toggle = (one) => this.setState({ leftOut: leftOut.includes(one) ? leftOut.filter((other) => other !== one) : [...leftOut, one] });
    return html`<div class="fault-choice" role="group" aria-label="Faults">${faults.map((fault) => html`
        <label key=${fault.name}><input type="checkbox" name=${fault.name} checked=${chosen.includes(fault.name)} onChange=${() => toggle(fault.name)} />${fault.title}</label>`)}</div>
      <div class="row tight">
        <button id="survive-all" class="quiet" onClick=${() => this.setState({ leftOut: chosen.length ? names : [] })}>${chosen.length ? "Choose none" : "Choose all"}</button>
        <button id="survive-start" class="primary" disabled=${!chosen.length || !mayChange()} onClick=${() => start(chosen)}>Break my application</button></div>`;
  }
}

export const SurviveActions = () => html`
  <p class="side tone-unknown"><b>This breaks the application in this cluster for some minutes.</b> Its pods are killed, deleted and replaced, and
    requests to it will fail. Each fault is undone after its run, or when you press Stop.</p>
  <p>Clients ask each Service while these things happen, one at a time. You get a table of the harm, with its causes and with patches.
    A patch is tried in a separate cluster, and never applied to this one.</p>
  <${Asked} operation="survive-faults" show=${(faults) => html`<${Choice} faults=${faults} />`} />`;

const cell = ({ outcome, text }) => html`<td>${outcome !== "not tried" && sign(SURVIVAL_TONES[outcome] || "unknown")} ${text}</td>`;
const detail = (label, content) => content && html`<dt>${label}</dt><dd>${content}</dd>`;

const finding = ({ isFlaw, tag, sentence, advice, place, harm, event, groundText, scenario, patch, condition, cost, proof }) => html`<li><div>
  <p><b>${sentence}</b>${!isFlaw && html` <span class="tag">${tag}</span>`}</p>
  <dl>${detail("Where", place)}${detail("Harm", harm)}${detail("Event", event)}${detail("Ground", groundText)}
    ${detail("Scenario", scenario && html`<code>${scenario}</code>`)}${detail(isFlaw ? "Mend" : "Advice", advice)}
    ${detail("Patch", patch && html`<code>${patch.file}</code>${patch.text && html`<${Text} label="Patch ${patch.file}" text=${patch.text} />`}`)}
    ${detail("Only if", condition)}${detail("Cost", cost)}
    ${detail("Proof", proof && html`${sign(proof.helped ? "ok" : "unknown")} ${proof.text}`)}</dl></div></li>`;

export const Survival = ({ services, rows, findings, remarks, folder }) => html`<div class="survival stack">
  ${rows.length > 0 && html`<${Table} label="Services against faults" columns=${["Fault", ...services.map(name)]}>
    ${rows.map((row) => html`<tr><th scope="row">${row.title}</th>${row.cells.map(cell)}</tr>`)}<//>`}
  ${findings.length > 0 && html`<ol class="list">${findings.map(finding)}</ol>`}
  <div>${remarks.map(empty)}${empty(`The files are in ${folder}.`)}</div></div>`;
