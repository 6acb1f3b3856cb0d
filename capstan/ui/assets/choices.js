// Makes the user's choices and steps in a simulated cluster, one after the other. The state `steering` is that of steering.py.

import { act, all, ask, hasApi, mayChange, model, shown, showsFederation, toPresent, update, whole } from "./model.js";

const LONGEST_WAIT = 250; // milliseconds for which a click waits for the picture of the one before

/** What can be chosen now. The past, a run and a federation have no choices. */
export const steering = () => (model.past || whole().federation || showsFederation() ? null : model.live.steering);

export const mayChoose = () => Boolean(steering()) && mayChange();

/** Returns the messages under way in the order of their sending, which no choice changes. */
export const underWay = () => [...(steering()?.messages ?? [])].sort((one, other) => one.order - other.order);

/** Returns the number of the read or write that the user follows, if the cluster still has it. */
export const followedRequest = () => steering()?.requests.find(({ number }) => number === model.request)?.number;

export const isFollowed = ({ requests }) => requests.includes(followedRequest());
const isAdded = (host) => Boolean(shown()[`host/${host}`]?.added);

/** In a whole cluster, all other messages are folded until the user asks for them. */
export const comesFirst = (message) =>
  !hasApi() || message.kind.startsWith("raft.") || isAdded(message.from) || isAdded(message.to) || isFollowed(message);

/** Returns whether a moment belongs to the latest click or step, or is later still. */
export const isSinceLatestClick = (time) =>
  !steering() ||
  (time >= (steering().chosen?.time ?? 0) && (time > model.steppedFrom || model.steppedFrom > steering().now));

let queue = Promise.resolve();

/** Resolves when all clicks so far have been carried out. */
export const whenDone = () => queue;

async function nextPicture(before) {
  const end = performance.now() + LONGEST_WAIT;
  while (model.live.steering === before && performance.now() < end) await new Promise((done) => setTimeout(done, 5));
}

/** Runs `work` after the earlier clicks. What is not possible is no failure of the cluster, so it is said calmly. */
function inTurn(work) {
  queue = queue.then(async () => {
    const before = model.live.steering;
    try {
      const result = await work();
      update({ notice: result?.command ? { ...result, tone: "ok" } : null });
      await nextPicture(before);
    } catch (error) {
      const text = error.message.replace(/^(no|the|that|there|a) /, (word) => word[0].toUpperCase() + word.slice(1));
      update({ notice: { text, tone: "unknown", isRefusal: true } });
    }
  });
  return queue;
}

function askToChoose(text) {
  update({ isByMessage: text.startsWith("deliver:") });
  return ask("choose", { text, on: true });
}

/** @param {string | (() => string)} choice  A function is called when the click has its turn. */
export function makeChoice(choice) {
  if (model.chosen) update({ chosen: null });
  return inTurn(() => askToChoose(typeof choice === "string" ? choice : choice()));
}

/** @param {"step" | "back"} direction  @param {"message" | "decision" | ""} by  Going back by nothing undoes a click. */
export function step(direction, by) {
  toPresent();
  return inTurn(() => {
    const messages = underWay();
    const waits = steering()?.holdsAll && messages.length > 0 && messages.every(({ held }) => held);
    if (direction === "step" && by === "message" && waits)
      return askToChoose(`deliver: ${(messages.find(comesFirst) ?? messages[0]).name}`);
    const steppedFrom = direction === "step" ? (steering()?.now ?? 0) : 0;
    update({ isStepping: true, isByMessage: by === "message", steppedFrom });
    return ask("time", { id: direction, text: by }).finally(() => update({ isStepping: false }));
  });
}

/** Ends one fault, or all. A host that a choice had stopped then gets the time to start. @param {string} [id] */
export async function heal(id) {
  const hadChoices = steering()?.inForce.length > 0;
  await whenDone();
  update({ isByMessage: false });
  if ((await act("heal", { id })) && hadChoices) await ask("time", { id: "react" }).catch(() => null);
}

/** Only a choice is repeated exactly by a saved scenario, but only a fault of a machine cuts the page's clients too. */
export const cutsByChoice = () => mayChoose() && !hasApi() && !shown().clients;

/** Cuts a host off, with all else on its machine. */
export function cutOff(host) {
  const { machine } = shown()[`host/${host}`];
  if (shown().clients) return act("strike", { entry: { isolate: machine, for: "1h" } });
  const hosts = all("host/").filter(([, each]) => each.machine === machine);
  return makeChoice(`isolate: ${hosts.map(([name]) => name).join(", ")}`);
}
