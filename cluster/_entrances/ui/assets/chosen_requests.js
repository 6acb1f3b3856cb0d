// The user's reads and writes with their answers, and the messages of the one that is followed.

import { followedRequest, steering } from "./choices.js";
import { update } from "./model.js";
import { Asked, empty, html, sign } from "./parts.js";
import { Message } from "./under_way.js";

const TONES = { open: "down", ok: "ok", fail: "fail", unknown: "unknown" };

function fateOf({ name, arrived, lost }) {
  if (arrived !== null) return ["ok", "arrived"];
  if (lost) return ["fail", "lost"];
  return ["down", steering()?.messages.some((each) => each.name === name && each.held) ? "held" : "under way"];
}

function Hop({ message }) {
  const [tone, word] = fateOf(message);
  return html`<li class="message"><${Message} message=${message} /><span class="fate">${sign(tone)} ${word}</span></li>`;
}

const hops = ({ messages, hasMore }) => html`
  <ol class="messages" id="hops">${messages.map((message, n) => html`<${Hop} key=${n} message=${message} />`)}</ol>
  ${hasMore && empty("Later messages were not followed.")}`;

function Request({ request: { number, request, through, acceptsStale, outcome, answer, isStale } }) {
  const isFollowed = number === followedRequest();
  const { now, isSlow } = steering();
  return html`<li data-request=${number} class=${isFollowed ? "is-followed" : ""}>
    <div class="request"><p><bdi>${request} through ${through}${acceptsStale && " alone"}:</bdi>${" "}
      ${sign(isStale ? "unknown" : TONES[outcome])} <b><bdi>${answer}</bdi></b> ${isStale && html`<span class="tag tag-warning">stale</span>`}</p>
      <button aria-pressed=${isFollowed} aria-label="Follow ${request}" onClick=${() => update({ request: isFollowed ? 0 : number })}>Follow</button></div>
    ${isFollowed && html`<${Asked} operation="follow" body=${{ id: String(number) }} about=${isSlow ? now : Math.floor(2 * now)} show=${hops} />`}
  </li>`;
}

export function ChosenRequests() {
  const requests = steering()?.requests ?? [];
  if (!requests.length) return null;
  return html`<section id="chosen-requests" aria-label="Your reads and writes"><h2>Your reads and writes</h2>
    <ul class="rows">${requests.toReversed().map((request) => html`<${Request} key=${request.number} request=${request} />`)}</ul>
  </section>`;
}
