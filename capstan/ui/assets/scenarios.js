// The scenario that clicks have made, the shipped ones, and their runs.

import { act, byName, mayChange, model, toPresent, travel, update } from "./model.js";
import { Checks, Judged } from "./checks.js";
import { Asked, Card, Command, Filter, Text, empty, html, matches, sign } from "./parts.js";
import { SURVIVAL_TONES, Survival } from "./survive.js";

const TONES = { holds: "ok", violated: "fail", failed: "fail", stopped: "down", ...SURVIVAL_TONES };

export const runs = () => Object.keys(model.live).filter((key) => key.startsWith("run/")).map((key) => model.live[key]).sort((a, b) => b.changed - a.changed);
export const reportLink = (run, file, text) => run.report && html`<a class="button" href="/reports/${run.id}/${file}.html" target="_blank" rel="noopener">${text}</a>`;
export const stopButton = (run) => html`<button class="stop" disabled=${!mayChange()} onClick=${() => act("stop", { id: run.id })}>Stop</button>`;

function Start({ id = "", worlds = ["sim", "proc"] }) {
  const start = (world, on) => async () => {
    if (!(await act("run", { id, name: model.name, seed: model.seed === "" ? null : Number(model.seed), world, on }))) return;
    toPresent();
    update({ view: on ? "cluster" : "runs" });
    scrollTo(0, 0);
  };
  const button = (world, on, text) => worlds.includes(world) && html`
    <button class="run-${on ? "here" : world}" disabled=${!mayChange()} onClick=${start(world, on)}>${text}</button>`;
  return html`<div class="row">
    ${button("sim", false, "Run in the simulator")}${button("proc", false, "On new processes")}${button(model.live.time ? "sim" : "proc", true, "On this cluster")}
    <label>Seed <input type="number" min="0" placeholder="own" value=${model.seed} onInput=${(event) => update({ seed: event.target.value })} /></label>
  </div>`;
}

export function Draft() {
  const { clicks = [], text, byRole, ofMasters, worlds } = model.live.draft || {};
  if (!clicks.length) return html`<${Card} title="What you did">${empty("Nothing yet. Each fault and each change that you click becomes an entry of a scenario, which you can save here and run again.")}<//>`;
  const forget = (id, label, what) => html`<button class="quiet" disabled=${!mayChange()} aria-label="${label} ${what}" onClick=${() => act("forget", { id })}>${label}</button>`;
  return html`<div class="columns even">
    <div class="stack">
      <${Card} id="draft" title="Keep it, and do it again">
        <${Judged} />
        <div class="row"><label>Name <input id="name" value=${model.name} onInput=${(event) => update({ name: event.target.value })} /></label>
          <button id="save" class="primary" disabled=${!mayChange()} onClick=${() => act("save", { name: model.name })}>Save the file</button></div>
        <${Start} worlds=${worlds} />
      <//>
      <${Card} title="What you did" tools=${forget("", "Remove all", "entries")}><ol class="list">${clicks.map((click, n) => html`
        <li><span class="tag">${n + 1}</span><div><b>${click.text}</b><${Command} text=${click.command} /></div>${forget(String(n), "Remove", click.text)}</li>`)}
      </ol><//>
      <${Checks} />
    </div>
    <${Card} title="The file">${ofMasters && empty(byRole ? "Masters are named by their roles: in the next run another one may lead."
      : "Masters keep their names, because no single role fits each of them for the whole file.")}
      <${Text} id="yaml" label="The scenario" text=${text.replace(/^name: .*/m, () => `name: ${model.name}`)} /><//>
  </div>`;
}

async function replay(run) {
  await travel(0, run.id);
  if (model.past?.run !== run.id) return;
  await travel(model.past.span.timeline[0] + 0.05);
  update({ view: "cluster", notice: null });
}

const checkRow = ({ check, subject, said, expected, as_expected: asExpected, summary }) => html`<li>
  ${sign(asExpected ? "ok" : said === "unknown" ? "unknown" : "fail")}
  <div><b>${check}</b>: ${said}${expected === "ok" ? "" : asExpected ? ", as expected" : `, but ${expected} was expected`}${subject && html` <span class="tag">${subject}</span>`}${empty(summary)}</div></li>`;

const WHEN = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });

const Result = ({ run }) => html`
  <p class="outcome">${sign(TONES[run.outcome] || "unknown")} <b>${run.outcome}</b> ${run.reason}</p>
  ${run.survival && html`<${Survival} ...${run.survival} />`}
  ${run.atRisk && html`<p class="side">${run.atRisk}</p>`}
  ${run.checks?.length > 0 && html`<ul class="list results">${run.checks.map(checkRow)}</ul>`}${run.caveats?.map(empty)}
  <div class="row">${run.outcome === "running" && stopButton(run)}
    ${run.recorded && html`<button class="primary replay" onClick=${() => replay(run)}>Replay on the map</button>${reportLink(run, "report", "Report")}`}
    ${run.recorded && run.parent && reportLink(run, "comparison", "Compare both futures")}</div>
  ${!run.folder && html`<details open=${run.outcome !== "holds" && !run.survival}><summary>Steps and output</summary><${Text} label="Steps" fromEnd text=${run.lines.join("\n")} /></details>`}
  <${Command} text=${run.command} />`;

const foundRow = (run) => html`<details key=${run.id} class="found">
  <summary>${sign(TONES[run.outcome] || "unknown")} <b>${run.outcome}</b> ${run.title}<small>${run.folder}, ${WHEN.format(run.changed * 1000)}</small></summary>
  <div class="stack"><${Result} run=${run} /></div></details>`;

// The runs that commands have left in the folder. `more` are too old to be listed.
function Found({ more }) {
  const found = runs().filter((run) => run.folder);
  if (!found.length && runs().length) return null;
  return html`<${Card} id="found" title="Runs in this folder"><div>${found.map(foundRow)}</div>
    ${more > 0 && empty(`Older runs that are not listed: ${more}.`)}
    ${!found.length && empty("None yet. Start your scenario or a shipped one. In a simulated run you can go back to any moment, and go on differently from there.")}<//>`;
}

const scenarioRow = (s) => html`<details key=${s.name} class="shipped"><summary>${s.title} <span class="muted">${s.name}</span></summary>
  <p>${s.teaches}</p><${Start} id=${s.name} worlds=${s.worlds} /></details>`;

function shipped(scenarios) {
  const found = scenarios.filter((s) => matches("scenarios", `${s.name} ${s.title} ${s.teaches} ${s.group}`));
  return html`<div>${[...new Set(found.map((s) => s.group))].sort(byName).map((group, n) => {
    const own = found.filter((s) => s.group === group);
    return html`<details key=${group} class="group" open=${n === 0 || Boolean(model.filters.scenarios)}>
      <summary><b>${group}</b> <span class="tag">${own.length}</span></summary>${own.map(scenarioRow)}</details>`;
  })}</div>`;
}

export const Runs = () => html`<div class="columns even">
  <div class="stack" id="runs">${runs().filter((run) => !run.folder).map((run) => html`<${Card} key=${run.id} title=${run.title}><${Result} run=${run} /><//>`)}
    <${Asked} operation="find-runs" every=${2000} show=${({ more }) => html`<${Found} more=${more} />`} /></div>
  <${Card} id="shipped" title="Shipped scenarios" tools=${html`<${Filter} what="scenarios" />`}><${Asked} operation="catalogue" show=${shipped} /><//>
</div>`;
