format: 1
title: A cache that lists, watches and begins again
version: 4
hours: 4
trials: [cache, cache-orders]
search: cache
parameters:
  namespace: [shop, billing, search, mail]
requires: caches-follow
checks: {caches-follow: 30, never-back-in-time: 26, changes-reported: 22, resumes-in-place: 16}
questions:
  old-news: How many events and responses change nothing in your cache?
  silent-deletions: Of how many deletions does your cache learn only because a list lacks the pod?
  most-behind: By how many revisions is your cache behind the apiserver at the worst moment?
