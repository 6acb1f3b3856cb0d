// The user's reads and writes with their answers, and the messages of the one that is followed.

import { followedRequest, steering } from "./choices.js";
import { update } from "./model.js";
import { Asked, empty, html, sign } from "./parts.js";
import { shownHosts } from "./states.js";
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

/** Returns whether a member has overwritten this write after committing it, and all logs are seen whole without it. */
function isInNoLog(request) {
  const members = shownHosts().filter(({ member }) => member);
  const logs = members.map(({ view }) => view.fields.find(({ cells }) => cells));
  const isIt = (cell) => Boolean(cell) && request === `write ${cell.rest}`;
  const lacksIt = (log) => log && log.cells.filter(([, cell]) => cell && !isIt(cell)).length === log.length;
  return logs.every(lacksIt) && logs.some(({ cells }) => cells.some(([, , , was]) => isIt(was) && was.committed));
}

/** Returns what is certain to have become of an acknowledged write, if that is bad. */
function harmTo({ request, outcome, isMissed }) {
  if (outcome === "ok" && isInNoLog(request)) return "but in no log any more";
  return isMissed ? "but a later read missed it" : "";
}

function Request({ request: row }) {
  const { number, request, through, acceptsStale, outcome, answer, isStale } = row;
  const harm = harmTo(row);
  const isFollowed = number === followedRequest();
  const { now, isSlow } = steering();
  return html`<li data-request=${number} class=${isFollowed ? "is-followed" : ""}>
    <div class="request"><p><bdi>${request} through ${through}${acceptsStale && " alone"}:</bdi>${" "}
      ${sign(harm ? "fail" : isStale ? "unknown" : TONES[outcome])} <b><bdi>${answer}</bdi>${harm && `, ${harm}`}</b> ${isStale && html`<span class="tag tag-warning">stale</span>`}</p>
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
