// The view for a room: the map, the hosts' logs, what each side can do, and one sentence, in large type and without scrolling.

import { Component } from "./preact.min.js";
import { SPEEDS, control } from "./cluster_time.js";
import { Lesson, hasLesson, lessonShows } from "./lesson.js";
import { act, all, hasApi, mayChange, model, now, shown, strike, toPresent, update } from "./model.js";
import { clock, html, sign } from "./parts.js";
import { LargeSides } from "./sides.js";
import { jump, playOrPause } from "./slider.js";
import { StateTables, hasTables, shownHosts } from "./states.js";
import { Census, LiveMap } from "./topology.js";

// The latest fault or heal, or else a decision that has come after it.
function justHappened() {
  const events = all("event/").map(([, event]) => event).filter(({ type }) => ["strike", "heal", "step"].includes(type));
  const worded = events.map(({ time, type, text }) => ({ time, text: type === "strike" ? `Fault: ${text}` : text }));
  return [shown().latest, ...worded].filter(Boolean).reduce((one, other) => (other.time >= one.time ? other : one), { time: -1, text: shown().headline?.text });
}

const ago = (seconds) => (seconds < 0.0005 ? "Just now" : `${seconds.toFixed(seconds < 1 ? 3 : seconds < 20 ? 1 : 0)} s ago`);
const capital = (text = "") => text.replace(/^(over|[a-z]+ )/, (word) => word[0].toUpperCase() + word.slice(1));

function changeSpeed(by) {
  const speed = SPEEDS[SPEEDS.indexOf(model.live.time.speed) + by];
  if (speed) control("run", speed);
}

function cutLeader() {
  const leader = shown()[`member/${shown().headline?.leader}`]?.machine;
  if (leader) strike({ entry: { isolate: leader, for: "1h" } });
  else update({ notice: { tone: "fail", text: "The store has no leader that could be cut off." } });
}

// [key, its name on the screen, what it does, the function]
function keys() {
  const { time } = model.live;
  const ofTime = !time ? [
    [" ", "Space", model.past && !model.playing ? "play" : "pause", playOrPause],
    ["ArrowLeft", "←", "earlier", () => jump(-1)],
    ["ArrowRight", "→", "later", () => jump(1)],
    ["l", "L", "live", toPresent],
  ] : [
    [" ", "Space", time.stopped ? "run" : "stop", () => control(time.stopped ? "run" : "stop")],
    ["ArrowDown", "↓", "slower", () => changeSpeed(-1)],
    ["ArrowUp", "↑", "faster", () => changeSpeed(1)],
    ["ArrowRight", "→", "decision", () => control("step", "decision")],
    ["m", "M", "message", () => control("step", "message")],
    ["ArrowLeft", "←", "undo", () => control("back")],
  ];
  const ofFaults = [["c", "C", "cut leader", cutLeader], ["h", "H", "heal", () => act("heal")]];
  return [...(mayChange() || !time ? ofTime : []), ...(mayChange() ? ofFaults : []), ["Escape", "Esc", "leave", () => update({ view: "cluster" })]];
}

function onKey(event) {
  const isTyping = event.target.matches("input, textarea, select");
  if (model.chosen || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const found = keys().find(([key]) => key.toLowerCase() === event.key.toLowerCase());
  if (!found) return;
  event.preventDefault();
  if (!event.repeat) found[3]();
}

export class Projector extends Component {
  componentDidMount() {
    addEventListener("keydown", onKey);
  }

  componentWillUnmount() {
    removeEventListener("keydown", onKey);
  }

  render() {
    const { problem } = shown();
    const { time, text } = this.props.question ? { time: -1, text: this.props.question } : justHappened();
    const error = model.notice?.tone === "fail" ? model.notice.text : problem;
    const speed = model.live.time && (model.live.time.stopped ? "stopped" : model.live.time.speed === "max" ? "fastest" : `${model.live.time.speed} ×`);
    const hosts = shownHosts();
    const isWide = !hasApi() && hasTables(hosts);
    return html`<main class="projector ${isWide ? "wide-aside" : ""}">
      ${hasLesson() ? html`<${Lesson} />` : html`<p id="sentence" role="status">${error ? html`${sign("fail")} ${error}` : html`${time >= 0 && html`<span class="when">${ago(now() - time)}:</span> `}<bdi>${capital(text)}</bdi>`}</p>`}
      <div class="stage">${lessonShows("map") && html`<${LiveMap} fills />`}</div>
      <aside>${lessonShows("workers") && html`<${Census} />`}${lessonShows("logs") && html`<${StateTables} hosts=${hosts} />`}
        ${lessonShows("sides") && html`<${LargeSides} />`}</aside>
      <div class="keys" role="group" aria-label="Keys"><b id="time-now" class="nowrap">${model.live.time ? `${now().toFixed(3)} s, ${speed}` : clock(now())}</b>
        ${keys().map(([key, name, does, press]) => html`<button key=${key} onClick=${press}><kbd>${name}</kbd> ${does}</button>`)}</div>
    </main>`;
  }
}
