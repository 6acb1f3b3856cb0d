// The keys that step a simulated cluster, in every view that has a map.

import { Component } from "./preact.min.js";
import { step } from "./choices.js";
import { model } from "./model.js";

/** @typedef {[key: string, name: string, does: string, press: () => unknown]} Key */

/** @type {Key[]} */
export const STEP_KEYS = [
  ["ArrowLeft", "←", "back", () => step("back", "decision")],
  ["ArrowRight", "→", "decision", () => step("step", "decision")],
  ["n", "N", "back", () => step("back", "message")],
  ["m", "M", "message", () => step("step", "message")],
  ["u", "U", "undo", () => step("back", "")],
];

/** Listens for the keys that its function `keys` returns. Shift+M is N. */
export class Keys extends Component {
  onKey = (event) => {
    const isTyping = event.target.matches("input, textarea, select");
    if (model.chosen || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    const pressed = event.shiftKey && event.key.toLowerCase() === "m" ? "n" : event.key.toLowerCase();
    const found = this.props.keys().find(([key]) => key.toLowerCase() === pressed);
    if (!found) return;
    event.preventDefault();
    if (!event.repeat) found[3]();
  };

  componentDidMount() {
    addEventListener("keydown", this.onKey);
  }

  componentWillUnmount() {
    removeEventListener("keydown", this.onKey);
  }

  render() {
    return null;
  }
}
