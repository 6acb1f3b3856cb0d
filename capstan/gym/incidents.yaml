# draw:    variables, each a target of scenarios. $app and $other are two different apps of the shop.
# strike:  entries of a timeline, or `storeQuota`. If they install fault rules: one for each place, in that order.
# symptom: what `gym check` reports, among others (health.py).
# remedy:  commands that mend it. The tests carry them out.
causes:
  process-dead: {meaning: a component was killed, place: host}
  process-frozen: {meaning: a component exists and stands still, place: host}
  power-off: {meaning: a whole machine is off, place: machine}
  disk-full: {meaning: a disk has no room, place: machine, part: disk}
  disk-slow: {meaning: a disk takes long to sync, place: machine, part: disk}
  network-loss: {meaning: all or some messages of a machine are lost, place: machine, part: network}
  api-errors: {meaning: an apiserver answers with errors of its own, place: host, part: software}
  api-slow: {meaning: an apiserver is slow by itself, place: host, part: software}
  api-stale: {meaning: the cache of an apiserver stands still, place: host, part: software}
  store-quota: {meaning: the store has reached its quota (on all members), place: host}
  cordon: {meaning: a node is marked unschedulable, place: machine}
  taint: {meaning: a taint set by hand keeps pods away, place: machine}
  placement: {meaning: pods ask for a node or a scheduler that does not exist, place: deployment/NAME}
  requests: {meaning: pods ask for more than a node has, place: deployment/NAME}
  image: {meaning: an image cannot be pulled, place: deployment/NAME}
  command: {meaning: the command of a container fails, place: deployment/NAME}
  probe: {meaning: a probe fails though the program is well, place: deployment/NAME}
  paused: {meaning: a rollout is paused, place: deployment/NAME}
  replicas: {meaning: too few replicas are asked for, place: deployment/NAME}
  settings: {meaning: a setting that pods need is missing, place: configmap/NAME}
  selector: {meaning: a Service selects the wrong pods, place: service/NAME}
  port: {meaning: a Service leads to the wrong port, place: service/NAME}
  network-policy: {meaning: a policy denies connections, place: networkpolicy/NAME}
  quota: {meaning: a ResourceQuota or LimitRange refuses pods, place: KIND/NAME}
  admission: {meaning: a webhook or the security level of a namespace refuses pods, place: KIND/NAME}

incidents:
  member-dead:
    area: store
    grade: easy
    draw: {host: one of members}
    cause: process-dead
    places: [$host]
    strike:
    - kill: $host
    symptom: store
    hints:
    - The shop is well, but would it survive one more loss?
    - Count the members in `capstan store status`.
    explanation: >-
      $host was killed. Two of three members are a majority, so clients noticed only a pause. The next loss would
      have stopped all writes.
    remedy:
    - capstan restart $host

  master-off:
    area: store
    grade: easy
    draw: {machine: one of masters}
    cause: power-off
    places: [$machine]
    strike:
    - poweroff: $machine
    symptom: store
    hints:
    - More than one component is missing.
    - What do the missing hosts in `capstan status` have in common?
    explanation: >-
      $machine lost power, and with it a member, an apiserver, a manager and a scheduler. The other masters took over,
      with nothing left in reserve.
    remedy:
    - capstan poweron $machine

  leader-frozen:
    area: store
    grade: medium
    draw: {host: "leader:store"}
    cause: process-frozen
    places: [$host]
    strike:
    - pause: $host
    symptom: store
    hints:
    - The store has had an election. Why?
    - "One member has a process and does not answer: `capstan store status`."
    explanation: >-
      $host stood still while it led, as in a long pause of a virtual machine. The others elected a new leader. When it
      wakes, it sees their higher term and follows.
    remedy:
    - capstan resume $host

  quorum-lost:
    area: store
    grade: medium
    draw: {first: one of members, second: one of members except $first}
    cause: process-dead
    places: [$first, $second]
    strike:
    - kill: [$first, $second]
    symptom: api
    hints:
    - kubectl fails although all apiservers run. What do they depend on?
    - "`capstan store status` needs no apiserver."
    explanation: >-
      $first and $second were killed. One member of three can neither commit a write nor prove that a read is current.
      Running pods and their routes need no store, so the shop went on.
    remedy:
    - capstan restart $first $second

  disk-full:
    area: store
    grade: medium
    draw: {host: one of members, machine: machine of $host}
    cause: disk-full
    places: [$machine]
    strike:
    - disk: {targets: $host, way: full}
    symptom: store
    hints:
    - A member is gone, and a restart does not last.
    - Read the end of `capstan logs --component $host`.
    explanation: >-
      The disk of $machine was full. A member that cannot write its log must not acknowledge entries, so $host ended
      itself. It needs room first, then a restart.
    remedy:
    - capstan gym repair disk $machine
    - capstan restart $host

  disks-slow:
    area: store
    grade: hard
    draw: {first: "follower:store", second: "followers:store except $first"}
    cause: disk-slow
    places: [$first, $second]
    strike:
    - disk: {targets: $first, way: slow, by: 1100ms}
    - disk: {targets: $second, way: slow, by: 1100ms}
    symptom: api
    hints:
    - Time a write through each apiserver.
    - A write waits for the disks of a majority.
    - The members' journals show that heartbeats are answered at once, and the leader's disk is sound.
    explanation: >-
      Each sync of $first and $second took over a second. One slow disk is outvoted; with two, every majority has one.
      Repairing one hides the symptom and leaves the other.
    remedy:
    - capstan gym repair disk $first
    - capstan gym repair disk $second

  apiserver-dead:
    area: apiservers
    grade: easy
    draw: {host: "one of kind:apiserver", machine: machine of $host}
    cause: process-dead
    places: [$host]
    strike:
    - kill: $host
    symptom: api
    hints:
    - The balancer can hide a loss.
    - "Ask each apiserver by itself: `kubectl config get-contexts`."
    explanation: >-
      $host was killed. Apiservers keep no state of their own, so the balancer and the components moved to the others.
      Only clients bound to $machine failed.
    remedy:
    - capstan restart $host

  apiserver-errors:
    area: apiservers
    grade: medium
    draw: {host: "one of kind:apiserver", machine: machine of $host}
    cause: api-errors
    places: [$host]
    strike:
    - api: {targets: $host, way: error, code: 500, verbs: [create, patch, delete]}
    symptom: api
    hints:
    - Reading works everywhere. Does writing?
    - "Ask each apiserver by itself: `kubectl config get-contexts`."
    explanation: >-
      $host answered creations, patches and deletions with 500 while it passed its health checks, so no client left it.
      Some of these writes took effect: a 500 does not say that nothing happened.
    remedy:
    - capstan gym repair software $host

  apiserver-slow:
    area: apiservers
    grade: medium
    draw: {host: "one of kind:apiserver", machine: machine of $host}
    cause: api-slow
    places: [$host]
    strike:
    - api: {targets: $host, way: slow, by: 1500ms}
    symptom: api
    hints:
    - Nothing fails. How long does it take?
    - "Ask each apiserver by itself: `kubectl config get-contexts`."
    explanation: >-
      $host held every request for 1.5 s. That is below the timeouts of its clients, so they stayed with it. The other
      apiservers were quick, which rules out the store.
    remedy:
    - capstan gym repair software $host

  apiserver-stale:
    area: apiservers
    grade: hard
    draw: {host: "one of kind:apiserver", machine: machine of $host}
    cause: api-stale
    places: [$host]
    strike:
    - api: {targets: $host, way: stale}
    - scale: {object: deployment/$app, namespace: shop, replicas: 3}
    symptom: api
    hints:
    - Do all components see the same cluster?
    - "Ask each apiserver by itself: `kubectl config get-contexts`."
    - "Compare their caches: `kubectl get --raw '/apis/coordination.k8s.io/v1/leases?resourceVersion=0'`."
    explanation: >-
      The watch cache of $host stood still. It took writes, but components that watched through it saw no more changes,
      and had no error to report.
    remedy:
    - capstan gym repair software $host

  webhook-gone:
    area: apiservers
    grade: hard
    cause: admission
    places: [validatingwebhookconfiguration/image-scan]
    strike:
    - apply:
        apiVersion: admissionregistration.k8s.io/v1
        kind: ValidatingWebhookConfiguration
        metadata: {name: image-scan}
        webhooks:
        - name: scan.shop.example
          admissionReviewVersions: [v1]
          sideEffects: None
          clientConfig: {service: {namespace: shop, name: scanner}}
          rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
    - delete: {kind: pod, namespace: shop, labels: app=$app, amount: one}
    symptom: new-pods
    hints:
    - A pod is missing, not Pending.
    - Read the Events of the ReplicaSet of $app.
    - "`kubectl get validatingwebhookconfigurations`"
    explanation: >-
      A webhook was registered for all new pods, and its Service did not exist. The default failurePolicy is Fail, so no
      pod could be created, not even one that would serve the webhook.
    remedy:
    - kubectl delete validatingwebhookconfiguration image-scan

  managers-dead:
    area: controllers
    grade: easy
    cause: process-dead
    places: [controller-manager-0, controller-manager-1, controller-manager-2]
    strike:
    - kill: kind:controller-manager
    - scale: {object: deployment/$app, namespace: shop, replicas: 3}
    symptom: replicas
    hints:
    - $app wants a third pod. What would create it?
    - When was each Lease in kube-system last renewed?
    explanation: >-
      All controller-managers were killed. The API accepted a third replica of $app, and nothing acted on it. Every
      status stayed as it was last written, true or not.
    remedy:
    - capstan restart kind:controller-manager

  rollout-paused:
    area: controllers
    grade: medium
    cause: paused
    places: [deployment/$app]
    strike:
    - patch:
        object: deployment/$app
        namespace: shop
        patch: {spec: {paused: true}}
    - setImage: {object: deployment/$app, namespace: shop, image: "nginx:1.28"}
    symptom: replicas
    hints:
    - All pods are ready. Do they run what was asked for?
    - Read the conditions in `kubectl -n shop describe deployment $app`.
    explanation: >-
      $app was paused before it got a new image. A paused Deployment makes no new ReplicaSet and never misses its
      progress deadline, so nothing warns of it.
    remedy:
    - kubectl -n shop rollout resume deployment/$app

  scaled-to-zero:
    area: controllers
    grade: easy
    cause: replicas
    places: [deployment/$app]
    strike:
    - scale: {object: deployment/$app, namespace: shop, replicas: 0}
    symptom: traffic
    hints:
    - Count the pods of each app.
    - "`kubectl -n shop get deployments`"
    explanation: >-
      $app was scaled to zero. To its controller 0 of 0 is healthy; only its Service, which had no endpoints, showed the
      outage.
    remedy:
    - kubectl -n shop scale deployment/$app --replicas=2

  manager-half-cut:
    area: controllers
    grade: hard
    draw: {host: "leader:controller-manager", machine: machine of $host}
    cause: network-loss
    places: [$machine]
    strike:
    - loss: {from: $host, kinds: [pod.create]}
    - scale: {object: deployment/$app, namespace: shop, replicas: 3}
    symptom: replicas
    hints:
    - The ReplicaSet of $app wants a pod that never appears. Can you create one?
    - Which manager holds the Lease in kube-system?
    - "`capstan logs --component $host --journal --tail 200`"
    explanation: >-
      The network of $machine lost the requests of $host for new pods, and passed the renewals of its Lease. So it kept
      the lead without doing the work, and no standby took over.
    remedy:
    - capstan gym repair network $machine

  schedulers-frozen:
    area: scheduler
    grade: medium
    cause: process-frozen
    places: [scheduler-0, scheduler-1, scheduler-2]
    strike:
    - pause: kind:scheduler
    - scale: {object: deployment/$app, namespace: shop, replicas: 3}
    symptom: new-pods
    hints:
    - A pod is Pending and has no Events.
    - When was the Lease kube-scheduler last renewed?
    explanation: >-
      All schedulers stood still. A pod that fits nowhere gets the Event FailedScheduling; one without any Event has not
      been looked at.
    remedy:
    - capstan resume kind:scheduler

  scheduler-unknown:
    area: scheduler
    grade: medium
    cause: placement
    places: [deployment/$app]
    strike:
    - patch:
        object: deployment/$app
        namespace: shop
        patch: {spec: {template: {spec: {schedulerName: bin-packer}}}}
    symptom: replicas
    hints:
    - One pod is Pending without Events, while other new pods start.
    - Compare its spec with that of the running pod of $app.
    explanation: >-
      The pods of $app named the scheduler bin-packer, which does not run here. The default scheduler ignores such pods,
      and the API does not check the name.
    remedy:
    - kubectl -n shop rollout undo deployment/$app

  no-such-node:
    area: scheduler
    grade: easy
    cause: placement
    places: [deployment/$app]
    strike:
    - patch:
        object: deployment/$app
        namespace: shop
        patch: {spec: {template: {spec: {nodeSelector: {disk: nvme}}}}}
    symptom: replicas
    hints:
    - A pod is Pending.
    - Read its Events, or ask `capstan placement -n shop POD`.
    explanation: >-
      A new revision of $app asked for nodes with disk=nvme, and there were none. Labelling a node mends it as well as
      going back does.
    remedy:
    - kubectl -n shop rollout undo deployment/$app

  requests-too-large:
    area: scheduler
    grade: easy
    cause: requests
    places: [deployment/$app]
    strike:
    - patch:
        object: deployment/$app
        namespace: shop
        patch: {spec: {template: {spec: {containers: [{name: app, resources: {requests: {cpu: "5000"}}}]}}}}
    symptom: replicas
    hints:
    - A pod is Pending although the nodes are idle.
    - Compare its requests with what `kubectl describe node` calls allocatable.
    explanation: >-
      $app requested 5000 cores: the unit m was missing. The scheduler counts requests, not use, so an idle node does
      not help.
    remedy:
    - kubectl -n shop rollout undo deployment/$app

  bindings-lost:
    area: scheduler
    grade: hard
    draw: {host: "leader:scheduler", machine: machine of $host}
    cause: network-loss
    places: [$machine]
    strike:
    - loss: {from: $host, kinds: [pod.bind]}
    - scale: {object: deployment/$app, namespace: shop, replicas: 3}
    symptom: new-pods
    hints:
    - A pod is Pending, and `capstan placement -n shop POD` finds room for it.
    - Which scheduler holds the Lease in kube-system?
    - "`capstan logs --component $host --journal --tail 200`"
    explanation: >-
      The network of $machine lost the bindings that $host sent. It chose nodes and renewed its Lease, so it looked
      well. Moving the lead helps only until it leads again.
    remedy:
    - capstan gym repair network $machine

  worker-off:
    area: nodes
    grade: easy
    draw: {machine: one of workers}
    cause: power-off
    places: [$machine]
    strike:
    - poweroff: $machine
    symptom: nodes
    hints:
    - "`kubectl get nodes`"
    - Does anything of $machine run? See `capstan status`.
    explanation: >-
      $machine lost power. Its Lease ran out, it became NotReady, and its pods left the Services. Such pods are replaced
      when their toleration ends, and stay Terminating until the kubelet is back.
    remedy:
    - capstan poweron $machine

  kubelet-dead:
    area: nodes
    grade: easy
    draw: {host: "one of kind:kubelet", machine: machine of $host}
    cause: process-dead
    places: [$host]
    strike:
    - kill: $host
    symptom: nodes
    hints:
    - "`kubectl get nodes`"
    - Does anything of $machine run? See `capstan status`.
    explanation: >-
      $host was killed. Its containers went on, but the control plane knows a node only through its kubelet, and treated
      $machine as lost.
    remedy:
    - capstan restart $host

  nodes-cordoned:
    area: nodes
    grade: easy
    draw: {first: one of workers, second: one of workers except $first}
    cause: cordon
    places: [$first, $second]
    strike:
    - cordon: [$first, $second]
    - scale: {object: deployment/$app, namespace: shop, replicas: 3}
    symptom: nodes
    hints:
    - Where do new pods go?
    - Read the column STATUS of `kubectl get nodes`.
    explanation: >-
      $first and $second stayed cordoned after maintenance. Their pods ran on, and every new pod of a Deployment went to
      the one node that was left.
    remedy:
    - kubectl uncordon $first $second

  node-tainted:
    area: nodes
    grade: medium
    draw: {machine: one of workers}
    cause: taint
    places: [$machine]
    strike:
    - patch:
        object: node/$machine
        patch: {spec: {taints: [{key: maintenance, effect: NoExecute}]}}
    symptom: new-pods
    hints:
    - All nodes are Ready. Does each have pods?
    - "`kubectl describe node $machine`"
    explanation: >-
      $machine had a taint with the effect NoExecute, which evicts pods at once and keeps new ones away. `get nodes`
      does not show taints.
    remedy:
    - kubectl taint node $machine maintenance-

  worker-cut-off:
    area: network
    grade: medium
    draw: {machine: one of workers}
    cause: network-loss
    places: [$machine]
    strike:
    - isolate: $machine
    symptom: nodes
    hints:
    - A node is NotReady although all its processes run.
    - Read the log of its kubelet with `capstan logs --component`.
    explanation: >-
      $machine was cut off from all other machines. To the control plane that looks like a loss of power, but the
      containers go on: once its pods are replaced, they run twice.
    remedy:
    - capstan gym repair network $machine

  heartbeats-lost:
    area: network
    grade: hard
    draw: {host: "one of kind:kubelet", machine: machine of $host}
    cause: network-loss
    places: [$machine]
    strike:
    - loss: {from: $host, kinds: ["lease.*", "node.*"]}
    symptom: nodes
    hints:
    - A node is NotReady, yet `kubectl logs` of its pods works.
    - Compare the Leases in kube-node-lease.
    - "`capstan logs --component $host --journal --tail 200`"
    explanation: >-
      Only the heartbeats and the node status of $host were lost. A failure detector sees messages, not health, so the
      control plane gave up a node that worked.
    remedy:
    - capstan gym repair network $machine

  member-deaf:
    area: network
    grade: hard
    draw: {host: "one of followers:store", machine: machine of $host}
    cause: network-loss
    places: [$machine]
    strike:
    - isolate: {targets: $host, direction: in, kinds: ["raft.*"]}
    symptom: store
    hints:
    - Every process runs. Are they all up to date?
    - Look at `capstan store status` twice.
    - Does $host receive anything from the other members? See its journal.
    explanation: >-
      $host could send to the other members and received nothing from them. It fell behind and asked for votes in vain;
      pre-vote kept it from deposing the leader.
    remedy:
    - capstan gym repair network $machine

  policy-denies:
    area: network
    grade: medium
    cause: network-policy
    places: [networkpolicy/hardening]
    strike:
    - apply:
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: hardening, namespace: shop}
        spec: {podSelector: {matchLabels: {app: $app}}, ingress: [{ports: [{port: 8080}]}]}
    symptom: traffic
    hints:
    - Pods and endpoints are fine. Can the apps reach each other?
    - "`capstan trace -n shop pod/POD svc/$app`, from a pod of $other."
    explanation: >-
      A NetworkPolicy allowed only port 8080 into the pods of $app. That is the port of the Service; policies see the
      port of the pod, which is 80.
    remedy:
    - kubectl -n shop delete networkpolicy hardening

  image-misspelt:
    area: configuration
    grade: easy
    cause: image
    places: [deployment/$app]
    strike:
    - setImage: {object: deployment/$app, namespace: shop, image: "nginx:1.277"}
    symptom: replicas
    hints:
    - "`kubectl -n shop get pods`"
    - Read the Events of the newest pod of $app.
    explanation: >-
      $app was given the tag 1.277, which does not exist. The rollout stopped after one pod, because maxUnavailable is
      1; the other old pod kept serving.
    remedy:
    - kubectl -n shop rollout undo deployment/$app

  crash-loop:
    area: configuration
    grade: easy
    cause: command
    places: [deployment/$app]
    strike:
    - patch:
        object: deployment/$app
        namespace: shop
        patch: {spec: {template: {spec: {containers: [{name: app,
          command: [sh, -c, "echo unknown option --workers; exit 2"]}]}}}}
    symptom: replicas
    hints:
    - Look at the restarts of the pods.
    - "`kubectl -n shop logs POD`"
    explanation: >-
      A new revision of $app had a command that ends with an error. CrashLoopBackOff is only the kubelet's wait between
      attempts; the reason is in the container's log.
    remedy:
    - kubectl -n shop rollout undo deployment/$app

  never-ready:
    area: configuration
    grade: medium
    cause: probe
    places: [deployment/$app]
    strike:
    - patch:
        object: deployment/$app
        namespace: shop
        patch: {spec: {template: {spec: {containers: [{name: app,
          readinessProbe: {exec: {command: [sh, -c, "exit 1"]}}}]}}}}
    symptom: replicas
    hints:
    - A pod is Running and gets no traffic.
    - Read the Events of the newest pod of $app.
    explanation: >-
      A new readiness probe of $app always failed. Such a pod is not restarted; it stays out of its Service and holds up
      the rollout.
    remedy:
    - kubectl -n shop rollout undo deployment/$app

  key-renamed:
    area: configuration
    grade: medium
    cause: settings
    places: [configmap/$app]
    strike:
    - patch:
        object: configmap/$app
        namespace: shop
        patch: {data: {currency: null, Currency: EUR}}
    - delete: {kind: pod, namespace: shop, labels: app=$app, amount: one}
    symptom: replicas
    hints:
    - Two pods of one revision differ. What has changed between their starts?
    - Where does the environment of $app come from?
    explanation: >-
      A key of the ConfigMap $app was renamed. Variables are read when a container starts, so nothing failed until a pod
      was replaced, and the Deployment had no revision to go back to.
    remedy:
    - kubectl -n shop patch configmap $app -p '{"data":{"currency":"EUR"}}'

  selector-crossed:
    area: configuration
    grade: hard
    cause: selector
    places: [service/$app]
    strike:
    - patch:
        object: service/$app
        namespace: shop
        patch: {spec: {selector: {app: $other}}}
    symptom: traffic
    hints:
    - Every Service answers. Which pod does?
    - Compare `kubectl -n shop get endpoints` with the addresses of the pods.
    - "`kubectl -n shop get services -o wide`"
    explanation: >-
      The Service $app selected the pods of $other. It had ready endpoints and answered with 200, from the wrong
      program.
    remedy:
    - kubectl -n shop patch service $app -p '{"spec":{"selector":{"app":"$app"}}}'

  wrong-target-port:
    area: configuration
    grade: medium
    cause: port
    places: [service/$app]
    strike:
    - patch:
        object: service/$app
        namespace: shop
        patch: {spec: {ports: [{port: 8080, targetPort: 8080}]}}
    symptom: traffic
    hints:
    - All pods are ready, and one Service refuses connections.
    - Compare the ports in `kubectl -n shop get endpoints`.
    explanation: >-
      The Service $app led to port 8080 of its pods, which listen on 80. Nothing checks a numeric targetPort against the
      containers.
    remedy:
    - kubectl -n shop patch service $app -p '{"spec":{"ports":[{"port":8080,"targetPort":80}]}}'

  security-level:
    area: configuration
    grade: hard
    cause: admission
    places: [namespace/shop]
    strike:
    - patch:
        object: namespace/shop
        patch: {metadata: {labels: {pod-security.kubernetes.io/enforce: restricted}}}
    - delete: {kind: pod, namespace: shop, labels: app=$app, amount: one}
    symptom: new-pods
    hints:
    - A pod is missing, not Pending.
    - Read the Events of the ReplicaSet of $app.
    - "`kubectl get namespace shop --show-labels`"
    explanation: >-
      The namespace was labelled to enforce the level restricted, which the shop's pods do not meet. Running pods are
      left alone, so it showed only when one had to be replaced.
    remedy:
    - kubectl label namespace shop pod-security.kubernetes.io/enforce-

  pod-quota:
    area: quota
    grade: easy
    cause: quota
    places: [resourcequota/budget]
    strike:
    - apply:
        apiVersion: v1
        kind: ResourceQuota
        metadata: {name: budget, namespace: shop}
        spec: {hard: {pods: "4"}}
    - delete: {kind: pod, namespace: shop, labels: app=$app, amount: one}
    symptom: new-pods
    hints:
    - A pod is missing, not Pending.
    - "`kubectl -n shop get events`"
    explanation: >-
      A ResourceQuota allowed four pods where six ran. A quota ends no pod, but refuses each replacement. The refusal
      goes to the ReplicaSet, so `get pods` shows nothing of it.
    remedy:
    - kubectl -n shop delete resourcequota budget

  default-limit:
    area: quota
    grade: medium
    cause: quota
    places: [limitrange/defaults]
    strike:
    - apply:
        apiVersion: v1
        kind: LimitRange
        metadata: {name: defaults, namespace: shop}
        spec: {limits: [{type: Container, default: {cpu: 20m}}]}
    - delete: {kind: pod, namespace: shop, labels: app=$app, amount: one}
    symptom: new-pods
    hints:
    - Read the Events of the ReplicaSet of $app.
    - They name a limit that the Deployment does not have. What adds it?
    explanation: >-
      A LimitRange gave containers a default limit of 20m, less than the 50m that they request. That made every new pod
      invalid, with an error that does not name the LimitRange.
    remedy:
    - kubectl -n shop delete limitrange defaults

  store-full:
    area: quota
    grade: hard
    cause: store-quota
    places: [store-0, store-1, store-2]
    strike:
    - storeQuota: 4096
    symptom: api
    hints:
    - Everything looks well. Try to change something.
    - All apiservers refuse alike.
    - Read the sizes and alarms in `capstan store status`. An alarm holds for all members.
    explanation: >-
      The store's quota was set below its size, and it raised the alarm NOSPACE. Reads went on and showed a healthy
      cluster, because no status could be written. More room is not enough: the alarm stays until it is cleared.
    remedy:
    - capstan store quota 2000000000
    - capstan store alarm clear
