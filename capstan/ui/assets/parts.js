// Small parts that all views use. Preact puts every value into the page as text.

import htm from "./htm.min.js";
import { Component, h } from "./preact.min.js";
import { ask, mayStrike, model, strike, update } from "./model.js";

export const html = htm.bind(h);

const CLOCK = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
export const countsSeconds = () => Boolean(model.past?.run || model.live.time); // since the start of a run or a simulated cluster
export const clock = (time) => (countsSeconds() ? `${time.toFixed(2)} s` : CLOCK.format(time * 1000));
// It rounds down, as the sentences and the commands do.
export const exactClock = (time) => `${(Math.floor(time * 1000 + 1e-6) / 1000).toFixed(3)} s`;
export const sign = (tone) => html`<i class="sign sign-${tone}"></i>`;
export const name = (text) => html`<bdi class="name" title=${text}>${text}</bdi>`;
export const empty = (text) => html`<p class="muted">${text}</p>`;
export const choose = (chosen) => () => update({ chosen, playing: false });
export const showLog = (id, container = "") => () => update({ view: "logs", chosen: null, inside: model.chosen?.inside ?? model.inside, log: { id, name: container } });

export const Card = ({ id, title, tools, children }) => html`
  <section class="card" id=${id}><div class="card-head"><h2>${title}</h2>${tools}</div>${children}</section>`;

export const Table = ({ label, columns, children }) => html`
  <div class="scroll" tabindex="0" role="group" aria-label=${label}><table>
    <thead><tr>${columns.map((column) => html`<th scope="col">${column}</th>`)}</tr></thead><tbody>${children}</tbody>
  </table></div>`;

export const Text = ({ label, text, id, fromEnd }) => html`
  <div class="text ${fromEnd ? "from-end" : ""}" id=${id} tabindex="0" role="group" aria-label=${label}><pre>${text}</pre></div>`;

// `entry` is over at once, `fault` lasts as long as the user has chosen.
export const Strike = ({ entry, fault, children, disabled, ...rest }) => html`
  <button ...${rest} disabled=${disabled || !mayStrike()} onClick=${() => strike({ entry: entry || { ...fault, for: model.lasting } })}>${children}</button>`;

const DURATIONS = { "5s": "5 seconds", "10s": "10 seconds", "30s": "30 seconds", "2m": "2 minutes", "10m": "10 minutes", "1h": "1 hour" };

export const Lasting = () => html`
  <label>Faults last <select class="lasting" value=${model.lasting} onChange=${(event) => update({ lasting: event.target.value })}>
    ${Object.entries(DURATIONS).map(([value, text]) => html`<option value=${value}>${text}</option>`)}
  </select></label>`;

export const Command = ({ text }) => text && html`
  <span class="command"><code>${text}</code><button class="quiet" onClick=${() => navigator.clipboard.writeText(text)}>Copy</button></span>`;

export const filterBy = (what, text) => update({ filters: { ...model.filters, [what]: text } });
export const matches = (what, text) => !model.filters[what] || text.toLowerCase().includes(model.filters[what].toLowerCase());

export const Filter = ({ what }) => html`
  <input type="search" placeholder="Filter" aria-label="Filter ${what}" value=${model.filters[what] || ""} onInput=${(event) => filterBy(what, event.target.value)} />`;

// Shows the answer to an operation, and asks again each `every` milliseconds, or when `about` changes. Give it a `key`
// that changes with `body`.
export class Asked extends Component {
  async componentDidMount() {
    const { operation, body, every } = this.props;
    do {
      this.setState(await ask(operation, body).then((result) => ({ result, error: "" }), (error) => ({ error: error.message })));
      await new Promise((done) => setTimeout(done, every));
    } while (every && !this.gone);
  }

  componentDidUpdate({ about }) {
    if (about !== this.props.about) this.componentDidMount();
  }

  componentWillUnmount() {
    this.gone = true;
  }

  render({ show }, { result, error }) {
    return error || !result ? empty(error || "Loading…") : show(result);
  }
}

// Draws again only when one of the values in `of` is another.
export class Memo extends Component {
  shouldComponentUpdate({ of }) {
    return of.length !== this.props.of.length || of.some((value, n) => value !== this.props.of[n]);
  }

  render({ show }) {
    return show();
  }
}
