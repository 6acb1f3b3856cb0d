// The frame of the page: views, the headline, "Heal all", the last click's command, and the slider.

import { render } from "./preact.min.js";
import { cutOff, cutsByChoice, heal, steering } from "./choices.js";
import { Cluster } from "./cluster.js";
import { TimeControls } from "./cluster_time.js";
import { Dialog } from "./dialog.js";
import { Chooser, Federation } from "./federation.js";
import { Lesson, hasLesson } from "./lesson.js";
import { Logs } from "./logs.js";
import { all, begin, hasApi, mayChange, mayStrike, model, now, onlyAdded, shown, shownRun, showsFederation, travel, update, whole } from "./model.js";
import { Overview } from "./overview.js";
import { Command, Lasting, Strike, clock, html, name, sign } from "./parts.js";
import { Projector } from "./projector.js";
import { Draft, Runs, reportLink, runs, stopButton } from "./scenarios.js";
import { Slider } from "./slider.js";
import { Tables } from "./topology.js";
import { Workloads } from "./workloads.js";

// Without a server there are no runs and no other clusters, but lessons, a prompt and links.
const Static = "static" in document.documentElement.dataset && await import("./static.js");

const VIEWS = {
  cluster: ["Cluster", () => html`<${showsFederation() ? Federation : Cluster} Prompt=${Static?.Prompt} />`],
  projector: ["Projector", Projector],
  workloads: ["Workloads", Workloads],
  tables: ["Links and processes", Tables],
  logs: ["Logs", Logs],
  ...(Static ? { files: ["Your files", Static.Files] } : { draft: ["Your scenario", Draft], runs: ["Runs", Runs], overview: ["All clusters", Overview] }),
};
const OF_A_MOMENT = ["cluster", "workloads", "tables"];

const hasView = (view) => view !== "workloads" || hasApi();
const currentView = () => (hasView(model.view) ? model.view : "cluster");

const summary = () => (showsFederation() ? whole().federation : shown()).headline;

function Header() {
  const { page, draft } = model.live;
  const faults = all("fault/", model.live).length;
  const clicks = draft?.clicks.length;
  return html`<header>
    <h1><img src="assets/icon.svg" alt="" width="26" height="26" /><span class="product">Capstan</span><span class="muted">${name(page?.cluster)}</span></h1>
    <nav aria-label="Views">${Object.entries(VIEWS).filter(([view]) => hasView(view)).map(([view, [title]]) => html`
      <button id="view-${view}" aria-current=${view === currentView() ? "page" : null} onClick=${() => update({ view })}>
        ${title}${view === "draft" && clicks > 0 && html` <span class="tag">${clicks}</span>`}</button>`)}</nav>
    ${Static && html`<${Static.Share} />`}
    ${page?.readOnly ? html`<span class="tag">read-only</span>` : html`
      <button id="heal-all" class=${faults ? "heal" : ""} disabled=${!mayChange()} onClick=${() => heal()}>Heal all${faults ? ` (${faults})` : ""}</button>`}
  </header>`;
}

function whenFaultsEnd(faults) {
  const own = faults.filter((fault) => fault.origin === "this page").length;
  const chosen = faults.filter((fault) => fault.origin === "a choice").length;
  const others = faults.length - own - chosen;
  const which = !own && !chosen ? (others === 1 ? "This fault is" : "These faults are") : others === 1 ? "One fault is" : `${others} faults are`;
  return [
    own > 0 && `Your faults heal when their time is up, or ${model.live.page.grace} s after you close this page.`,
    chosen > 0 && "A choice lasts until you heal or undo it.",
    others > 0 && `${which} not from this page: closing it does not heal ${others === 1 ? "that" : "those"}, but Heal all does.`,
  ].filter(Boolean).join(" ");
}

// A line below the headline, and the buttons for what comes next.
function advice() {
  const { headline, cluster, silence } = shown();
  const faults = all("fault/").map(([, fault]) => fault);
  const leader = shown()[`member/${headline?.leader}`]?.machine;
  const clicks = !Static && !model.past && model.live.draft?.clicks.length > 0;
  const first = showsFederation() && whole().federation.clusters[1]?.name;
  const host = onlyAdded() && all("host/").length > 1 && all("host/")[0][0];
  const [id, fault, label] = first ? ["cut-member", { partition: ["cluster:hub", `cluster:${first}`] }, `Cut ${first} from the hub`]
    : host ? ["cut-host", { isolate: host }, `Cut ${host} off`] : ["cut-leader", { isolate: leader }, "Cut the leader off"];
  const cut = (first || host || leader) && !faults.length && mayStrike() && (cutsByChoice()
    ? html`<button id=${id} class="primary" onClick=${() => cutOff(host || headline.leader)}>${label}</button>`
    : html`<${Lasting} /><${Strike} id=${id} class=${clicks ? "" : "primary"} fault=${fault}>${label}<//>`);
  if (model.awaited) return ["The other future is being simulated…"];
  if (model.past?.run && mayStrike()) {
    return ["Strike at any moment, and the run goes on differently from there.", faults.length ? html`<${Strike} entry=${{ heal: null }}>Heal at this moment<//>` : cut];
  }
  if (model.past) return [`This is how it was at ${clock(now())}.${model.live.time && !model.past.run ? " Go back to it, and you can choose otherwise." : ""}`];
  const here = runs().find((run) => run.outcome === "running" && run.on === cluster?.name);
  if (here) return [`${here.title}: ${here.lines.at(-1) || ""}`, stopButton(here)];
  if (headline && cluster.gym) return [silence || "In the gym this page shows symptoms, and not their cause. Check also finds those that it cannot see."];
  if (!headline || !mayChange()) return [silence];
  const keep = clicks && html`<button id="keep" class="primary" onClick=${() => update({ view: "draft" })}>Keep as a scenario</button>`;
  const holding = steering()?.holdsAll && "All messages wait until you deliver them.";
  const text = holding || (!Static && whenFaultsEnd(faults)) || (cluster.simulated ? "This cluster is simulated. Break something, stop its time, or go back."
    : "These are real processes. Break something, and see what they do.");
  return [silence || text, html`${cut}${keep}`];
}

function Headline() {
  const [headline, { problem }] = [summary(), whole()];
  const { tone, text } = model.lost || problem ? { tone: "down", text: model.lost || problem } : headline || { tone: "down", text: "Connecting…" };
  const [line, buttons] = model.lost ? [] : advice();
  return html`<div class="headline tone-${tone}"><div><p id="headline">${sign(tone)} ${text}</p><p>${line}</p></div><div class="row">${buttons}</div></div>`;
}

function Futures() {
  const run = shownRun();
  if (!run) return null;
  const second = run.parent ? run : runs().find((other) => other.parent === run.id && other.recorded);
  const button = (id, text) => html`<button aria-pressed=${id === run.id} onClick=${() => travel(now(), id)}>${text}: ${model.live[`run/${id}`]?.outcome}</button>`;
  return html`<div class="card-head" id="futures"><p><span class="tag tag-step">replay</span> ${run.title}</p>
    ${second ? html`<span class="muted">The same until ${clock(second.sameUntil)}</span>
      ${button(second.parent, "First future")}${button(second.id, "Other future")}${reportLink(second, "comparison", "Compare")}` : reportLink(run, "report", "Report")}
  </div>`;
}

// Good news goes when its animation ends, which waits for the pointer and the focus to leave. An error stays.
function Notice() {
  const { notice } = model;
  const dismiss = () => model.notice === notice && update({ notice: null });
  return html`<div role="status">${notice && html`<div id="notice" key=${notice} class="tone-${notice.tone}" onAnimationEnd=${dismiss}>
    <p>${sign(notice.tone)} ${notice.text}</p><${Command} text=${notice.command} />
    <button class="quiet" onClick=${dismiss}>Dismiss</button></div>`}</div>`;
}

function Page() {
  const { lost, spoken } = model;
  const view = currentView();
  const ofAMoment = OF_A_MOMENT.includes(view);
  if (Static && Static.asksConsent()) return html`<${Header} /><main class="stack"><${Static.Consent} /></main>`;
  if (view === "projector" && !lost && (!Static || shown().headline || hasLesson())) return html`<${Projector} /><${Dialog} />`;
  return html`<${Header} />
    <main class="stack">
      ${Static && (ofAMoment || view === "projector") && !lost && html`<${Static.Top} />`}
      ${ofAMoment && !lost && hasLesson() && html`<div class="card"><${Lesson} /></div>`}
      ${((ofAMoment && (!Static || shown().headline) && (!hasLesson() || model.past)) || lost) && html`<${Futures} /><${Headline} />`}
      ${!lost && (ofAMoment || view === "logs") && html`<${Chooser} />`}
      ${!lost && view !== "projector" && (!ofAMoment || shown().headline) && html`<${VIEWS[view][1]} />`}
      ${Static && !lost && ofAMoment && !shown().headline && model.live.transcript && html`<${Static.Prompt} />`}
      <p class="spoken" role="status">${spoken}</p>
    </main>
    <footer>
      <${Notice} />
      <${TimeControls} />
      <${Slider} />
    </footer>
    <${Dialog} />`;
}

const draw = () => render(html`<${Page} />`, document.getElementById("page"));

// Screen readers get the headline at most once a second.
setInterval(() => summary()?.text !== model.spoken && update({ spoken: summary()?.text }), 1000);
begin(draw, Object.keys(VIEWS), Static?.connection);
