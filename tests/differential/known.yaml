# The differences from Kubernetes that stay, on purpose or because the releases differ. The table "Where the API
# differs" in docs/reference/differences.md is made from `what`, `here` and `why`, by
# `pytest --rewrite tests/differential/test_known.py`. The table leaves out the entries that are `minor`.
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

- what: the `conditions` of a CustomResourceDefinition that is read or watched before it has any
  minor: true
  here: "`[]`; Kubernetes writes `null`, as the answer to a write does here too"
  why: "`kubectl wait` fails on the `null`"

- what: a missing list that the schema requires, such as `endpoints`
  minor: true
  here: "`[]`; Kubernetes writes `null`"
  why: releases of the Python client fail on the `null`
  excuses:
    - {aspect: object, place: '(.*\.)?(endpoints|drivers|limits|verbs|resourceRules|nonResourceRules)', kubernetes: "null", capstan: '\[\]'}
    - {aspect: object, place: 'metadata.managedFields.*fieldsV1.f:(ports|endpoints|rules)', change: '.*(\[\]|absent|null)'}

- what: PUT without resourceVersion
  minor: true
  here: refused for custom kinds, Leases and others as in Kubernetes, but not on the bus
  why: programs on the bus rely on it

- what: PUT of a missing Lease, Service, role ...
  here: creates it only if the body has no uid or resourceVersion
  why: a stale copy must not undo a deletion

- what: deletecollection
  here: a dry run of all objects comes first, so webhooks are called twice; a later error says how many were deleted
  why: a refused request must not be half done

- what: "`resourceClaims`, `schedulingGroup`, `evictionResponders`"
  minor: true
  here: stored, with a warning; no Workload, PodGroup or EvictionRequest
  why: no component acts on them
  excuses:
    - {aspect: warning, place: ".*\\.resourceClaims", kubernetes: "0"}

- what: a kubelet's port
  here: only metrics, `/pods` and `/healthz`; no `/stats/summary`, `/configz` or `/logs`
  why: logs and exec travel on the bus, and only CPU and memory are measured

- what: a ReplicaSet that shrinks
  here: of equal pods the newest goes; Kubernetes takes any of about the same age
  why: an experiment can tell which one goes

- what: roles `view`, `edit`, `admin`
  minor: true
  here: no rights on ResourceClaims
  why: no devices are allocated

- what: alpha fields
  here: kept; `kubectl explain` says which have no effect
  why: these features have no gate here

- what: MutatingAdmissionPolicy
  here: an `applyConfiguration` may replace an atomic list
  why: it is merged as by server-side apply

- what: "`status.typeChecking` of a ValidatingAdmissionPolicy"
  here: stays empty; a wrong field of `object` fails the request
  why: expressions are compiled, but not held against the kinds that the policy matches

- what: APIService with a Service
  here: its API is not in `/openapi`, and controllers do not see it
  why: only requests over HTTPS are [forwarded](apiserver-calls.md#aggregated-apis)

- what: the server's own APIServices, ServiceCIDR and IPAddresses
  here: computed for each get and list and for the start of a watch, which does not report their later changes; further ServiceCIDRs are not used
  why: the Services' range is fixed at `up`

- what: a terminating namespace
  minor: true
  here: has conditions once something holds it, none about discovery
  why: the apiserver empties it itself

- what: endpoints and `externalIPs` on 127.0.0.0/8
  here: accepted
  why: all machines and pods of this cluster have loopback addresses
  excuses:
    - {aspect: accepted, kind: Endpoints|EndpointSlice|Service, message: "(?s).*may not be in the loopback range.*"}

- what: "`externalIPs` and `trafficDistribution: PreferClose` of a Service"
  minor: true
  here: get a warning
  why: Kubernetes deprecated them after 1.34
  excuses:
    - {aspect: warning, kind: Service, place: "", kubernetes: "0", capstan: "1", message: .*externalIPs is deprecated.*}
    - {aspect: warning, kind: Service, place: "", kubernetes: "1", capstan: "2", message: .*externalIPs is deprecated.*}
    - {aspect: warning, kind: Service, place: spec.trafficDistribution, kubernetes: "0", message: .*PreferClose. is deprecated.*}

- what: an Ingress or a LoadBalancer Service without its add-on
  minor: true
  here: gets a warning that names the option of `up`
  why: it would stay without an address, and without an explanation
  excuses:
    - {aspect: warning, kind: Ingress|Service, place: "", kubernetes: "0", capstan: "1|2", message: "(?s).*`capstan down`, then.*"}
    - {aspect: warning, field: "service: from .*", place: "", capstan: "1|2", change: ".*LoadBalancer.*", message: ".*up --cloud.*"}

- what: VolumeAttributesClass
  minor: true
  here: has no finalizer, so it can be deleted while a claim names it
  why: no driver of this cluster changes a volume's attributes
  excuses:
    - {aspect: object, kind: VolumeAttributesClass, place: '(items\[0\].)?metadata.finalizers', kubernetes: .*vac-protection.*}

- what: the details of a review
  minor: true
  here: "a refused token gets its reason and `authenticated: false`; a SelfSubjectRulesReview repeats its spec, and lists the rules of every authorizer"
  why: a review is how a user finds out why a request is allowed or refused
  excuses:
    - {aspect: object, kind: TokenReview, place: status.authenticated, kubernetes: <absent>, capstan: "false"}
    - {aspect: object, kind: TokenReview, place: status.error, kubernetes: .*invalid bearer token.*}
    - {aspect: object, kind: SelfSubjectRulesReview, place: spec.namespace|status.(nonR|r)esourceRules.*}

- what: a selector in an access review that cannot be parsed
  minor: true
  here: is ignored without an `evaluationError`
  why: no authorizer reads selectors
  excuses:
    - {aspect: object, kind: .*AccessReview, place: status.evaluationError, kubernetes: ".*Selector ignored .*"}

- what: "`nominatedNodeName` of a pod that has preempted others"
  minor: true
  here: cleared when the pod is bound
  why: Kubernetes does so since 1.35
  excuses:
    - {section: scenario, aspect: object, place: ".*status.nominatedNodeName", capstan: <absent>}

- what: a node port outside 30000 to 32767 in a dry run
  minor: true
  here: refused
  why: Kubernetes refuses it too, but only when the Service is really written
  excuses:
    - {aspect: refused, kind: Service, message: "(?s).*(range of valid ports|must be a free port).*"}

- what: FlowSchemas and PriorityLevelConfigurations
  here: validated and stored, but none is built in, and they get no conditions
  why: the priority levels of this apiserver are fixed
  excuses:
    - {aspect: object, kind: FlowSchema, place: '(items\[0\].)?status.conditions|.*api-priority-and-fairness.*'}
    - {aspect: object, kind: FlowSchema, section: read, place: 'items\[\d+\].status.conditions|rows\[0\].cells\[5\]'}
    - {aspect: accepted, kind: FlowSchema|PriorityLevelConfiguration, kubernetes: 409 AlreadyExists}

- what: the status of a CSINode, and `devices` and counters of a ResourceSlice
  minor: true
  here: a CSINode has a status, empty `devices` are left out, and counters may stand in another slice
  why: Kubernetes changed them after 1.34
  excuses:
    - {aspect: object, kind: CSINode, place: status, capstan: "\\{\\}"}
    - {aspect: object, kind: ResourceSlice, place: spec.devices, kubernetes: "null", capstan: <absent>}
    - {aspect: accepted|field, kind: ResourceSlice, place: ".*\\.counterSet", kubernetes: FieldValueInvalid}

- what: "`strategy` and `preferredHolder` of a Lease"
  minor: true
  here: stored
  why: Kubernetes drops them unless a feature gate is on, and these have no gate here
  excuses:
    - {aspect: object, kind: Lease, place: ".*(strategy|preferredHolder)"}

- what: an autoscaler in autoscaling/v1
  minor: true
  here: its annotations hold the other metrics in the form of v2, and without the one for cpu
  why: they only have to survive reading and writing in v1
  excuses:
    - {aspect: object, kind: HorizontalPodAutoscaler, origin: first-version, place: '(items\[0\].)?metadata.annotations', kubernetes: '\{"autoscaling.alpha.*'}
    - {aspect: object, kind: HorizontalPodAutoscaler, origin: first-version, place: ".*f:metadata", kubernetes: ".*autoscaling.alpha.*"}

- what: "`policies: []` of an autoscaler, and empty keywords such as `allOf: []` in a definition"
  minor: true
  here: count as absent; Kubernetes refuses them
  why: an empty list is never stored, so it is dropped before validation
  excuses:
    - {aspect: accepted, kind: HorizontalPodAutoscaler, place: ".*\\.policies", change: ".*(absent|empty \\[\\])"}
    - {aspect: accepted, kind: CustomResourceDefinition, field: '.*\.(allOf|anyOf|oneOf|dependencies|x-kubernetes-list-map-keys)', change: '.* (\[\]|\{\})'}

- what: a wrong value in a field that cannot change
  minor: true
  here: both errors are reported; Kubernetes sometimes reports only that the field is immutable
  why: every object that is written is validated as a whole
  excuses:
    - {section: update|status, aspect: field, kubernetes: <absent>, message: .*field is immutable.*,
       kind: EndpointSlice|PriorityClass|ResourceClaim.*|ServiceCIDR|VolumeAttachment}
    - {section: update, aspect: field, kind: ServiceCIDR, place: spec.cidrs, kubernetes: FieldValueInvalid, capstan: FieldValueInvalid\+FieldValueRequired}

- what: "`selectableFields` that differ between versions with the same schema"
  minor: true
  here: accepted
  why: Kubernetes 1.34 refuses them by mistake, as if the version had no schema
  excuses:
    - {aspect: accepted|field, kind: CustomResourceDefinition, place: ".*selectableFields.*", message: "(?s).*may only be set when.*"}

- what: a Lease's or Event's time without microseconds
  minor: true
  here: accepted
  why: Kubernetes refuses it only as a side effect of how Go decodes JSON
  excuses:
    - {aspect: accepted, kind: Lease|Event, message: '(?s).*as "\.000000".*'}

- what: the estimated cost of a rule in CEL
  minor: true
  here: a value of unknown size, such as `string(self.count)`, counts as small; Kubernetes refuses the rule
  why: every evaluation is limited by its steps

- what: a strategic merge of ports that share a number
  here: the protocol tells them apart; Kubernetes merges 53/UDP into 53/TCP
  why: a patch must not damage a port that it does not mean

- what: a malformed patch or path, a body that is `null`, another `kind`, or a `resourceVersion` for a new object
  minor: true
  here: "400; Kubernetes answers 500, 422 or 404, or ignores it"
  why: the mistake is the client's
  excuses:
    - {aspect: code|refused, section: request, message: ".*the object is .*; this is for .*"}
    - {aspect: code, section: request, capstan: 400 BadRequest, change: 'POST .* "null"|GET .*%2F.*'}
    - {aspect: refused, section: request, change: ".*dryRun=All.*", message: ".*resourceVersion should not be set.*"}

- what: DELETE with options in its body and `dryRun` in its query
  here: a dry run; Kubernetes ignores the query and deletes
  why: a request that asks for a dry run must not delete

- what: a status update on the bus
  minor: true
  here: leaves labels and annotations alone; a patch, and any write over HTTPS, changes them as in Kubernetes
  why: programs on the bus may send only the name with a status

- what: managedFields of what the server derives
  minor: true
  here: none for a TokenRequest and the system's objects; what the server keeps or derives in an update of a Service may have another owner
  why: no client applies these fields
  excuses:
    - {aspect: object, section: request, place: metadata.managedFields, change: ".*(/token|priorityclasses/system-).*"}
    - {aspect: object, section: request, field: "service: from .*", place: 'metadata.managedFields.*f:spec.f:(ipFamil\w+|externalTrafficPolicy|allocateLoadBalancerNodePorts|internalTrafficPolicy)'}
    - {aspect: object, kind: Service, section: patch|update, place: 'metadata.managedFields.*f:spec.f:(clusterIPs?|ipFamil\w+|healthCheckNodePort)'}
    - {aspect: object, kind: CertificateSigningRequest, section: patch, place: metadata.managedFields.*, kubernetes: <absent>}
    - {aspect: object, section: request, field: custom resources.*, place: .*/status.fieldsV1.f:metadata, capstan: <absent>}
    - {aspect: object, section: request, place: .*/status.fieldsV1.f:metadata, kubernetes: .*current-metrics.*}

- what: "`metadata.selfLink`"
  minor: true
  here: never stored; Kubernetes keeps what an update sends
  why: the field has had no meaning since 1.24
  excuses:
    - {aspect: object, place: metadata.selfLink, capstan: <absent>}

- what: kinds, columns and Bindings since 1.34
  minor: true
  here: more kinds, and more columns for CustomResourceDefinitions and CSIStorageCapacities; a Binding passes its labels on
  why: the server reports 1.37, and the comparison runs against 1.34
  excuses:
    - {aspect: object, kind: discovery, kubernetes: <absent>, place: 'groups.storagemigration.k8s.io|resources.(clustertrustbundles|podcertificaterequests|csinodes/status|mutatingadmissionpolic|devicetaintrules).*'}
    - {aspect: object, kind: CSINode, place: 'items\[\d+\].status', capstan: "{}"}
    - {aspect: accepted, kind: CSINode, change: status}
    - {aspect: object, kind: CustomResourceDefinition|CSIStorageCapacity, change: table}
    - {aspect: object, kind: ResourceSlice, place: 'items\[\d+\].spec.devices', kubernetes: "null", capstan: <absent>}
    - {aspect: object, section: request, field: "bindings?", place: 'metadata.labels.\w+', kubernetes: <absent>}

- what: discovery
  minor: true
  here: always has metrics.k8s.io; every kind is stored in its newest version; an unknown path gets a Status instead of plain text
  why: the apiserver serves metrics itself
  excuses:
    - {aspect: object, kind: discovery, place: 'groups.metrics.k8s.io'}
    - {aspect: code, section: request, kubernetes: "404", capstan: 404 NotFound}
    - {aspect: object, kind: discovery, place: 'resources.(volumeattributesclasses|customresourcedefinitions|deviceclasses|resource(claim|slice)\w+).storageVersionHash'}

- what: the effect `None` of a device's taint
  minor: true
  here: accepted
  why: Kubernetes added it after 1.34
  excuses:
    - {aspect: accepted, kind: Resource.*, place: ".*\\.effect", change: ".*'None'"}

- what: a malformed range among a node's `podCIDRs`
  minor: true
  here: is reported once; Kubernetes adds an internal error
  why: the first error says what is wrong
  excuses:
    - {aspect: field, kind: Node, place: spec.podCIDRs, kubernetes: ".*InternalError"}

- what: "`podCertificate` in a projected volume, and `dataSourceRef.namespace` of a claim"
  minor: true
  here: validated and stored
  why: Kubernetes 1.34 drops them, because their feature gates are off
  excuses:
    - {aspect: refused|field|object, field: '.*\.podCertificate.*'}
    - {aspect: refused|field|object, kind: PersistentVolumeClaim|StatefulSet|Pod, field: '.*dataSourceRef\.namespace'}

- what: "`restartPolicyRules` of an init container"
  minor: true
  here: need a `restartPolicy`, as those of other containers do
  why: the rules are exceptions to that policy; Kubernetes 1.34 does not check them without one
  excuses:
    - {aspect: refused|field, place: '.*initContainers\[\d+\]\.restartPolicy.*', field: '.*restartPolicyRules.*'}

- what: "`status.qosClass` in a new pod"
  minor: true
  here: always computed from the pod's resources
  why: Kubernetes 1.34 keeps a class that the request names, even a wrong one, and takes an empty `spec.resources` for BestEffort
  excuses:
    - {kind: Pod, aspect: object, place: status.qosClass, section: create, field: 'status.*'}
    - {kind: Pod, aspect: object, place: status.qosClass, kubernetes: BestEffort, field: 'spec\.resources.*'}

- what: an empty list or map where the field is forbidden, such as `supplementalGroups` of a Windows pod
  minor: true
  here: accepted, like an absent field
  why: Kubernetes refuses it although it would not store it
  excuses:
    - {aspect: accepted, kubernetes: FieldValueForbidden, change: '.*\[\]', field: '.*(supplementalGroups|claims|volumeClaimTemplate\.metadata\.\w+)'}
    - {aspect: accepted, kind: Pod, field: spec.overhead, change: 'empty \{\}'}

- what: the list of errors in a refused pod, Job or StatefulSet
  minor: true
  here: also has the errors inside a StatefulSet's field that cannot change, and those of a Job's newer labels; it has no internal errors
  why: the rules for new objects also apply to updates
  excuses:
    - {kind: StatefulSet, aspect: field, kubernetes: <absent>, place: 'spec\.(serviceName|volumeClaimTemplates\[.*)', section: update|patch}
    - {kind: StatefulSet, aspect: field, place: '.*\.containerPort', kubernetes: FieldValueRequired}
    - {kind: Job, aspect: field, kubernetes: <absent>, field: spec.manualSelector, place: '.*labels\[batch\.kubernetes\.io/.*'}
    - {kind: Pod, aspect: field, kubernetes: '.*InternalError.*', place: 'status\.(pod|host)IPs'}

- what: "`lastPhaseTransitionTime` of a PersistentVolume"
  minor: true
  here: set by the controller that changes the phase, not by the apiserver
  why: only the built-in controller changes phases here
  excuses:
    - {kind: PersistentVolume, aspect: object, place: '.*lastPhaseTransitionTime', field: 'status.*'}

- what: a finalizer without a domain in a workload's template, or a key both in its `matchLabelKeys` and in its selector
  here: the pods and claims are created; Kubernetes accepts the workload and refuses those
  why: workloads that an earlier release stored must go on running

- what: the metadata of a few answers
  minor: true
  here: a Namespace that is being deleted has `deletionGracePeriodSeconds`; kubectl's last-applied annotation always names the namespace; a DaemonSet's bare metadata has its annotation; an empty owner reference in a template stays empty
  why: all kinds take the same path here, where Kubernetes has one for each
  excuses:
    - {aspect: object, kind: Namespace, place: metadata.deletionGracePeriodSeconds, capstan: "0"}
    - {aspect: object, section: request, place: .*last-applied-configuration, capstan: '.*"name":"a","namespace":.*'}
    - {aspect: object, place: '.*template.metadata.ownerReferences\[\d+\].(apiVersion|kind|name|uid)', kubernetes: "", capstan: <absent>}
    - {aspect: object, kind: DaemonSet, change: metadata, place: metadata.annotations, kubernetes: <absent>}
    - {aspect: object, kind: CustomResourceDefinition, change: delete.*, place: 'status.conditions\[\d\].message'}

- what: a request with two faults
  minor: true
  here: a Service whose name and node port are both taken gets 409; a custom resource whose `spec` is no map gets no second error about its replicas
  why: either answer names a fault that has to be mended
  excuses:
    - {aspect: code, kind: Service, change: create again, message: ".*already allocated.*already exists.*"}
    - {aspect: field, section: request, capstan: <absent>, message: ".*accessor error.*"}

- what: texts and orders without a meaning
  minor: true
  here: the system's PriorityClasses have other descriptions, discovery sorts the verbs of a custom kind, and the table of IPAddresses has no third cell
  why: no client depends on them, and Kubernetes has no column for that cell
  excuses:
    - {aspect: object, section: request, place: description, change: ".*priorityclasses/system-.*"}
    - {aspect: object, section: request, field: custom resources, place: 'resources.widgets.verbs\[\d\]'}
    - {aspect: object, kind: IPAddress, change: table, place: 'rows\[0\].cells', kubernetes: '\["[^"]*", "[^"]*", "\d+\w+"\]'}

- what: managedFields of an entry in `imagePullSecrets` that has no name
  minor: true
  here: the list has one owner as a whole
  why: the entry lacks the key that would identify it
  excuses:
    - {aspect: object, place: 'metadata.managedFields.*f:imagePullSecrets\.(\.|k:\{"name":""\})', capstan: <absent>}

- what: "`preemptionPolicy: Never` in a pod without a PriorityClass"
  here: accepted; Kubernetes demands a class with that policy
  why: workloads that an earlier release stored must go on getting pods
  excuses:
    - {aspect: accepted, kind: Pod, message: "(?s).*PreemptionPolicy \\(Never\\) must not be provided.*"}
