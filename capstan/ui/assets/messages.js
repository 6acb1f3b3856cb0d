// What crosses a link now. The server captures it only while this panel asks (link_messages.py).

import { Component } from "./preact.min.js";
import { ask, model, onlyAdded } from "./model.js";
import { Command, clock, countsSeconds, empty, html } from "./parts.js";

// A body that was cut off or left out is no JSON. Digits are kept as they came, since ids have 64 bits.
function indented(body) {
  try {
    const exact = (_, value, parsed) => (typeof value === "number" && parsed ? JSON.rawJSON(parsed.source) : value);
    return JSON.stringify(JSON.parse(body, exact), null, 2);
  } catch {
    return body;
  }
}

const moment = (time) => (countsSeconds() ? `${time.toFixed(4)} s` : `${clock(time)}.${String(Math.floor(time * 1000) % 1000).padStart(3, "0")}`);

export class LinkMessages extends Component {
  state = { kinds: "", paused: false, messages: [], count: 0 };

  async componentDidMount() {
    const { a, b, clusters } = this.props;
    while (!this.gone) {
      const { kinds, paused } = this.state;
      if (!paused) {
        const answer = await ask("messages", { ends: [a, b], clusters: Boolean(clusters), text: kinds })
          .then((result) => ({ ...result, error: "" }), (error) => ({ error: error.message, messages: [] }));
        if (!this.state.paused && kinds === this.state.kinds) this.setState(answer);
      }
      await new Promise((done) => setTimeout(done, 1000));
    }
  }

  componentWillUnmount() {
    this.gone = true;
  }

  // A message that is being read must not scroll away, so opening it pauses the list.
  row({ id, time, src, dst, kind, body, lost }) {
    return html`<details key=${src + id}>
      <summary onClick=${() => this.setState({ paused: true })}><span class="muted">${moment(time)}</span> <b>${kind}</b> ${src} to ${dst}
        ${lost && html` <b class="count-fail">lost</b>`}<code>${body.slice(0, 200)}</code></summary>
      <pre>${this.state.paused && indented(body)}</pre>
    </details>`;
  }

  render(_, { paused, messages, count, command, error }) {
    const choose = (event) => this.setState({ kinds: event.target.value, paused: false, messages: [], count: 0 });
    return html`<section id="messages" class="stack">
      <div class="row"><h3>Messages</h3>
        <input type="search" placeholder="Kinds, as in ${onlyAdded() ? "*.reply" : "raft.*"}" aria-label="Kinds of messages" onChange=${choose} />
        <button onClick=${() => this.setState({ paused: !paused })}>${paused ? "Go on" : "Pause"}</button></div>
      <div class="text" tabindex="0" role="group" aria-label="Messages">
        ${messages.length ? messages.map((message) => this.row(message)) : empty(error || "No message has been sent yet.")}</div>
      ${empty(`The newest ${messages.length} of ${count}, without the traffic of pods. Secrets are masked.`)}
      <${Command} text=${command} />
    </section>`;
  }
}

export function Messages(link) {
  if (model.live.cluster?.gym) return empty("Messages are hidden during a round of the gym.");
  if (model.past) return empty("Messages can be read only while they pass in a running cluster.");
  return html`<${LinkMessages} key=${`${link.a} ${link.b}`} ...${link} />`;
}
