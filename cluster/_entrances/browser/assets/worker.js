// Runs Python in a worker, so that the page answers clicks while the cluster computes (pyodide/bundles.py).
// It gets {number, operation, body}, and posts {progress}, {changes}, {number, answer} or {failure}.

const place = (name) => new URL(`../python/${name}`, import.meta.url);
const site = await (await fetch(new URL("../site.json", import.meta.url))).json();
let received = 0;

// The files are compressed already, since not every web server compresses what it sends.
async function download(name) {
  const answer = await fetch(place(name));
  if (!answer.ok) throw new Error(`${name} is missing on the web server`);
  const counting = new TransformStream({ transform(chunk, next) {
    if (received < site.bytesUntilStart) postMessage({ progress: (received += chunk.length) / site.bytesUntilStart });
    next.enqueue(chunk);
  } });
  const stream = answer.body.pipeThrough(counting);
  return name.endsWith(".gzip") ? stream.pipeThrough(new DecompressionStream("gzip")) : stream;
}

function downloadAtOnce(name) {
  const request = Object.assign(new XMLHttpRequest(), { responseType: "arraybuffer" });
  request.open("GET", place(name), false);
  request.send();
  if (request.status !== 200) throw new Error(`${name} is missing on the web server`);
  return new Uint8Array(request.response);
}

const bytesOf = async (stream) => new Uint8Array(await new Response(await stream).arrayBuffer());

async function loadPython() {
  const [wasm, library] = ["pyodide.asm.wasm", "python_stdlib.zip"].map((name) => download(`${name}.gzip`));
  const fetchElsewhere = fetch;
  self.fetch = async (address, options) => {
    if (String(address).endsWith(".wasm")) return new Response(await wasm, { headers: { "Content-Type": "application/wasm" } });
    return String(address).endsWith("python_stdlib.zip") ? new Response(await library) : fetchElsewhere(address, options);
  };
  const { loadPyodide } = await import(place("pyodide.mjs"));
  const createPyodideModule = (await import(URL.createObjectURL(new Blob([await bytesOf(download("pyodide.asm.mjs.gzip"))], { type: "text/javascript" })))).default;
  return loadPyodide({ indexURL: String(place("")), createPyodideModule });
}

async function start() {
  const [first, source] = [bytesOf(download("start.bin")), fetch(place("bundles.txt")).then((answer) => answer.text())];
  const pyodide = await loadPython();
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

const started = start();
started.catch(fail);

again.port1.onmessage = async () => {
  const python = await started;
  isDue = false;
  clearTimeout(timer);
  try {
    const pause = isFailed ? undefined : python.run();
    if (pause < 0.002) runSoon();
    else if (pause !== undefined) timer = setTimeout(runSoon, 1000 * pause);
  } catch (error) {
    fail(error);
  }
};

onmessage = async ({ data: { number, operation, body } }) => {
  (await started).request(number, operation, JSON.stringify(body));
  runSoon();
};
postMessage({ listens: true });
