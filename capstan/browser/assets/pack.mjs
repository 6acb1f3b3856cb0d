// Runs packing.py in Pyodide, for `capstan ui --static`: node pack.mjs FOLDER, which has pyodide/ and source.zip.

import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const folder = process.argv[2];
const { loadPyodide } = await import(pathToFileURL(`${folder}/pyodide/pyodide.mjs`));
const pyodide = await loadPyodide({ env: { PYTHONNODEBUGRANGES: "1" } }); // without columns, byte code is smaller
pyodide.FS.mkdir("/folder");
pyodide.FS.mount(pyodide.FS.filesystems.NODEFS, { root: folder }, "/folder");

function execute(name) {
  const globals = pyodide.toPy({ __name__: name });
  pyodide.runPython(readFileSync(new URL(`../pyodide/${name}.py`, import.meta.url), "utf8"), { globals, filename: `${name}.py` });
  return globals;
}

try {
  execute("packing").get("pack")(execute("bundles"), "/folder/source.zip", "/folder");
} catch (error) {
  console.error(error.message.replace(/^.*(frozen importlib|"bundles.py"|exec\(code|~~~~).*\n/gm, ""));
  process.exit(1);
}
process.exit(0);
