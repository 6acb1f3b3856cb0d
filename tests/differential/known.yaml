# The differences from Kubernetes that stay, on purpose or because the releases differ. The table "Where the API
# differs" in docs/kubernetes.md is made from `what`, `here` and `why` (pytest --rewrite tests/test_docs.py).
#
# `excuses` lists the differences of the suite that an entry covers. Each is a map of regular expressions, all of which
# must match a whole text. Keep them narrow. An entry without `excuses` is about something that the suite does not send.
#
#   section, kind, origin, field, change   the parts of a case's title: "create Pod (probes) spec.nodeName: empty ''"
#   aspect                                 accepted (only here), refused (only here), code, field, object or warning
#   place                                  the field of the object, of the error or of the warning
#   kubernetes, capstan                    the two values, reasons or codes; JSON unless they are text; <absent>
#   message                                the messages and warnings of both answers

- what: protobuf
  here: read for every built-in kind; answers are JSON or YAML
  why: client-go accepts JSON too

- what: empty values
  here: a list that Go writes as `null` is `[]`; a `false` or `0` that was sent stays
  why: the Python client refuses `null`
  excuses:
    - {aspect: object, kubernetes: "null", capstan: '\[\]'}
    - {aspect: object, kubernetes: <absent>, capstan: "false|0"}

- what: PUT without resourceVersion
  here: refused for custom kinds, Leases and others as in Kubernetes, but not on the bus
  why: programs on the bus rely on it

- what: PUT of a missing Lease, Service, role ...
  here: creates it only if the body has no uid or resourceVersion
  why: a stale copy must not undo a deletion

- what: deletecollection
  here: a dry run of all objects comes first, so webhooks are called twice; a later error says how many were deleted
  why: a refused request must not be half done

- what: "`resourceClaims`, `schedulingGroup`, `evictionResponders`"
  here: stored, with a warning; no Workload, PodGroup or EvictionRequest
  why: no component acts on them

- what: a node's port 10250, `metrics/cadvisor`
  here: announced, not served; use `kubectl top`
  why: kubelets answer on the bus, where faults reach them

- what: a silent node is lost after
  here: 40 s with `--profile kubernetes`; Kubernetes takes 50 s since 1.32
  why: its 10 s more are for HTTP/2's health check, which the bus lacks; scenario files count on 40

- what: a ReplicaSet that shrinks
  here: of equal pods the newest goes; Kubernetes takes any of about the same age
  why: an experiment can tell which one goes

- what: roles `view`, `edit`, `admin`
  here: no rights on ResourceClaims
  why: no devices are allocated

- what: alpha fields
  here: kept; `kubectl explain` says which have no effect
  why: there are no feature gates

- what: MutatingAdmissionPolicy
  here: an `applyConfiguration` may replace an atomic list; a wrong field fails the request, not the policy's creation
  why: CEL is not type-checked

- what: APIService with a Service
  here: stored, never Available
  why: requests are not forwarded

- what: the server's own APIServices, ServiceCIDR and IPAddresses
  here: computed for each get and list, not in watches; further ServiceCIDRs are not used
  why: the Services' range is fixed at `up`

- what: a terminating namespace
  here: has conditions once something holds it, none about discovery
  why: the apiserver empties it itself
