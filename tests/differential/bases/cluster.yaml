# Valid objects of the kinds that hold settings and describe the cluster.
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, labels: {app: web}, annotations: {note: text}}
data: {color: blue, app.properties: "a=1"}
binaryData: {logo: AAEC}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: frozen}
immutable: true
data: {color: blue}
---
apiVersion: v1
kind: Secret
metadata: {name: words}
data: {word: d29yZA==}
stringData: {other: text}
---
apiVersion: v1
kind: Secret
metadata: {name: certificate}
type: kubernetes.io/tls
immutable: true
data: {tls.crt: YQ==, tls.key: YQ==}
---
apiVersion: v1
kind: Secret
metadata: {name: registry}
type: kubernetes.io/dockerconfigjson
data: {.dockerconfigjson: e30=}
---
apiVersion: v1
kind: Secret
metadata: {name: login}
type: kubernetes.io/basic-auth
stringData: {username: jane}
---
apiVersion: v1
kind: Secret
metadata: {name: shell}
type: kubernetes.io/ssh-auth
data: {ssh-privatekey: YQ==}
---
apiVersion: v1
kind: Secret
metadata: {name: of-an-account, annotations: {kubernetes.io/service-account.name: builder}}
type: kubernetes.io/service-account-token
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: robot}
automountServiceAccountToken: false
secrets: [{name: words}]
imagePullSecrets: [{name: registry}]
---
apiVersion: v1
kind: Namespace
metadata: {name: team, labels: {pod-security.kubernetes.io/enforce: baseline, pod-security.kubernetes.io/enforce-version: v1.30}}
spec: {finalizers: [example.com/keep]}
status: {phase: Active, conditions: [{type: NamespaceContentRemaining, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: worker-7, labels: {zone: a}}
spec:
  podCIDR: 198.51.100.0/24
  podCIDRs: [198.51.100.0/24, "2001:db8::/64"]
  providerID: example://worker-7
  unschedulable: true
  taints: [{key: example.com/busy, value: very, effect: NoSchedule}, {key: gone, effect: NoExecute, timeAdded: "2020-01-01T00:00:00Z"}]
status:
  capacity: {cpu: "4", memory: 8Gi, pods: "110"}
  allocatable: {cpu: 3500m, memory: 7Gi, pods: "110"}
  addresses: [{type: InternalIP, address: 127.0.0.1}, {type: Hostname, address: worker-7}]
  conditions: [{type: Ready, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z", lastHeartbeatTime: "2020-01-01T00:00:00Z"}]
  daemonEndpoints: {kubeletEndpoint: {Port: 10250}}
  nodeInfo: {architecture: amd64, operatingSystem: linux, kubeletVersion: v1.34.0, swap: {capacity: 1024}}
  images: [{names: [nginx], sizeBytes: 1000}]
  volumesInUse: [one]
  volumesAttached: [{name: one, devicePath: /dev/sdb}]
  runtimeHandlers: [{name: runc, features: {userNamespaces: true}}]
---
apiVersion: v1
kind: LimitRange
metadata: {name: limits}
spec:
  limits:
    - {type: Container, min: {cpu: 10m}, max: {cpu: "2"}, default: {cpu: 500m}, defaultRequest: {cpu: 100m}, maxLimitRequestRatio: {cpu: "10"}}
    - {type: Pod, max: {memory: 4Gi}}
    - {type: PersistentVolumeClaim, min: {storage: 1Gi}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: counts}
spec: {hard: {pods: "10", requests.cpu: "4", count/jobs.batch: "5", requests.storage: 10Gi}}
status: {hard: {pods: "10"}, used: {pods: "1"}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: scoped}
spec:
  hard: {pods: "10"}
  scopes: [NotTerminating]
  scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [high]}]}
---
apiVersion: v1
kind: Event
metadata: {name: pulled}
involvedObject: {apiVersion: v1, kind: Pod, name: web, namespace: shop, fieldPath: "spec.containers{web}"}
type: Normal
reason: Pulled
message: the image is there
count: 2
source: {component: kubelet, host: worker-0}
firstTimestamp: "2020-01-01T00:00:00Z"
lastTimestamp: "2020-01-01T00:00:00Z"
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: {name: scheduled}
regarding: {apiVersion: v1, kind: Pod, name: web, namespace: shop}
related: {kind: Node, name: worker-0}
type: Normal
reason: Scheduled
action: Binding
note: the pod has a node
eventTime: "2020-01-01T00:00:00.000000Z"
reportingController: example.com/scheduler
reportingInstance: scheduler-0
series: {count: 2, lastObservedTime: "2020-01-01T00:00:00.000000Z"}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: leader}
spec: {holderIdentity: one, leaseDurationSeconds: 15, leaseTransitions: 1, acquireTime: "2020-01-01T00:00:00.000000Z", renewTime: "2020-01-01T00:00:00.000000Z"}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: batch}
value: 100
preemptionPolicy: Never
description: for work that can wait
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: machine}
handler: kata
overhead: {podFixed: {cpu: 250m, memory: 120Mi}}
scheduling: {nodeSelector: {runtime: kata}, tolerations: [{key: runtime, operator: Equal, value: kata, effect: NoSchedule}]}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: {name: robots}
spec:
  matchingPrecedence: 900
  priorityLevelConfiguration: {name: robots}
  distinguisherMethod: {type: ByUser}
  rules:
    - subjects:
        - {kind: User, user: {name: jane}}
        - {kind: Group, group: {name: robots}}
        - {kind: ServiceAccount, serviceAccount: {name: robot, namespace: shop}}
      resourceRules: [{verbs: [get, list], apiGroups: [apps], resources: [deployments], namespaces: [shop], clusterScope: true}]
      nonResourceRules: [{verbs: [get], nonResourceURLs: [/healthz/*]}]
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: queued}
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 5
    lendablePercent: 20
    borrowingLimitPercent: 50
    limitResponse: {type: Queue, queuing: {queues: 16, handSize: 4, queueLengthLimit: 20}}
status: {conditions: [{type: Checked, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: rejecting}
spec: {type: Limited, limited: {limitResponse: {type: Reject}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, singular: widget, kind: Widget, listKind: WidgetList, shortNames: [wd], categories: [toys]}
  conversion: {strategy: None}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}, scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size, labelSelectorPath: .status.selector}}
      additionalPrinterColumns: [{name: Size, type: integer, format: int32, priority: 1, jsonPath: .spec.size}]
      selectableFields: [{jsonPath: .spec.color}]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [size]
              x-kubernetes-validations: [{rule: self.size < 100, message: too large, reason: FieldValueForbidden, fieldPath: .size}]
              properties:
                size: {type: integer, minimum: 0, default: 1}
                color: {type: string, enum: [red, blue], maxLength: 10, pattern: "^[a-z]+$"}
                parts:
                  type: array
                  maxItems: 5
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items: {type: object, required: [name], properties: {name: {type: string}}}
            status: {type: object, x-kubernetes-preserve-unknown-fields: true}
    - {name: v1beta1, served: true, storage: false, deprecated: true, deprecationWarning: use v1, schema: {openAPIV3Schema: {type: object}}}
