// The service worker, which keeps all files of this site, so that a second visit downloads nothing.
// site.py puts the line with CACHE before this text. A new site so changes this file, and the browser takes it up.

const scope = registration.scope;

addEventListener("install", () => skipWaiting());

addEventListener("activate", (event) => event.waitUntil((async () => {
  for (const name of await caches.keys()) if (name.startsWith(`${scope} `) && name !== `${scope} ${CACHE}`) await caches.delete(name);
  await clients.claim();
})()));

async function kept(event) {
  const cache = await caches.open(`${scope} ${CACHE}`);
  const address = event.request.url.replace(/[?#].*/, "");
  const found = await cache.match(address);
  if (found) return found;
  const answer = await fetch(address, { cache: "no-cache" });
  if (answer.ok) event.waitUntil(cache.put(address, answer.clone()).catch(() => {})); // the disk may be full
  return answer;
}

addEventListener("fetch", (event) => event.request.method === "GET" && event.request.url.startsWith(scope) && event.respondWith(kept(event)));
