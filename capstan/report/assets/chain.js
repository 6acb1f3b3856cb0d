// One answer of `capstan why` as a list that one can step through. The report and the live page both use it.
//
// chain: {headline, note, code, steps: [{time, host, text, look}]}, from `chain_of` in chains.py

class ChainView {
  // Splits a text at those of the `code` words that it has in backticks. Every second piece is such a word.
  static pieces(text, code = []) {
    const words = code.map((word) => word.replace(/[^\w]/g, "\\$&"));
    return words.length ? text.split(new RegExp(`\`(${words.join("|")})\``)) : [text];
  }

  // `clock` words a time, and `onStep` is called with the number of the step that the user has chosen.
  // `actions` are further buttons, as {label: function}. `command` gives the same answer in a terminal.
  constructor(frame, chain, { clock, onStep, actions = {}, command = "" }) {
    Object.assign(this, { frame, chain, onStep, current: -1 });
    frame.classList.add("chain");
    frame.tabIndex = -1;
    frame.onkeydown = (event) => this.key(event);
    frame.replaceChildren();
    const head = this.add(frame, "div", "chain-head");
    this.write(this.add(head, "p", "chain-headline"), chain.headline);
    const tools = this.add(head, "div", "chain-tools");
    if (chain.steps.length) {
      this.back = this.button(tools, "chain-back", "Back", () => this.go(this.current - 1));
      this.next = this.button(tools, "chain-next", "", () => this.go(this.current + 1));
      this.back.title = this.next.title = "The arrow keys do the same";
    }
    for (const [label, action] of Object.entries(actions)) this.button(tools, "chain-action", label, action);
    this.list = this.add(frame, "ol");
    this.list.style.setProperty("--hosts", `${Math.min(28, Math.max(0, ...chain.steps.map(({ host }) => host.length + 1)))}ch`);
    this.rows = chain.steps.map((step, number) => {
      const row = this.button(this.add(this.list, "li", `is-${step.look}`), "chain-step", "", () => this.go(number));
      this.add(row, "span", "chain-time", clock(step.time));
      this.add(row, "span", "chain-host", step.host);
      this.write(this.add(row, "span", "chain-text"), step.text);
      return row;
    });
    if (chain.note) this.add(frame, "p", "chain-note", chain.note);
    if (command) this.add(frame, "code", "chain-command", command);
    this.mark(-1);
  }

  add(parent, tag, className = "", textContent = "") {
    return parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }));
  }

  write(parent, text) {
    ChainView.pieces(text, this.chain.code).forEach((piece, n) => (n % 2 ? this.add(parent, "code", "", piece) : parent.append(piece)));
  }

  button(parent, className, label, onclick) {
    return Object.assign(this.add(parent, "button", className, label), { type: "button", onclick });
  }

  // Shows a step as the current one; -1 is none.
  mark(current) {
    this.current = current;
    if (!this.rows.length) return;
    this.rows.forEach((row, number) => {
      row.tabIndex = number === Math.max(0, current) ? 0 : -1;
      row.ariaCurrent = number === current ? "step" : null;
    });
    // A button that is really disabled would drop the focus, and the keys with it.
    this.back.ariaDisabled = current <= 0;
    this.next.ariaDisabled = current === this.rows.length - 1;
    this.next.textContent = current < 0 ? "Step through" : "Next";
    const item = this.rows[Math.max(0, current)].parentElement;
    this.list.scrollTop = item.offsetTop - (this.list.clientHeight - item.offsetHeight) / 2;
  }

  go(number) {
    if (!this.rows[number]) return;
    this.mark(number);
    this.onStep(number);
  }

  focus() {
    (this.rows[this.current] || this.frame).focus({ preventScroll: true });
  }

  key(event) {
    const [before, after] = [this.current - 1, this.current + 1];
    const wanted = { ArrowUp: before, ArrowLeft: before, ArrowDown: after, ArrowRight: after, Home: 0, End: this.rows.length - 1 }[event.key];
    if (wanted === undefined || !this.rows.length || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    this.go(wanted);
    this.focus();
  }
}
