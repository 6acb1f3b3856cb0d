// What the page has only without a server: its talk with the worker, the lessons, the prompt, files and links (page.py).

import { Component } from "./preact.min.js";
import { forgetLesson, ofSite } from "./lesson.js";
import { act, ask, model, toPresent, update } from "./model.js";
import { Card, Text, empty, html, sign } from "./parts.js";

const HOST = `import asyncio


async def ask(host):
    while True:
        for peer in host.peers:
            try:
                await host.call(peer, "ping", timeout=0.5)
            except TimeoutError:
                host.decide("suspect", peer, because=host.silence(peer, 0.5))
        await asyncio.sleep(1)


async def answer(host):
    while True:
        (await host.receive("ping")).reply()


async def run(host):
    await asyncio.gather(ask(host), answer(host))
`;

const site = await (await fetch("site.json")).json();
const own = { progress: 0, code: null, blocked: "", saved: {}, beginning: "", file: { name: "node.py", text: HOST }, typed: [], line: "" };
const waiting = new Map();
let [worker, receive, requests, link, hasCode] = [null, null, 0, "", false];

// ── the files that outlast a reload ──

// Several sites may share one host name. A browser may refuse its storage, or have it full.
const STORAGE = `files of ${location.pathname.replace(/index\.html$/, "")}`;

function stored() {
  try {
    const { files = {}, file } = JSON.parse(localStorage.getItem(STORAGE)) ?? {};
    return { files, file };
  } catch {
    return { files: {} };
  }
}

function store(changes) {
  try {
    localStorage.setItem(STORAGE, JSON.stringify({ ...stored(), ...changes }));
  } catch {
    update({ notice: { tone: "fail", text: "This browser does not keep your files. Copy them before you load the page again." } });
  }
}

Object.assign(own.file, stored().file);

// ── the worker ──

// The service worker keeps only what is loaded after it has taken over. Some browsers and addresses allow none.
async function keepFiles() {
  if (!navigator.serviceWorker) return;
  const taken = new Promise((done) => navigator.serviceWorker.addEventListener("controllerchange", done));
  const registered = await navigator.serviceWorker.register("offline.js").catch(() => null);
  if (!registered || registered.active) return;
  await taken;
  for (const name of ["", "site.json", ...site.files.filter((file) => file.startsWith("assets/"))]) fetch(`./${name}`);
}

async function open(agreed = false) {
  Object.assign(own, { code: null, blocked: "", saved: {} });
  hasCode ||= agreed || (Boolean(link) && site.lessons.some((lesson) => lesson.origin === "own"));
  forgetLesson();
  if (link) update({ notice: null });
  const opened = link;
  try {
    const { code, lesson, files = {} } = await ask("open", { text: link, on: agreed, entry: stored().files });
    if (opened !== link) return; // a later link asks for consent at once, and this answer must not take that away
    own.code = code;
    const name = Object.keys(files).findLast((each) => each.endsWith(".py")) ?? Object.keys(files).at(-1);
    if (name) Object.assign(own.file, { name, text: files[name] });
    if (lesson && model.view === "cluster") update({ view: "projector" });
  } catch (error) {
    update({ notice: { text: error.message, tone: "fail" } });
    if (link) withoutLink();
  }
  update();
}

function forgetLink() {
  link = "";
  history.replaceState(null, "", location.pathname + location.search);
}

function withoutLink() {
  forgetLink();
  return open();
}

// Seconds after which a silent worker is given up. One that can name the line of a blocked host does so after 10 s.
// They are counted and not timed, so that a laptop may sleep.
const MOST_SILENCE = 20;
const UNKNOWN_LINE = `Python has not answered for ${MOST_SILENCE} s, and a browser cannot see in which line it is. `
  + "Look in your code for one call that never returns, such as sum() of a huge range.";

const startWorker = () => new Promise((listens) => {
  const made = new Worker("assets/worker.js", { type: "module" });
  let [silence, isWatched, downloads] = [0, false, false];
  const counting = setInterval(() => {
    if (isWatched && !downloads) silence += 1;
    if (silence >= MOST_SILENCE) giveUp(UNKNOWN_LINE);
  }, 1000);

  function giveUp(reason) {
    clearInterval(counting);
    made.onmessage = null;
    made.terminate();
    startAgain(reason);
  }

  made.onerror = () => update({ lost: "This browser could not start Python. A current Chromium can, if a web server serves the page." });
  made.onmessage = ({ data }) => {
    silence = 0;
    if (data.listens) listens(made);
    else if (data.alive) isWatched = true;
    else if ("downloads" in data) ({ downloads } = data);
    else if (data.changes) receive(JSON.parse(data.changes));
    else if (data.blocked) giveUp(data.blocked);
    else if (data.failure && isWatched) giveUp(`Python has stopped while your code was loaded: ${data.failure.trim().split("\n").at(-1)}`);
    else if (data.failure) update({ lost: `Python has stopped: ${data.failure}` });
    else if (data.answer) waiting.get(data.number)(JSON.parse(data.answer), waiting.delete(data.number));
    else if (data.progress - own.progress > 0.02 || data.progress >= 1) update(Object.assign(own, data) && {});
  };
});

// The new worker gets the user's files and the transcript, and starts a cluster that runs none of those files.
async function startAgain(reason) {
  const { files, transcript = "" } = model.live;
  const kept = { text: `${transcript}error: ${reason}\n`, entry: { ...files, ...own.saved } };
  for (const answer of waiting.values()) answer({ error: reason });
  waiting.clear();
  [worker, hasCode, own.blocked] = [startWorker(), false, reason];
  forgetLink();
  toPresent();
  update({ live: { transcript: kept.text }, chosen: null, view: "cluster" });
  await act("recover", kept);
  hasCode = true;
}

async function askWorker(operation, body) {
  const number = (requests += 1);
  (await worker).postMessage({ number, operation, body, hasCode });
  return new Promise((done) => waiting.set(number, done));
}

let endReplays = null;

// Replays keep Python busy until they end. So they get a worker of their own, which first repeats the cluster from a
// link. That needs no consent, since it runs only the code that the cluster has run. The latest question wins.
async function verify(body) {
  const { result, error } = await askWorker("link-to-verify", {});
  if (error) return { error };
  endReplays?.({ error: "these replays were stopped, since only the latest question is verified" });
  const made = new Worker("assets/worker.js", { type: "module" });
  const steps = [{ operation: "open", body: { text: result.link, on: true } }, { operation: "verify", body }];
  const answer = await new Promise((done) => {
    const goOn = (last) => (last.error || !steps.length ? done(last) : made.postMessage({ number: steps.length, ...steps.shift() }));
    endReplays = done;
    made.onerror = () => done({ error: "This browser could not start a second Python for the replays." });
    made.onmessage = ({ data }) => {
      if (data.listens) goOn({});
      else if (data.answer) goOn(JSON.parse(data.answer));
      else if (data.failure) done({ error: `The replays have stopped: ${data.failure.trim().split("\n").at(-1)}` });
    };
  });
  made.terminate();
  return answer;
}

export const connection = {
  post: (operation, body) => (operation === "verify" ? verify(body) : askWorker(operation, body)),

  open(receiveChanges) {
    if (worker && location.hash.slice(1) === link) return;
    receive = receiveChanges;
    worker ??= keepFiles().then(startWorker);
    link = location.hash.slice(1);
    open();
  },
};

// ── the first screen, and the lessons ──

function Progress() {
  const { repeating, headline } = model.live;
  if (own.code || (headline && !repeating)) return null;
  const [text, share] = repeating?.until ? [`Repeating the first ${repeating.until.toFixed(1)} s…`, repeating.now / repeating.until]
    : own.progress < 1 ? ["Loading Python…", own.progress] : ["Starting the cluster…"];
  return html`<label id="progress">${text} <progress value=${share}></progress></label>`;
}

export const Consent = () => own.code && html`<${Card} id="consent" title="This link has a program">
  <p>It would run in this tab, and could then load from other sites and send to them. Read it, and run it only if you trust it.</p>
  ${own.code.map(([name, text]) => html`<h3>${name}</h3><${Text} label=${name} text=${visible(text)} />`)}
  <div class="row"><button id="agree" onClick=${() => open(true)}>Run it</button><button id="refuse" class="primary" onClick=${withoutLink}>Start without the link</button></div><//>`;

// Letters that hide or reorder others would let a program look harmless.
const visible = (text) => text.replace(/[^\n\x20-\x7e]/gu, (letter) => (/\p{C}|\p{Z}/u.test(letter) ? `\\u{${letter.codePointAt(0).toString(16)}}` : letter));

async function begin(name) {
  Object.assign(own, { blocked: "", beginning: name });
  hasCode ||= site.lessons.some((lesson) => lesson.name === name && lesson.origin === "own");
  forgetLink();
  forgetLesson();
  toPresent();
  update({ view: "cluster" });
  await act("lesson", { id: name });
  own.beginning = "";
  update(model.notice ? {} : { view: "projector" });
}

ofSite.following = () => {
  const index = site.lessons.findIndex(({ name }) => name === model.live.lesson);
  const next = site.lessons[index + 1];
  return next && next.origin === site.lessons[index]?.origin ? { title: next.title, begin: () => begin(next.name) } : undefined;
};
ofSite.Tools = () => html`<button id="share" class="quiet" onClick=${share}>${own.sharedAt === model.live.time?.now ? "Link is in the address" : "Link"}</button>
  <button id="all-lessons" class="quiet" onClick=${() => update({ view: "cluster" })}>Lessons</button>`;

const Lessons = ({ label, lessons }) => lessons.length > 0 && html`<div class="row"><b>${label}</b>${lessons.map(({ name, title }) => html`
  <button id=${name.startsWith("lesson-") ? name : `lesson-of-${name}`} aria-pressed=${(own.beginning || model.live.lesson) === name}
    disabled=${Boolean(own.beginning)} onClick=${() => begin(name)}><bdi>${title}</bdi></button>`)}</div>`;

export const asksConsent = () => Boolean(own.code);

export function Top() {
  const [theirs, shipped] = ["own", "shipped"].map((origin) => site.lessons.filter((lesson) => lesson.origin === origin));
  return html`<section class="card" id="lessons">
    <${Lessons} label="Lessons of this course:" lessons=${theirs} /><${Lessons} label=${theirs.length ? "More lessons:" : "Lessons:"} lessons=${shipped} />
    ${model.live.warning && html`<p id="warning">${sign("unknown")} ${model.live.warning}</p>`}<${Progress} /></section><${Mistakes} />`;
}

// What has gone wrong in the user's code: the hosts and tasks that have ended, or why Python was started again.
function Mistakes() {
  const { blocked } = own;
  const mistakes = model.live.mistakes || [];
  if (!blocked && !mistakes.length) return null;
  const edit = model.view !== "files" && html`<button id="mend" onClick=${() => update({ view: "files" })}>Open your files</button>`;
  return html`<${Card} id="mistakes" title="Problems in your code" tools=${edit}><div class="stack" role="alert">
    ${[blocked, ...mistakes].filter(Boolean).map((text) => html`<p>${sign("fail")} <bdi>${text}</bdi></p>`)}
    ${blocked && empty("The page has started a new cluster without your hosts. Your files are kept.")}</div><//>`;
}

// ── links ──

async function share() {
  const result = await act("link");
  if (!result) return;
  link = result.link;
  own.sharedAt = model.live.time?.now;
  history.replaceState(null, "", `${location.pathname}${location.search}#${link}`);
  const copied = await navigator.clipboard?.writeText(location.href).then(() => true, () => false);
  update({ notice: { tone: "ok", text: `The address of this page now leads to this moment${copied ? ", and it is copied" : ""}.` } });
}

export const Share = () => html`<button id="share" disabled=${!model.live.time} onClick=${share}>Link to this moment</button>`;

// ── the prompt, and files ──

async function type(line) {
  own.typed.push(line);
  own.blocked = "";
  return ask("type", { text: line }).catch((error) => update({ notice: { text: error.message, tone: "fail" } }));
}

// The prompt changes its place when a cluster has come up, so what is half typed is kept outside of its field.
export class Prompt extends Component {
  render() {
    const submit = (event) => {
      event.preventDefault();
      const field = event.target.elements.line;
      if (field.value.trim()) type(field.value);
      [field.value, own.line, this.back] = ["", "", 0];
    };
    const onKeyDown = ({ key, target }) => {
      if (key !== "ArrowUp" && key !== "ArrowDown") return;
      this.back = Math.max(0, Math.min(own.typed.length, (this.back || 0) + (key === "ArrowUp" ? 1 : -1)));
      own.line = target.value = this.back ? own.typed.at(-this.back) : "";
    };
    return html`<${Card} id="prompt" title="Commands" tools=${model.live.busy && html`<button id="interrupt" onClick=${() => ask("interrupt")}>Interrupt</button>`}>
      ${model.live.transcript && html`<${Text} id="transcript" label="Output" text=${model.live.transcript} fromEnd />`}
      <form onSubmit=${submit}><input id="line" name="line" aria-label="A command" placeholder="create deployment web --image nginx --replicas 3"
        value=${own.line} onInput=${({ target }) => { own.line = target.value; }} autocomplete="off" spellcheck=${false} onKeyDown=${onKeyDown} /></form><//>`;
  }
}

export function Files() {
  const { file } = own;
  const isCode = file.name.endsWith(".py");
  const change = (changes) => {
    store({ file: Object.assign(file, changes) });
    update();
  };
  const edit = (key) => (event) => change({ [key]: event.target.value });
  const use = (line) => async () => {
    hasCode ||= isCode;
    const { name, text } = file;
    if (!(await act("file", { name, text }))) return;
    own.saved[name] = text; // a host may block before the worker has sent its state again
    const { [name]: _, ...others } = stored().files;
    store({ files: { ...others, [name]: text }, file });
    if (!line) return;
    update({ view: "cluster" });
    await type(line);
  };
  const add = `--add ${file.name.slice(0, -3).toLowerCase().replaceAll("_", "-")}=${file.name}:run,count=3`;
  return html`<${Mistakes} /><${Card} id="files" title="Your files" tools=${Object.entries({ ...stored().files, ...model.live.files }).map(([name, text]) => html`
      <button class="quiet" onClick=${() => change({ name, text })}>${name}</button>`)}>
    ${empty("Write a host of your own in Python, or a manifest in YAML. Commands find the file by its name, and a link holds it. This browser keeps what you write.")}
    <label>Name <input id="file-name" value=${file.name} onInput=${edit("name")} /></label>
    <textarea id="file-text" aria-label="The file's text" rows="22" spellcheck=${false} value=${file.text} onInput=${edit("text")}></textarea>
    <div class="row"><button id="file-save" onClick=${use("")}>Save</button>${isCode ? html`
      <button id="file-run" class="primary" onClick=${use(`up --only hosts ${add}`)}>Run three of it alone</button>
      <button onClick=${use(`up ${add}`)}>Run three beside a new cluster</button>`
      : html`<button id="file-apply" class="primary" onClick=${use(`apply -f ${file.name}`)}>Apply</button>`}</div><//>`;
}
