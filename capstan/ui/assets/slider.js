// The slider that all drawings follow, with the report's keys: space, n and p.

import { Component } from "./preact.min.js";
import { model, now, span, toPresent, travel, update } from "./model.js";
import { clock, html } from "./parts.js";

const STEP = 0.1;

export const playOrPause = () => (model.past ? update({ playing: !model.playing }) : travel(now()));

export function jump(direction) {
  const times = span().marks.map(([time]) => time);
  const time = direction > 0 ? times.find((t) => t > now()) : times.findLast((t) => t < now());
  update({ playing: false });
  if (time !== undefined) travel(time);
}

function play() {
  if (!model.playing || !model.past) return;
  if (now() + STEP < span().until) travel(now() + STEP);
  else if (model.past.run) update({ playing: false });
  else toPresent();
}

function onKeyDown(event) {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === "n" || event.key === "p") jump(event.key === "n" ? 1 : -1);
  if (event.key === " " && event.target.type === "range") {
    event.preventDefault();
    playOrPause();
  }
}

export class Slider extends Component {
  componentDidUpdate() {
    this.timer = model.playing ? this.timer || setInterval(play, STEP * 1000) : clearInterval(this.timer);
  }

  render() {
    const { since, until, marks } = span();
    const length = Math.max(until - since, STEP);
    return html`<div class="slider" onKeyDown=${onKeyDown}>
      <button id="play" onClick=${playOrPause}>${model.past && !model.playing ? "Play" : model.live.time ? "Pause picture" : "Pause"}</button>
      <button id="previous" aria-label="Previous strike, heal or election" title="Previous strike, heal or election" onClick=${() => jump(-1)}>‹</button>
      <button id="next" aria-label="Next strike, heal or election" title="Next strike, heal or election" onClick=${() => jump(1)}>›</button>
      <div class="track">
        <div class="marks">${marks.map(([time, type]) => html`<i class="mark-${type}" style=${{ left: `${((100 * (time - since)) / length).toFixed(1)}%` }}></i>`)}</div>
        <input id="time" type="range" aria-label="Time" aria-valuetext=${model.past ? clock(now()) : "now"} min="0" max="1000"
          value=${model.past ? (1000 * (now() - since)) / length : 1000} onInput=${(event) => travel(since + (event.target.value * length) / 1000)} />
      </div>
      ${model.past && html`<span class="nowrap">${clock(now())}</span>`}
      <button id="now" class=${model.past ? "primary" : "quiet"} onClick=${toPresent}>${model.past ? "Back to now" : "● Live"}</button>
    </div>`;
  }
}
