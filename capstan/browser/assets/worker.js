// Runs Python in a worker, so that the page answers clicks while the cluster computes (pyodide/bundles.py).
// It gets {number, operation, body, hasCode}, and posts {progress}, {changes}, {number, answer}, {blocked} or {failure}.
// From the first request that `hasCode` of the user's, it also posts {alive} every second, and {downloads} around a download that blocks.

const place = (name) => new URL(`../python/${name}`, import.meta.url);
const site = await (await fetch(new URL("../site.json", import.meta.url))).json();
let [received, pyodide] = [0, null];

// The files are compressed already, since not every web server compresses what it sends.
async function download(name) {
  const answer = await fetch(place(name));
  if (!answer.ok) throw new Error(`${name} is missing on the web server`);
  const counting = new TransformStream({ transform(chunk, next) {
    if (received < site.bytesUntilStart) postMessage({ progress: (received += chunk.length) / site.bytesUntilStart });
    next.enqueue(chunk);
  } });
  const stream = answer.body.pipeThrough(counting);
  return name.endsWith(".gzip.bin") ? stream.pipeThrough(new DecompressionStream("gzip")) : stream;
}

function downloadAtOnce(name) {
  const request = Object.assign(new XMLHttpRequest(), { responseType: "arraybuffer" });
  request.open("GET", place(name), false);
  postMessage({ downloads: true });
  try {
    request.send();
  } finally {
    postMessage({ downloads: false });
  }
  if (request.status !== 200) throw new Error(`${name} is missing on the web server`);
  return new Uint8Array(request.response);
}

const bytesOf = async (stream) => new Uint8Array(await new Response(await stream).arrayBuffer());

async function loadPython() {
  const [wasm, library] = ["pyodide.asm.wasm", "python_stdlib.zip"].map((name) => download(`${name}.gzip.bin`));
  const fetchElsewhere = fetch;
  self.fetch = async (address, options) => {
    if (String(address).endsWith(".wasm")) return new Response(await wasm, { headers: { "Content-Type": "application/wasm" } });
    return String(address).endsWith("python_stdlib.zip") ? new Response(await library) : fetchElsewhere(address, options);
  };
  const { loadPyodide } = await import(place("pyodide.js"));
  const createPyodideModule = (await import(URL.createObjectURL(new Blob([await bytesOf(download("pyodide.asm.mjs.gzip.bin"))], { type: "text/javascript" })))).default;
  return loadPyodide({ indexURL: String(place("")), createPyodideModule });
}

async function start() {
  const [first, source] = [bytesOf(download("start.bin")), fetch(place("bundles.txt")).then((answer) => answer.text())];
  pyodide = await loadPython();
  const globals = pyodide.toPy({ __name__: "bundles" });
  pyodide.runPython(await source, { globals, filename: "bundles.py" });
  const add = (bytes) => globals.get("add_bundle")(pyodide.toPy(bytes));
  add(await first);
  // The second bundle comes while the cluster starts. An import that cannot wait for it, or needs the third, blocks.
  bytesOf(download("usual.bin")).then(add, () => {});
  globals.get("install")((name) => pyodide.toPy(downloadAtOnce(`${name}.bin`)));
  return globals.get("Worker")(site.release, (changes) => postMessage({ changes }), (number, answer) => postMessage({ number, answer }));
}

// A message to itself comes after those of the page, and sooner than a timer would.
const again = new MessageChannel();
let [timer, isDue, isFailed] = [0, false, false];

function fail(error) {
  isFailed = true;
  postMessage({ failure: String(error.message || error) });
}

function runSoon() {
  if (!isDue) again.port2.postMessage(null);
  isDue = true;
}

// Python reads its next signal from an array, which another thread is meant to write. Sharing one needs headers that a
// plain web server does not send. So the array's only element is computed from the clock (blocked_hosts.py).
const [LOOK_EVERY, READS_PER_CLOCK] = [100, 8]; // milliseconds; reading the clock each time would slow Python by a quarter
const PATIENT_LOOKS = 200; // a slow computer may need so long for a turn of Capstan's own, such as one with many imports
let [nextLook, looks, reads, isWatched] = [Infinity, 0, 0, false];

function watch(python) {
  isWatched = true;
  const signal = python.watch((blocked) => postMessage({ blocked }));
  pyodide.setInterruptBuffer({
    get 0() {
      if ((reads += 1) % READS_PER_CLOCK || performance.now() < nextLook) return 0;
      nextLook = performance.now() + LOOK_EVERY;
      if ((looks += 1) <= PATIENT_LOOKS) postMessage({ alive: true });
      return signal;
    },
    set 0(cleared) {},
  });
  postMessage({ alive: true });
  setInterval(() => postMessage({ alive: true }), 1000);
}

const started = start();
started.catch(fail);

again.port1.onmessage = async () => {
  const python = await started;
  isDue = false;
  clearTimeout(timer);
  [nextLook, looks] = [performance.now() + LOOK_EVERY, 0];
  try {
    const pause = isFailed ? undefined : python.run();
    if (pause < 0.002) runSoon();
    else if (pause !== undefined) timer = setTimeout(runSoon, 1000 * pause);
  } catch (error) {
    fail(error);
  }
};

onmessage = async ({ data: { number, operation, body, hasCode } }) => {
  const python = await started;
  if (hasCode && !isWatched) watch(python);
  python.request(number, operation, JSON.stringify(body));
  runSoon();
};
postMessage({ listens: true });
