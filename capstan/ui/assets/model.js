// What the page knows, and its talk with the server (server.py) or with what stands in its place. Keys and values of a state are those of picture.py.

export const model = {
  live: {},
  past: null, // {time, state}, and of a run {run, span}: shown instead of the present
  playing: false,
  view: "cluster",
  cluster: "", // as the address names it: without a name it is the one for which the command was started
  inside: "", // the one cluster of a federation that the views show: "hub" or a member
  chosen: null, // what the dialog is about; `inside` in it names the cluster of a machine or an object
  followed: null, // the chain of causes that the user steps through (why.js)
  request: 0, // the number of the read or write that the user follows (chosen_requests.js)
  showsAllMessages: false,
  isStepping: false,
  isByMessage: false, // whether the latest click was a step by message or a delivery
  steppedFrom: 0, // the time at which the latest step forwards began
  lasting: "30s",
  notice: null,
  lost: "",
  name: "my-scenario",
  seed: "",
  log: {},
  filters: {},
  awaited: "", // a branch that is shown as soon as it has run
};

let draw;
let views;
let due = false;
let socket;
let local; // the connection of a page without a server: {post, open}
let token = sessionStorage.getItem("token") || "";

// The address says what is shown. It never holds the token, so it can be bookmarked and handed on.
function address() {
  const { id = "", name = "" } = model.view === "logs" ? model.log : {};
  const parts = { view: model.view === "cluster" ? "" : model.view, cluster: model.cluster, in: model.inside, source: id, container: name };
  const query = String(new URLSearchParams(Object.entries(parts).filter(([, value]) => value)));
  return `${location.pathname}${query && "?"}${query}`;
}

const keptHash = () => (local ? location.hash : "");

function followAddress() {
  const query = new URLSearchParams(location.search);
  const [view, cluster, inside, id, name] = ["view", "cluster", "in", "source", "container"].map((key) => query.get(key) || "");
  Object.assign(model, { view: views.includes(view) ? view : "cluster", cluster, inside, log: id ? { id, name } : {}, chosen: null });
  history.replaceState(null, "", address() + keptHash());
}

export function update(changes = {}) {
  Object.assign(model, changes);
  const moved = ["view", "cluster", "inside", "log"].some((key) => key in changes) && address() !== location.pathname + location.search;
  if (moved) history.pushState(null, "", address() + keptHash());
  if (due) return;
  due = true;
  requestAnimationFrame(() => {
    due = false;
    draw();
  });
}

const parts = new WeakMap();

// The state of one member, under its own names (_world_picture.py). Any other name gives the hub's, or a single cluster's.
export function partOf(state, name) {
  if (!state[`in/${name}/cluster`]) return state;
  if (!parts.has(state)) parts.set(state, new Map());
  const known = parts.get(state);
  if (!known.has(name)) known.set(name, Object.fromEntries(all(`in/${name}/`, state)));
  return known.get(name);
}

export const whole = () => model.past?.state || model.live;
export const shown = (inside = model.inside) => partOf(whole(), inside);
export const isMember = (inside = model.inside) => shown(inside) !== whole();
export const onlyAdded = (state = shown()) => Boolean(state.cluster?.onlyAdded); // it has no store and no Kubernetes
export const hasApi = (state = shown()) => !onlyAdded(state) && !state.cluster?.storeAlone;
export const cardName = (machine) => (shown().cluster?.storeAlone && all("member/").find(([, each]) => each.machine === machine)?.[0]) || machine;
export const showsFederation = () => Boolean(whole().federation) && model.inside !== "hub" && !isMember();
const member = (inside = model.chosen?.inside ?? model.inside) => (isMember(inside) ? inside : "");
export const span = () => model.past?.span || model.live.span || { since: 0, until: 0, marks: [] };
export const now = () => model.past?.time ?? span().until;
export const shownRun = () => model.live[`run/${model.past?.run}`];
export const mayChange = () => !model.lost && model.live.page?.readOnly === false;
export const mayStrike = () => mayChange() && (model.past ? shownRun()?.world === "sim" : !model.live.problem);

export const byName = new Intl.Collator("en", { numeric: true }).compare;
const sortedKeys = new WeakMap();

// [rest of the key, value] of all keys with this prefix, by name.
export function all(prefix, state = shown()) {
  if (!sortedKeys.has(state)) sortedKeys.set(state, new Map());
  const known = sortedKeys.get(state);
  if (!known.has(prefix)) known.set(prefix, Object.keys(state).filter((key) => key.startsWith(prefix)).sort(byName));
  return known.get(prefix).map((key) => [key.slice(prefix.length), state[key]]);
}

async function post(path, body) {
  const headers = { "Content-Type": "application/json", "X-Capstan-Token": token };
  const answer = await fetch(path, { method: "POST", headers, body: JSON.stringify(body) });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}

export async function ask(operation, body) {
  const whole = { cluster: model.live.page?.cluster, member: member(), ...body };
  const { result, error } = await (local ? local.post(operation, whole) : post(`/api/${operation}`, whole));
  if (error) throw new Error(error);
  return result;
}

function save({ name, text }) {
  Object.assign(document.createElement("a"), { download: name, href: URL.createObjectURL(new Blob([text])) }).click();
}

export async function act(operation, body) {
  const waiting = { text: "working…", tone: "unknown" };
  update({ chosen: null, notice: waiting });
  try {
    const result = await ask(operation, body);
    if (result?.download) save(result.download);
    if (model.notice === waiting) update({ notice: result && { ...result, tone: "ok" } });
    return result;
  } catch (error) {
    update({ notice: { text: error.message, tone: "fail" } });
    return null;
  }
}

// `what`: {entry} of a timeline, or {name, text} of a manifest. In a simulated run it begins another future.
export async function strike(what) {
  const result = await act("strike", { ...what, member: member(), run: model.past?.run, time: model.past?.time });
  if (result?.run) update({ awaited: result.run, playing: false });
}

let wanted = null;
let travelling = false;

// One request at a time, for the moment that was wanted last: a slider asks faster than answers come.
export async function travel(time, run = model.past?.run) {
  wanted = { time, run };
  if (run === model.past?.run) update({ past: { state: { ...model.live }, ...model.past, time } });
  if (travelling) return;
  travelling = true;
  try {
    for (let asked; wanted && asked !== wanted;) {
      asked = wanted;
      const answer = await ask("moment", asked);
      if (wanted && wanted.run === asked.run) update({ past: { ...answer, ...wanted } });
    }
  } catch (error) {
    update({ playing: false, notice: { text: error.message, tone: "fail" } });
  }
  travelling = false;
}

export function toPresent() {
  wanted = null;
  update({ past: null, followed: null, playing: false, awaited: "" });
}

function insertSorted(keys, key) {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (byName(keys[middle], key) < 0) low = middle + 1;
    else high = middle;
  }
  keys.splice(low, 0, key);
}

const LONGEST_GAP = 2500; // milliseconds
let gap = null; // {changes, timer}: what has come since a simulated cluster's picture went away

function endGap() {
  const { changes, timer } = gap;
  clearTimeout(timer);
  gap = null;
  apply(Object.fromEntries(Object.entries(changes).filter(([key, value]) => value !== null || key in model.live)));
}

// Going back makes the picture anew. The old one stays until the new one is whole, unless that takes long.
function receive(changes) {
  const isLeaving = model.live.steering && !model.live.repeating && (changes.steering === null || changes.repeating);
  if (isLeaving) gap ??= { changes: {}, timer: setTimeout(endGap, LONGEST_GAP) };
  if (!gap) return apply(changes);
  const next = { ...model.live, ...Object.assign(gap.changes, changes) };
  if (next.headline && (next.steering || next.cluster?.gym) && !next.problem && !next.repeating) endGap();
}

function apply(changes) {
  parts.delete(model.live);
  if (changes.page?.member && !model.inside) update({ cluster: changes.page.cluster, inside: changes.page.member });
  const known = sortedKeys.get(model.live) || new Map();
  for (const [key, value] of Object.entries(changes)) {
    for (const [prefix, keys] of known) {
      if (!key.startsWith(prefix)) continue;
      if (value === null) keys.splice(keys.indexOf(key), 1);
      else if (!(key in model.live)) insertSorted(keys, key);
    }
    if (value === null) delete model.live[key];
    else model.live[key] = value;
  }
  const branch = model.live[`run/${model.awaited}`];
  if (branch && branch.outcome !== "running") {
    model.awaited = "";
    if (branch.recorded) travel(now(), branch.id).then(() => update({ playing: true }));
    else model.notice = { text: branch.reason, tone: "fail" };
  }
  update();
}

export function connect() {
  const { cluster } = model;
  if (socket) {
    socket.onclose = socket.onmessage = null;
    socket.close();
  }
  if (gap) endGap();
  toPresent();
  update({ live: {}, lost: "", notice: null });
  socket = new WebSocket(`ws://${location.host}/stream`);
  socket.onopen = () => socket.send(JSON.stringify({ token, cluster }));
  socket.onmessage = ({ data }) => receive(JSON.parse(data));
  socket.onclose = ({ code, reason }) => {
    const refused = reason === "cluster" ? `There is no cluster ${cluster} in this folder.`
      : "This tab has no valid token. Open the link that the terminal shows: each link works once.";
    update({ lost: code === 1008 ? refused : "The connection has ended. Load the page again, or start the command ui again." });
  };
}

async function enter() {
  const code = location.hash.slice(1);
  followAddress();
  if (local) return local.open(receive);
  if (code) {
    ({ token } = await post("/session", { token: code }).catch(() => ({ token })));
    sessionStorage.setItem("token", token); // of this tab and this port only
  }
  connect();
}

export function begin(drawPage, names, connection) {
  [draw, views, local] = [drawPage, names, connection];
  addEventListener("hashchange", enter);
  addEventListener("resize", () => update()); // the map fits itself into the height of the window
  addEventListener("popstate", () => {
    if (location.hash && !local) return; // a new link was pasted, and `hashchange` follows
    const { cluster } = model;
    followAddress();
    if (cluster === model.cluster || local) update();
    else connect();
  });
  enter();
  update();
}
