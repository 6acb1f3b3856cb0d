// The sentence about what has just happened: a choice, a fault or an arrival, and the decision that it has led to.

import { isSinceLatestClick, steering } from "./choices.js";
import { all, model, now, shown } from "./model.js";
import { html, sign } from "./parts.js";
import { shownHosts } from "./states.js";

const REACTION = 0.0035; // seconds for which a stopped cluster moves on after a choice

const capital = (text = "") => text.replace(/^(over|[a-z]+ )/, (word) => word[0].toUpperCase() + word.slice(1));
const latestOf = (things) =>
  things.filter(Boolean).reduce((one, other) => (other.time >= one.time ? other : one), { time: -1 });

function ago(seconds) {
  if (seconds < REACTION) return "Just now";
  return `${seconds.toFixed(seconds < 1 ? 3 : seconds < 20 ? 1 : 0)} s ago`;
}

function arrival({ time, from, to, kind, brief }) {
  const short = `${to} gets ${MapModel.kindInWords(kind)} from ${from}`;
  return { time, host: to, short, text: `${short}${brief && ` (${brief})`}` };
}

/** Returns the latest thing that has come from outside a host. A choice says more than the fault that it begins or ends. */
function latestCause() {
  const { chosen, arrived } = steering() ?? {};
  const events = all("event/")
    .map(([, event]) => event)
    .filter(({ type }) => ["strike", "heal", "step"].includes(type))
    .filter(({ time, origin }) => origin === "this page" || !chosen || Math.abs(time - chosen.time) > REACTION)
    .map(({ time, type, text }) => ({ time, text: type === "strike" ? `Fault: ${text}` : text }));
  const fault = latestOf(events);
  return latestOf([chosen, model.isByMessage && arrived?.time > fault.time && arrival(arrived), fault]);
}

/** Returns the answer to the read that has ended last. */
function latestRead() {
  const reads = (steering()?.requests ?? []).filter(({ isWrite, ended }) => !isWrite && ended !== null);
  const worded = ({ ended, request, through, answer, isStale }) => ({
    time: ended,
    text: `${request} through ${through}: ${answer}${isStale ? ", which is stale" : ""}`,
  });
  return latestOf(reads.map(worded));
}

/** Returns the first commit that the latest delivery has led to. */
function latestCommit() {
  if (!model.isByMessage || !steering()) return null;
  const commits = shownHosts().flatMap(({ name, view: { time, fields } }) =>
    fields
      .filter(({ hasCommitted }) => hasCommitted && isSinceLatestClick(time) && now() - time < REACTION)
      .map(({ commit }) => ({ time, host: name, text: `${name} commits up to entry ${commit}` })),
  );
  return commits.sort((one, other) => one.time - other.time)[0];
}

function justHappened() {
  const [cause, read, commit] = [latestCause(), latestRead(), latestCommit()];
  const decision = shown().latest;
  const isReadNews = isSinceLatestClick(read.time) && now() - read.time < REACTION;
  if (read.text && (isReadNews || read.time >= Math.max(cause.time, decision?.time ?? 0))) return read;
  if (commit && !(decision && isSinceLatestClick(decision.time)))
    return cause.host === commit.host ? { ...commit, cause: cause.short } : commit;
  if (!decision || decision.time < cause.time) return cause.text ? cause : { time: -1, text: shown().headline?.text };
  const isNear = Boolean(steering()) && decision.time - cause.time < REACTION;
  if (!isNear || (cause.host && cause.host !== decision.host)) return decision;
  return { ...decision, cause: cause.text };
}

/** Why the latest click has done nothing, if that is so. */
export function Refusal() {
  const { notice } = model;
  if (notice?.isRefusal) return html`${sign("unknown")} <bdi>${notice.text}</bdi>`;
  const error = notice?.tone === "fail" ? notice.text : shown().problem;
  return error ? html`${sign("fail")} <bdi>${error}</bdi>` : null;
}

export function Happened() {
  const { time, text, cause } = justHappened();
  return html`${time >= 0 && html`<span class="when">${ago(now() - time)}:</span> `}
    ${cause && html`<bdi class="cause">${capital(cause)}.</bdi> `}<bdi>${capital(text)}</bdi>`;
}
