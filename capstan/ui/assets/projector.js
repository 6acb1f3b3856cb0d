// The view for a room: the map, the hosts' logs, what each side can do, and one sentence, in large type and without scrolling.

import { cutOff, cutsByChoice, heal, steering } from "./choices.js";
import { ChosenRequests } from "./chosen_requests.js";
import { SPEEDS, control } from "./cluster_time.js";
import { Happened, Refusal } from "./happened.js";
import { hostTrays } from "./host_choices.js";
import { Lesson, hasLesson, lessonShows } from "./lesson.js";
import { hasApi, mayChange, model, now, onlyAdded, shown, strike, toPresent, update } from "./model.js";
import { clock, exactClock, html } from "./parts.js";
import { LargeSides } from "./sides.js";
import { jump, playOrPause } from "./slider.js";
import { StateTables, hasTables, shownHosts } from "./states.js";
import { Keys, STEP_KEYS } from "./step_keys.js";
import { Census, LiveMap } from "./topology.js";
import { UnderWay } from "./under_way.js";

function changeSpeed(by) {
  const value = (text) => (text === "max" ? Infinity : Number(text));
  const present = value(model.live.time.speed); // a lesson has speeds of its own
  const speed = by > 0 ? SPEEDS.find((each) => value(each) > present) : SPEEDS.findLast((each) => value(each) < present);
  if (speed) control("run", speed);
}

const ownLeader = () => shownHosts().find(({ view, halted }) => !halted && view.fields.some(({ text }) => text === "leader"))?.name;

function cutLeader() {
  const leader = onlyAdded() ? ownLeader() : shown().headline?.leader;
  const refusal = onlyAdded() ? "No host shows the role leader, so cut one off at its card." : "The store has no leader that could be cut off.";
  if (!leader) update({ notice: { tone: "unknown", isRefusal: true, text: refusal } });
  else if (cutsByChoice()) cutOff(leader);
  else strike({ entry: { isolate: shown()[`host/${leader}`].machine, for: "1h" } });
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
    ...STEP_KEYS,
  ];
  const ofFaults = [["c", "C", "cut leader", cutLeader], ["h", "H", "heal", () => heal()]];
  return [...(mayChange() || !time ? ofTime : []), ...(mayChange() ? ofFaults : []), ["Escape", "Esc", "leave", () => update({ view: "cluster" })]];
}

// A store alone that is whole has nothing to say about its sides, and the messages need the room.
const needsSides = ({ sides = [], clients, healed }) => hasApi() || !steering() || sides.length > 1 || clients || healed || hasLesson();

export function Projector() {
  const speed = model.live.time && (model.live.time.stopped ? "stopped" : model.live.time.speed === "max" ? "fastest" : `${model.live.time.speed} ×`);
  const hosts = shownHosts();
  const isWide = !hasApi() && (hasTables(hosts) || Boolean(steering() && lessonShows("messages")));
  const sides = lessonShows("sides") && needsSides(shown()) && html`<${LargeSides} />`;
  return html`<main class="projector ${isWide ? "wide-aside" : ""}"><${Keys} keys=${keys} />
    ${hasLesson() ? html`<${Lesson} /><p id="refusal" role="status"><${Refusal} /></p>` : html`<p id="sentence" role="status">${Refusal() || html`<${Happened} />`}</p>`}
    <div class="stage">${lessonShows("map") && html`<${LiveMap} fills showsMessages=${lessonShows("messages")} tray=${lessonShows("controls") ? hostTrays() : null} />`}</div>
    <aside>${lessonShows("workers") && html`<${Census} />`}${lessonShows("logs") && html`<${StateTables} hosts=${hosts} />`}
      ${hasApi() && sides}${lessonShows("messages") && html`<${UnderWay} />`}${lessonShows("requests") && html`<${ChosenRequests} />`}${!hasApi() && sides}</aside>
    <div class="keys" role="group" aria-label="Keys"><b id="time-now" class="nowrap" aria-busy=${model.isStepping}>${model.live.time ? `${exactClock(now())}, ${speed}` : clock(now())}</b>
      ${keys().map(([key, name, does, press]) => html`<button key=${key} onClick=${press}><kbd>${name}</kbd> ${does}</button>`)}</div>
  </main>`;
}
