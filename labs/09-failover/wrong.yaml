evicts-everywhere:
  check: no-mass-eviction
  says: while all nodes were silent
  replace: {"min(lost_for.values()) < 0": "True"}
toleration-seconds-ignored:
  check: evicted-by-the-rules
  says: it tolerates
  replace: {">= tolerates(pod)": ">= 0"}
compares-two-clocks:
  check: lost-in-time
  says: clock is off by -300 s
  replace:
    "def tolerates": "from datetime import datetime\ndef tolerates"
    "ctx.monotonic - ctx.memory[name][1]": ctx.now - datetime.fromisoformat(stamp).timestamp()
woken-not-fenced:
  check: one-holder-per-lease
  says: leads by a renewal that it sent 25.0 s ago
  replace: {sent + self: now + self}
no-renew-deadline:
  check: one-holder-per-lease
  says: leads for inf s more
  replace: {sent + self.renew_deadline: inf}
every-read-restarts-the-wait:
  check: lease-taken-over
  says: has not taken over
  replace: {lease != self.lease: "True"}
takes-after-the-renew-deadline:
  check: one-holder-per-lease
  says: takes the Lease of .* which it has seen unchanged for
  replace: {self.changed_at + self.lease_duration: self.changed_at + self.renew_deadline}
waits-for-its-own-lease:
  check: lease-on-time
  says: does not take its own Lease
  replace: {"== self.identity:": "== self.identity and now < self.until:"}
only-later-renewals-count:
  check: lost-in-time
  says: as Ready=Unknown
  replace: {"[0] != stamp": "[0] < stamp"}
any-toleration-counts:
  check: evicted-by-the-rules
  says: it tolerates|has not evicted
  replace: {'toleration["key"] == "node.kubernetes.io/unreachable"': "True"}
measures-on-the-wall-clock:
  check: lost-in-time
  says: after its last renewal
  replace: {"(stamp, ctx.monotonic)": "(stamp, ctx.now)", "ctx.monotonic - ": "ctx.now - "}
departed-nodes-count-as-alive:
  check: no-mass-eviction
  says: while all nodes were silent
  search: true
  replace: {"min(lost_for.values()) < 0": "any(ctx.monotonic - at < GRACE_SECONDS for _, at in ctx.memory.values())"}
remembers-a-hundred-nodes:
  check: lost-in-time
  says: as Ready=True
  search: true
  replace: {"- GRACE_SECONDS": "- GRACE_SECONDS\n        if len(ctx.memory) > 100:\n            del ctx.memory[name]"}
