// What can be chosen for one host: the buttons below its card, and the same with forms in its dialog.

import { render } from "./preact.min.js";
import { cutOff, heal, makeChoice, mayChoose, steering } from "./choices.js";
import { all, shown } from "./model.js";
import { choose, html } from "./parts.js";

const MOST_TRAYS = 9; // of more hosts, only the dialogs have the buttons
const ROW = 1.65; // em
const POLLING = 0.05; // seconds: a host with so short a timer probably looks at its clock in a loop

/** Returns the hosts of a machine that are members of the store or the user's own. */
const hostsOn = ({ processes }) =>
  processes.map(({ name }) => name).filter((name) => steering()?.hosts[name]?.takesRequests);

const seconds = (left) =>
  left < 0.01 ? `${Math.ceil(1000 * left)} ms` : `${left.toFixed(left < 0.995 ? 2 : left < 10 ? 1 : 0)} s`;
const nextWrite = () => `x=${steering().writes + 1}`;

const Choice = ({ does, host, text, title, disabled, children }) => html`
  <button type="button" data-does=${does} data-host=${host} title=${title} disabled=${disabled || !mayChoose()}
    onClick=${() => makeChoice(text ?? `${does}: ${host}`)}>${children}</button>`;

function Timeout({ host, isShort = false }) {
  const { timeout } = steering().hosts[host];
  const ticks = steering().membersTick && shown()[`member/${host}`] && !shown().labs?.[host];
  const title = ticks
    ? "This store counts its timeouts in ticks. With --store-option paper=true, one click ends a whole timeout."
    : `The next timer of ${host} ends now`;
  const showsTime = timeout !== null && steering().isSlow && !isShort;
  return html`<${Choice} does="timeout" host=${host} disabled=${timeout === null} title=${title}>
    ${ticks ? "Tick" : "Timeout"}${showsTime && html` <span class="left">${seconds(timeout)}</span>`}<//>`;
}

const Power = ({ host }) =>
  steering().hosts[host].state === "running"
    ? html`<${Choice} does="kill" host=${host} title="${host} crashes, and keeps its disk">Crash<//>`
    : html`<${Choice} does="start" host=${host} title="${host} runs again">Start<//>`;

const isCutByFault = (machine) =>
  shown().clients &&
  shown()
    .sides?.slice(0, -1)
    .some(({ machines }) => machines.includes(machine));

/** Returns whether the choices of a machine's hosts have the button Reconnect. */
export const offersReconnect = (machine) =>
  mayChoose() && hostsOn(machine).some((host) => steering().hosts[host].isCutOff || isCutByFault(machine.name));

function Connection({ host }) {
  if (steering().hosts[host].isCutOff)
    return html`<${Choice} does="heal" host=${host} title="Ends the cut of ${host}">Reconnect<//>`;
  const { machine } = shown()[`host/${host}`];
  return isCutByFault(machine)
    ? html`<button data-does="heal" data-host=${host} title="Heals all faults" onClick=${() => heal()}>Reconnect</button>`
    : html`<button data-does="isolate" data-host=${host} title="No message gets to or from its machine" disabled=${!mayChoose()}
        onClick=${() => cutOff(host)}>Cut off</button>`;
}

const Write = ({ host }) => html`
  <${Choice} does="write" host=${host} text=${() => `write: ${nextWrite()}, through: ${host}`} title="A client writes ${nextWrite()} through ${host}">Write<//>`;

const Read = ({ host }) => html`
  <${Choice} does="read" host=${host} text="read: x, through: ${host}" title="A client reads x through ${host}">Read<//>`;

/** @param {{host: string, end: "to" | "from", label: string}} props */
function Deliver({ host, end, label }) {
  const count = steering().messages.filter((message) => message[end] === host).length;
  return html`<${Choice} does=${end} host=${host} text="deliver: messages ${end} ${host}" disabled=${!count}
    title="Delivers all messages ${end} ${host}">${label}${count > 0 && ` ${count}`}<//>`;
}

function Tray({ machine, rows }) {
  const [host] = hostsOn(machine);
  const more = html`<button data-does="more" data-host=${host} title="More choices" aria-label="More choices for ${host}"
    onClick=${choose({ machine: machine.name })}>…</button>`;
  if (rows === 1)
    return html`<div><${Timeout} host=${host} /><${Power} host=${host} /><${Write} host=${host} />${more}</div>`;
  const jump = html`<${Choice} does="jump" host=${host} text="timeout: ${host}, by: 1s" title="The clock of ${host} jumps ahead by a second">+1 s<//>`;
  const { timeout } = steering().hosts[host];
  const polls = machine.own && steering().isSlow && timeout !== null && timeout < POLLING;
  return html`<div><${Timeout} host=${host} isShort=${polls} />${polls && jump}<${Power} host=${host} /><${Connection} host=${host} /></div>
    <div><${Write} host=${host} /><${Read} host=${host} />
      <${Deliver} host=${host} end="to" label="Get" /><${Deliver} host=${host} end="from" label="Send" />${more}</div>`;
}

/** Returns the `tray` of the map, if it is to have one. */
export function hostTrays() {
  if (!mayChoose()) return null;
  const hosts = all("host/").filter(([name]) => steering().hosts[name]?.takesRequests);
  if (hosts.length > MOST_TRAYS) return null;
  const rows = (machine, most) => {
    if (hostsOn(machine).length !== 1) return 0;
    if (MapCards.soleHost(machine)) return most;
    return innerWidth <= 700 ? 0 : Math.min(1, most); // a master's card on a phone is too narrow
  };
  return {
    height: (machine, most) => ROW * rows(machine, most),
    draw: (element, machine, most) => render(html`<${Tray} machine=${machine} rows=${rows(machine, most)} />`, element),
  };
}

function RequestForm({ host }) {
  const submit = (event) => {
    event.preventDefault();
    const { key, value } = Object.fromEntries(new FormData(event.target));
    const texts = { write: `write: ${key}=${value}`, read: `read: ${key}`, stale: `read: ${key}, stale: true` };
    makeChoice(`${texts[event.submitter?.value ?? "write"]}, through: ${host}`);
  };
  return html`<form class="row request-form" onSubmit=${submit}>
    <label>Key <input name="key" defaultValue="x" required maxlength="40" /></label>
    <label>Value <input name="value" defaultValue=${steering().writes + 1} maxlength="100" /></label>
    <button value="write">Write</button><button value="read">Read</button>
    ${shown()[`member/${host}`] && html`<button value="stale" title="It answers without asking a majority">Stale read</button>`}
  </form>`;
}

function ClockForm({ host }) {
  const submit = (event) => {
    event.preventDefault();
    makeChoice(`timeout: ${host}, by: ${new FormData(event.target).get("by")}`);
  };
  return html`<form class="row request-form" onSubmit=${submit}>
    <label>Its clock jumps by <input name="by" defaultValue="1s" required maxlength="20" /></label><button>Jump</button></form>`;
}

export const HostChoices = ({ machine }) =>
  mayChoose() &&
  hostsOn(machine).map(
    (host) => html`<section key=${host} class="stack host-choices"><h3>Choices for <bdi>${host}</bdi></h3>
      <div class="row"><${Timeout} host=${host} /><${Power} host=${host} /><${Connection} host=${host} />
        <${Deliver} host=${host} end="to" label="Get" /><${Deliver} host=${host} end="from" label="Send" /></div>
      <${RequestForm} host=${host} /><${ClockForm} host=${host} /></section>`,
  );
