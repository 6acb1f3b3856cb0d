missed-deletions:
  check: caches-follow
  says: but it was deleted at revision
  replace: {self.objects | listed: listed}
remembers-five-hundred-responses:
  check: never-back-in-time
  says: of each of 1,100 pods
  search: true
  replace:
    "self.ahead[name] = revision": "self.ahead[name] = revision\n        if len(self.ahead) > 500:\n            del self.ahead[next(iter(self.ahead))]"
list-ends-the-memory-of-a-deletion:
  check: never-back-in-time
  says: went back
  search: true
  replace:
    "listed.get(name), revision)": "listed.get(name), revision)\n        self.ahead = {n: at for n, at in self.ahead.items() if n in self.objects or n in listed}"
goes-back-in-time:
  check: never-back-in-time
  says: went back
  replace: {"self.ahead[name] = revision": pass}
late-response-taken:
  check: never-back-in-time
  says: went back
  replace: {"max(self.revision, ": "max(0, "}
relist-not-reported:
  check: changes-reported
  says: reported no change,
  replace:
    "listed = {": "callback, self.callback = self.callback, lambda *_: None; listed = {"
    "self.advance(revision)": "self.advance(revision); self.callback = callback"
response-moves-the-watch:
  check: resumes-in-place
  says: would resume after revision
  replace: {return self.revision: "return max([self.revision, *self.ahead.values()])"}
other-namespaces-kept:
  check: caches-follow
  says: but it is not watched
  replace: {"== NAMESPACE": ""}
