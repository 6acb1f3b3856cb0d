// Chains of causes (chain.js of the report). The dialog shows that of what was clicked. Once the user steps through it,
// it moves beside the map, and the page travels to each step.

import { Component, createRef } from "./preact.min.js";
import { ask, mayChange, model, shown, span, toPresent, travel, update, whole } from "./model.js";
import { Asked, Card, Command, clock, empty, html, sign } from "./parts.js";
import { machines } from "./topology.js";

const ASK_AGAIN = 3000; // milliseconds; an answer about an old cluster may take a second of CPU
const PICTURE_DELAY = 0.11; // seconds after which the pictures show what has happened

// What can be asked about the thing that was chosen. A master stands for the roles that it holds, and any machine for
// the user's hosts on it.
export function subjectsOf({ object, machine, leader, inside }) {
  if (leader) return [`leader:${leader}`];
  if (object) return [object.replace("//", "/")];
  const found = machine && machines(shown(inside)).find((one) => one.name === machine);
  if (!found) return [];
  const leases = found.processes.filter(({ leads }) => leads).map(({ name }) => `leader:${name.replace(/-\d+$/, "")}`);
  const added = found.processes.filter((process) => process.added).map(({ name }) => name);
  return [...(found.pods ? [`Node/${machine}`] : []), ...(found.role === "leader" ? ["leader:store"] : []), ...leases, ...added];
}

function stepTo(chain, step) {
  const inside = (model.chosen?.inside ?? model.inside) || (whole().federation ? "hub" : "");
  const from = following() ? model.followed.from : model.past?.time;
  const view = model.view === "workloads" ? "workloads" : "cluster";
  update({ followed: { chain, step, from, inside, run: model.past?.run }, chosen: null, playing: false, inside, view });
  const { time } = chain.steps[step];
  if (time >= span().since) travel(time + PICTURE_DELAY);
}

// Goes back to the moment at which the user had asked.
function leave() {
  const { from } = model.followed;
  update({ followed: null });
  if (from === undefined) toPresent();
  else travel(from);
}

const following = () => model.followed && model.followed.run === model.past?.run && model.followed.inside === model.inside;

export const actingHost = () => following() && model.followed.chain.steps[model.followed.step].host;

// Give it a `key` that changes with `chain`.
class Steps extends Component {
  root = createRef();

  componentDidMount() {
    const { chain, step } = this.props;
    const sinceFirst = (time) => `+${(time - chain.steps[0].time).toFixed(2)} s`;
    const view = new ChainView(this.root.current, chain, { clock: sinceFirst, command: chain.command, onStep: (number) => stepTo(chain, number) });
    if (step === undefined) return;
    view.mark(step);
    // The dialog moves the focus when it closes, so this waits for a frame.
    requestAnimationFrame(() => {
      scrollTo(0, 0);
      view.focus();
    });
  }

  shouldComponentUpdate() {
    return false;
  }

  render() {
    return html`<div ref=${this.root}></div>`;
  }
}

const wordsOf = ({ headline, steps }) => [headline, ...steps.map(({ text }) => text)].join();

const TONES = { confirmed: "ok", redundant: "ok", found: "ok", withdrawn: "fail", undecided: "unknown" };

// `asked` is the headline that the panel shows now. A cluster that runs may have moved on since the replays.
function Verified({ result: { headline, corrected, replays, note, command }, asked }) {
  return html`
    ${corrected && html`<p class="verified-headline">Corrected: ${headline}</p>`}
    ${!corrected && headline !== asked && empty(`The replays are about this answer: ${headline}`)}
    ${replays.map(({ verdict, text }) => html`<p class="verified-line"><b>${sign(TONES[verdict])} ${verdict}</b> <span>${text}</span></p>`)}
    ${note && empty(note)}
    <${Command} text=${command} />`;
}

// Give it a `key` that changes with `body`. A result that comes late then finds its component gone, and is dropped.
class Verify extends Component {
  async verify() {
    if (this.state.isWorking) return;
    this.setState({ isWorking: true, result: null, error: "" });
    const outcome = await ask("verify", this.props.body).then((result) => ({ result }), (error) => ({ error: error.message }));
    if (!this.gone) this.setState({ isWorking: false, ...outcome });
  }

  componentWillUnmount() {
    this.gone = true;
  }

  // A button that is really disabled while it works would drop the focus.
  render({ headline }, { isWorking, result, error }) {
    return html`<div id="verifying">
      <div class="row"><button id="verify" disabled=${!mayChange()} aria-disabled=${Boolean(isWorking)} onClick=${() => this.verify()}>Verify</button>
        <span class="muted">${mayChange() ? "Replays the past without each root of this answer." : "This page is read-only."}</span></div>
      <div id="verified" role="status">
        ${isWorking && html`<p><progress aria-hidden="true"></progress> Replaying…</p>`}
        ${error && html`<p class="side tone-unknown">${error}</p>`}
        ${result && html`<${Verified} result=${result} asked=${headline} />`}
      </div></div>`;
  }
}

function Answer({ subject }) {
  if (shown().cluster?.gym) return empty("In the gym, finding the cause is your task.");
  const body = { id: subject, run: model.past?.run, at: model.past?.time };
  const show = (chain) => html`
    <${Steps} key=${wordsOf(chain)} chain=${chain} />
    <${Verify} key=${JSON.stringify(body)} body=${body} headline=${chain.headline} />`;
  return html`<${Asked} key=${subject} operation="why" body=${body} every=${model.past ? 0 : ASK_AGAIN} show=${show} />`;
}

export function Why({ chosen, subjects }) {
  const subject = subjects.includes(chosen.subject) ? chosen.subject : subjects[0];
  return html`<div id="why" class="stack">
    <div class="card-head"><h3>${subject.startsWith("leader:") && chosen.machine ? "Why it leads" : "Why"}</h3>${subjects.length > 1 && subjects.map((each) => html`
      <button aria-pressed=${each === subject} onClick=${() => update({ chosen: { ...chosen, subject: each } })}>${each.replace("leader:", "")}</button>`)}</div>
    <${Answer} subject=${subject} /></div>`;
}

export function FollowedChain() {
  if (!following()) return null;
  const { chain, step } = model.followed;
  const { time } = chain.steps[step];
  return html`<div onKeyDown=${(event) => event.key === "Escape" && leave()}>
    <${Card} id="followed" title="Step ${step + 1} of ${chain.steps.length}, at ${clock(time)}" tools=${html`<button class="quiet" onClick=${leave}>Close</button>`}>
      <${Steps} key=${chain} chain=${chain} step=${step} />
      ${time < span().since && html`<p class="side tone-unknown">The page has no picture of this moment, and shows a later one.</p>`}
    <//></div>`;
}
