// The bar of a lesson: the sentence of this stop, its question, and which parts of the projector's view go with it.
// A lesson is any scenario that the cluster plays (simulation/server/playing.py).

import { Component } from "./preact.min.js";
import { control } from "./cluster_time.js";
import { Happened } from "./happened.js";
import { ask, mayChange, model, update } from "./model.js";
import { html, sign } from "./parts.js";

/**
 * @typedef {object} Stop
 * @property {number} time
 * @property {string} text
 * @property {string} title
 * @property {number} count of all stops
 * @property {number | null} gap seconds until the next one
 * @property {string[]} [lines]
 * @property {string[]} [faults] that end a step of a finding
 * @property {string[]} [ask]
 * @property {string} [answer]
 * @property {string[]} [show]
 * @property {string} [outcome] of the scenario, if this is its verdict
 * @typedef {{said: Stop[], leftAt: number | null, problem: string}} Play
 * @typedef {{title: string, begin: () => unknown}} Following
 */

const SPEEDS = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50];
// The most real seconds from one stop to the next. The steps of a finding are many, and have their own words.
const [WATCHING, STEPPING] = [4, 1];

const own = {
  /** @type {Map<number, string>} the class's predictions, by the number of the stop */
  picks: new Map(),
  // Several sentences may have the same time. So many of those at `time` have been read.
  cursor: { time: -1, passed: 0 },
  showsAll: false,
  /** @type {Play | null} stands in for the cluster's while that goes back */
  held: null,
};

/** What only the static page has. It fills this in. */
export const ofSite = {
  /** @type {() => Following | undefined} */
  following: () => undefined,
  /** @type {() => unknown} */
  Tools: () => null,
};

export function forgetLesson() {
  Object.assign(own, { picks: new Map(), cursor: { time: -1, passed: 0 }, showsAll: false, held: null });
}

/** @returns {Play | undefined} */
const played = () => own.held ?? model.live.steering?.play;

export const hasLesson = () => Boolean(played()?.said.length);

/** Returns the sentences up to the one that is shown. */
function read() {
  const said = played()?.said ?? [];
  const time = said.at(-1)?.time;
  const first = said.findIndex((stop) => stop.time === time);
  return said.slice(0, first + 1 + (own.cursor.time === time ? own.cursor.passed : 0));
}

const hasLeft = () => (played()?.leftAt ?? null) !== null;
const isAt = (/** @type {Stop} */ stop) => model.live.time?.stopped && model.live.steering?.now === stop.time;
const statedParts = () => read().findLast((stop) => stop.show?.length)?.show;

/** @param {string} part */
export const lessonShows = (part) => own.showsAll || hasLeft() || (statedParts()?.includes(part) ?? true);

/** @param {Stop} stop */
function speedAfter({ gap, lines }) {
  const most = lines ? STEPPING : WATCHING;
  return String(SPEEDS.find((speed) => (gap ?? 0) / speed <= most) ?? "max");
}

// If this fails, so does the step that follows, which says why.
const startClients = () => ask("clients", { on: true }).catch(() => {});

async function next() {
  const stops = read();
  const stop = stops.at(-1);
  if (!stop || own.held || hasLeft()) return;
  const said = played()?.said ?? [];
  if (stops.length < said.length) return readUpTo(stops.length, said);
  if (stops.length === stop.count) return ofSite.following()?.begin();
  if (!model.live.time.stopped) return control("run", "max");
  if (statedParts()?.includes("sides") && !model.live.clients) await startClients();
  await control("run", speedAfter(stop));
}

/**
 * @param {number} index
 * @param {Stop[]} said
 */
function readUpTo(index, said) {
  const { time } = said[index];
  own.cursor = { time, passed: index - said.findIndex((stop) => stop.time === time) };
  update();
}

/** Goes to the sentence before this one, or to this one if the cluster has moved on from it. */
async function back() {
  const [play, stops] = [played(), read()];
  const stop = stops.at(-1);
  if (!play || !stop || own.held) return;
  const isThere = isAt(stop) && !hasLeft();
  const index = stops.length - (isThere ? 2 : 1);
  if (index < 0) return;
  const { time } = stops[index];
  readUpTo(index, stops);
  if (isThere && time === stop.time) return;
  own.held = { said: stops.slice(0, index + 1), leftAt: null, problem: "" };
  await returnTo(own.held.said);
  own.held = null;
  update();
}

/**
 * Takes the cluster back to the last of these stops. What its clients have got is known only to a page that has
 * watched them. The static page does so when it repeats its inputs. The live page has to play that part again.
 * @param {Stop[]} stops
 */
async function returnTo(stops) {
  const withClients = model.live.page.static ? -1 : stops.findIndex((stop) => stop.show?.includes("sides"));
  const [first, ...later] = stops.slice(withClients);
  if (!(await control("back", String(first.time)))) return;
  await arrival(({ now }) => now === first.time);
  if (later.length > 0) await startClients();
  for (let count = stops.length - later.length; count < stops.length; count = model.live.steering.play.said.length) {
    if (!(await control("run", "max"))) return;
    if (!(await arrival(({ play }) => play.said.length > count))) return;
  }
}

/**
 * The answer to a request comes before the state that belongs to it. Returns whether that has come.
 * @param {(steering: {now: number, play: Play}) => boolean} holds
 */
async function arrival(holds) {
  const hasArrived = ({ steering, problem } = model.live) =>
    steering?.play?.leftAt === null && !problem && holds(steering);
  for (let looks = 0; looks < 250 && !hasArrived(); looks += 1) await new Promise((done) => setTimeout(done, 20));
  return hasArrived();
}

/** @param {number} choice */
function pick(choice) {
  const stops = read();
  const answer = stops.at(-1)?.ask?.[choice];
  if (answer === undefined || hasLeft()) return;
  own.picks.set(stops.length, answer);
  update();
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  const target = /** @type {Element} */ (event.target);
  if (model.chosen || !mayChange() || event.ctrlKey || event.metaKey || event.altKey) return;
  if (target.matches("input, textarea, select")) return;
  // Enter belongs to what has the keyboard's focus. A button that was merely clicked keeps the focus too.
  const isTaken = target.matches(":is(button, a, summary, [tabindex]):not(.lesson-answer)") && target !== clicked;
  const isNext = event.key === "PageDown" || (event.key === "Enter" && !isTaken);
  const press = isNext
    ? next
    : event.key === "PageUp"
      ? back
      : /^[1-6]$/.test(event.key) && (() => pick(+event.key - 1));
  if (!press) return;
  event.preventDefault();
  if (!event.repeat) press();
}

/** @type {Element | null} */
let clicked = null;
const onPointer = () => {
  clicked = document.activeElement;
};

/** @param {{question?: Stop, picked?: string}} props */
function Reveal({ question, picked }) {
  const { answer } = question ?? {};
  if (!answer && !picked) return null;
  const tone = !answer || !picked ? "plain" : picked === answer ? "ok" : "fail";
  const prediction =
    picked && html`${tone === "ok" ? "Right, as you predicted" : "You predicted"}: <b><bdi>${picked}</bdi></b> `;
  return html`<p id="lesson-reveal" class="is-${tone}">${tone !== "plain" && sign(tone)} ${prediction}
    ${answer && tone !== "ok" && html`<span>The answer: <b><bdi>${answer}</bdi></b></span>`}</p>`;
}

/** @param {{answers: string[], picked?: string}} props */
const Question = ({ answers, picked }) => html`<div class="lesson-answers" role="group" aria-label="Your prediction">
  ${answers.map(
    (
      answer,
      choice,
    ) => html`<button class="lesson-answer" aria-pressed=${answer === picked} onClick=${() => pick(choice)}>
      <kbd>${choice + 1}</kbd> <bdi>${answer}</bdi></button>`,
  )}</div>`;

/** @param {{stops: Stop[]}} props */
function Sentence({ stops }) {
  const number = stops.length;
  const { text, lines = [], faults = [], ask: answers = [], outcome } = stops[number - 1];
  const tone = outcome && ({ holds: "ok", violated: "fail" }[outcome] ?? "unknown");
  return html`
    <${Reveal} question=${stops.at(-2)} picked=${own.picks.get(number - 1)} />
    <p id="said" role="status">${tone && sign(tone)} <bdi>${text}</bdi></p>
    <ul id="lesson-lines">${lines.map((line) => html`<li><bdi>${line}</bdi></li>`)}
      ${faults.map((line) => html`<li class="is-fault"><bdi>${line}</bdi></li>`)}</ul>
    ${answers.length > 0 && html`<${Question} answers=${answers} picked=${own.picks.get(number)} />`}`;
}

/** @param {{stops: Stop[]}} props */
function Buttons({ stops }) {
  const stop = stops[stops.length - 1];
  const disabled = !mayChange() || Boolean(own.held);
  if (hasLeft()) {
    return html`<button id="lesson-return" class="primary" title="Page Up" disabled=${disabled} onClick=${back}>Return to step ${stops.length}</button>`;
  }
  const isLast = stops.length === stop.count;
  const following = isLast ? ofSite.following() : undefined;
  return html`
    <button id="lesson-back" title="Page Up" disabled=${disabled || (stops.length === 1 && isAt(stop))} onClick=${back}>Back</button>
    <button id="lesson-next" class="primary" title=${following?.title ?? "Enter or Page Down"}
      disabled=${disabled || (isLast && !following)} onClick=${next}>${following ? "Next lesson" : "Next"}</button>`;
}

function ShowAll() {
  if (!statedParts() || hasLeft()) return null;
  const toggle = () => {
    own.showsAll = !own.showsAll;
    update();
  };
  return html`<button id="lesson-all" class="quiet" onClick=${toggle}>${own.showsAll ? "Show less" : "Show all"}</button>`;
}

export class Lesson extends Component {
  componentDidMount() {
    addEventListener("keydown", onKey);
    addEventListener("pointerup", onPointer);
  }

  componentWillUnmount() {
    removeEventListener("keydown", onKey);
    removeEventListener("pointerup", onPointer);
  }

  render() {
    const stops = read();
    const stop = stops.at(-1);
    if (!stop) return null;
    const isAside = hasLeft() || (model.live.time?.stopped && !isAt(stop) && !own.held);
    // The steps of a finding end with a verdict, which says the same.
    const problem = (hasLeft() || !(stop.lines || stop.outcome)) && played()?.problem;
    return html`<section id="lesson" class=${model.live.time?.stopped || hasLeft() ? "" : "is-moving"} aria-label="Lesson">
      <div class="lesson-words">
        ${!hasLeft() && html`<${Sentence} stops=${stops} />`}
        ${hasLeft() && html`<p id="lesson-left" class="muted">You have left the scenario's path. Its timeline goes on, without its choices and words.</p>`}
        ${isAside && html`<p id="lesson-happened" role="status"><${Happened} /></p>`}
        ${model.view === "projector" && model.live.warning && html`<p id="warning">${sign("unknown")} ${model.live.warning}</p>`}
        ${problem && html`<p id="lesson-problem">${sign("fail")} The scenario has ended: <bdi>${problem}</bdi></p>`}
      </div>
      <div class="lesson-steps">
        <div class="row"><b id="lesson-count" title=${stop.title}>${stops.length} of ${stop.count}</b><${Buttons} stops=${stops} /></div>
        <div class="row"><${ShowAll} /><${ofSite.Tools} /></div>
      </div>
    </section>`;
  }
}
