// The messages under way, each with what can be done to it: as a list, and as buttons on the map.

import { Component, createRef } from "./preact.min.js";
import { comesFirst, isFollowed, makeChoice, mayChoose, steering, underWay } from "./choices.js";
import { model, shown, update } from "./model.js";
import { Text, empty, html } from "./parts.js";

const MOST_WITH_BRIEF = 5; // messages; a longer list has one line for each

/** @type {[action: string, label: string, title: string][]} */
const FATES = [
  ["deliver", "Deliver", "It arrives now"],
  ["hold", "Hold", "It waits until you deliver it"],
  ["duplicate", "Repeat", "A copy of it waits until you deliver that"],
  ["loss", "Drop", "It is lost"],
];

/** The newest come first, since a reply is what a user looks for next. */
function listedMessages() {
  const messages = underWay().reverse();
  const others = messages.filter((message) => !comesFirst(message));
  return [...messages.filter(comesFirst), ...(model.showsAllMessages ? others : [])];
}

/** The name, the direction and the brief of a message, which opens to its whole body. */
export const Message = ({ message: { name, kind, from, to, brief, body }, children }) => html`<details>
  <summary title=${`${name}\n${brief}`.trim()}><span class="message-name"><b><bdi>${MapModel.kindInWords(kind)}</bdi></b> <bdi>${from} → ${to}</bdi> ${children}</span>
    <bdi class="message-brief">${brief || "\u00a0"}</bdi></summary>
  <${Text} label="Body of ${name}" text=${`${name}\n${body}`} />
</details>`;

function Row({ message }) {
  const { name, held } = message;
  const fate = ([action, label, title]) => html`<button data-does=${action} title=${title} aria-label="${label} ${name}"
    disabled=${!mayChoose() || (action === "hold" && held)} onClick=${() => makeChoice(`${action}: ${name}`)}>
    ${action === "hold" && held ? "Held" : label}</button>`;
  return html`<li class="message ${isFollowed(message) ? "is-followed" : ""}" data-message=${name}>
    <${Message} message=${message} /><span class="fates">${FATES.map(fate)}</span></li>`;
}

// A message and its copy have the same name.
function Rows({ messages }) {
  const keys = messages.map(
    ({ name }, n) => `${name} ${messages.slice(0, n).filter((each) => each.name === name).length}`,
  );
  return html`<ul class="messages ${messages.length > MOST_WITH_BRIEF ? "is-long" : ""}">
    ${messages.map((message, n) => html`<${Row} key=${keys[n]} message=${message} />`)}</ul>`;
}

/** While the time runs, new messages would push the rows away from under the pointer. So they wait until it leaves. */
class SteadyRows extends Component {
  root = createRef();
  newest = Infinity;
  newestDrawn = Infinity;

  // New messages come at the top, where a list that is scrolled would hide them.
  componentDidUpdate() {
    if (this.newest > this.newestDrawn) this.root.current.parentElement.scrollTop = 0;
    this.newestDrawn = this.newest;
  }

  render() {
    const { messages } = this.props;
    const point = (isInside) => () => {
      this.isPointedAt = isInside;
      update();
    };
    if (!this.isPointedAt || model.live.time.stopped || !messages.some(({ order }) => order <= this.newest))
      this.newest = Math.max(...messages.map(({ order }) => order));
    return html`<div ref=${this.root} onPointerEnter=${point(true)} onPointerLeave=${point(false)}>
      <${Rows} messages=${messages.filter(({ order }) => order <= this.newest)} /></div>`;
  }
}

function Folded({ listed }) {
  const { messages, count } = steering();
  const foldable = messages.filter((message) => !comesFirst(message)).length;
  const toggle = () => update({ showsAllMessages: !model.showsAllMessages });
  return html`
    ${foldable > 0 && html`<button id="other-messages" class="quiet" onClick=${toggle}>${model.showsAllMessages ? "Fold" : "Show"} ${foldable} of other components</button>`}
    ${count > messages.length && empty(`${count - messages.length} more are not listed.`)}
    ${!count && !listed && empty(steering().isSlow ? "None. Step to the next message, or time a host out." : "Stop the time or hold them back, and you can read each.")}`;
}

export function UnderWay() {
  if (!steering()) return null;
  const { holdsAll, count, isSlow } = steering();
  const messages = listedMessages();
  const switchHolding = () => makeChoice(() => `${steering()?.holdsAll ? "heal" : "hold"}: messages`);
  return html`<section id="under-way" class=${isSlow || count > 0 || holdsAll ? "is-open" : ""} aria-label="Messages under way">
    <div class="card-head"><h2>Messages${count > 0 && ` (${count})`}</h2>
      <button id="hold-all" aria-pressed=${holdsAll} disabled=${!mayChoose()} onClick=${switchHolding}
        title="While this is on, a message arrives only when you deliver it">Hold all messages</button>
      <button id="deliver-all" disabled=${!mayChoose() || !count} onClick=${() => makeChoice("deliver: messages")}>Deliver all</button></div>
    <div class="rows"><${SteadyRows} messages=${messages} /><${Folded} listed=${messages.length} /></div>
  </section>`;
}

const machineOf = (host) => shown()[`host/${host}`]?.machine;

/** The messages that a button on the map stands for. */
export function MessagesBetween({ between: [from, to] }) {
  const messages = listedMessages().filter(
    (message) => machineOf(message.from) === from && machineOf(message.to) === to,
  );
  return messages.length ? html`<${Rows} messages=${messages} />` : empty("No message is under way there any more.");
}

/** Returns a dot of map.js for each direction in which messages stand still. It has the kind of the newest. */
export function waitingDots() {
  const dots = new Map();
  for (const message of listedMessages().filter(({ held }) => held || model.live.time.stopped)) {
    const [from, to] = [machineOf(message.from), machineOf(message.to)];
    if (!from || !to || from === to) continue;
    const key = `${from} ${to}`;
    if (!dots.has(key))
      dots.set(key, { from, to, kind: message.kind, share: 0.65, waiting: 0, isHeld: true, isFollowed: false });
    const dot = dots.get(key);
    dot.waiting += 1;
    dot.isHeld &&= message.held;
    dot.isFollowed ||= isFollowed(message);
  }
  return [...dots.values()];
}
