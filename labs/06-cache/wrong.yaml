missed-deletions:
  check: caches-follow
  says: but it was deleted at revision
  replace: {self.objects | listed: listed}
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
  says: reported \[\]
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
