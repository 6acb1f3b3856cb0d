"""The fields of the core group's kinds other than pods, their templates and persistent volumes."""

FIELDS = """
Namespace                        A scope for names. Deleting it deletes all objects in it.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           NamespaceSpec
  status                         NamespaceStatus
NamespaceSpec
  finalizers                     [ruled]               Entries that must be removed before the namespace disappears.
                                                       `kubernetes` stands for deleting its objects.
NamespaceStatus
  phase?                         ruled = Active        Active, or Terminating while its objects are being deleted.
  conditions                     [Condition] by type repeats  Problems that hold up the deletion of the namespace.

Node                             A machine that runs pods.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           NodeSpec
  status                         NodeStatus
NodeSpec
  podCIDR                        ruled                 The range of addresses for the node's pods.
  podCIDRs                       [cidr] set repeats    The same, at most one range for each IP family.
  providerID                     text                  Identifies the machine at a cloud provider.
  unschedulable                  bool                  The node is cordoned: the scheduler places no new pods on it.
                                                       Running pods stay.
  taints                         [Taint] at ../../metadata/taints  Keep away pods that do not tolerate them.
  externalID                     text                  No longer used.
  configSource                   object                No longer used.
  podPreemptionPolicy            object                Whether pods are evicted so that another one can grow. Has no
                                                       effect in this cluster.
Taint
  key!0                          qualified-name        The key of the taint. Tolerations name it.
  value                          label-value           Compared by tolerations with the operator Equal.
  effect!                        NoExecute|NoSchedule|PreferNoSchedule
                                                       NoSchedule keeps new pods away, NoExecute also evicts running
                                                       ones, PreferNoSchedule is avoided if possible.
  timeAdded                      time                  When a NoExecute taint was added.
NodeStatus
  capacity                       resources unchecked   All resources of the machine.
  allocatable                    resources unchecked   The resources that pods can request.
  conditions                     [Condition] by type repeats
                                                       Whether the node is ready, and whether it runs short of memory,
                                                       disk space or process ids.
  addresses                      [NodeAddress] by type repeats  Where the node can be reached.
  nodeInfo                       NodeSystemInfo        Versions and identifiers of the node's software.
  images                         [ContainerImage]      Container images that are on the node already.
  daemonEndpoints                NodeDaemonEndpoints   The port of the kubelet.
  phase                          text                  No longer used.
  volumesAttached                [AttachedVolume]      Volumes that are attached to the node.
  volumesInUse                   [text]                Attached volumes that pods still use.
  runtimeHandlers                [NodeRuntimeHandler]  What the node's container runtimes support.
  features                       NodeFeatures          Features of the node's container runtime.
  config                         object                No longer used.
  declaredFeatures               [text]                Optional features that the kubelet has.
NodeDaemonEndpoints
  kubeletEndpoint                DaemonEndpoint        Where the kubelet listens.
DaemonEndpoint
  Port                           int32                 The number of the port.
AttachedVolume
  name                           text                  The name of the volume.
  devicePath                     text                  The device under which the node has it.
NodeRuntimeHandler
  name                           text                  The name of the handler; empty for the default one.
  features                       NodeRuntimeHandlerFeatures  What the handler supports.
NodeRuntimeHandlerFeatures
  recursiveReadOnlyMounts        bool                  Mounts can be read-only at every depth.
  userNamespaces                 bool                  Pods can have a user namespace of their own.
NodeFeatures
  supplementalGroupsPolicy       bool                  The runtime supports the field of that name.
NodeAddress
  type                           text = ""             InternalIP, ExternalIP or Hostname.
  address                        text = ""             The address.
ContainerImage
  names                          [text]                Names of the image.
  sizeBytes                      int64                 The size of the image in bytes.
NodeSystemInfo
  machineID                      text                  Identifies the machine in the cluster.
  systemUUID                     text                  Identifies the hardware.
  bootID                         text                  Changes each time the machine boots.
  kernelVersion                  text                  The version of the kernel.
  osImage                        text                  The name and version of the operating system.
  containerRuntimeVersion        text                  The container runtime and its version.
  kubeletVersion                 text                  The version of the kubelet.
  kubeProxyVersion               text                  No longer used.
  operatingSystem                text                  Such as linux.
  architecture                   text                  Such as amd64.
  swap                           NodeSwapStatus        The swap space of the node.
NodeSwapStatus
  capacity                       int64                 The size of the swap space in bytes.

Service                          One stable address and name for a set of pods.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ServiceSpec = {}
  status                         ServiceStatus
ServiceSpec
  type?                          ClusterIP|ExternalName|LoadBalancer|NodePort = ClusterIP
                                                       How clients reach the Service: ClusterIP inside the cluster,
                                                       NodePort also at a port of every node, LoadBalancer also through
                                                       a load balancer, if the cluster has one. ExternalName is only an
                                                       alias in DNS.
  selector                       labels atomic         The labels of the pods that serve it. Without a selector its
                                                       Endpoints are managed by other means.
  ports                          [ServicePort] by port,protocol
                                                       The ports of the Service, and where they lead on its pods.
  clusterIP                      ruled                 The virtual address of the Service. Assigned by the server if it
                                                       is missing; "None" makes a headless Service, which clients use by
                                                       the addresses of its pods.
  clusterIPs?                    [ruled]               The same, one address for each IP family.
  externalIPs                    [endpoint-ip]         Addresses of nodes at which the Service is reachable too.
  externalName                   ruled                 The DNS name that a Service of type ExternalName stands for.
  externalTrafficPolicy?         ruled                 Cluster sends requests from outside to any pod; Local only to
                                                       pods on the node that received them.
  internalTrafficPolicy          Cluster|Local         Cluster sends requests from pods to any pod; Local only to pods
                                                       on the same node.
  trafficDistribution*           PreferClose|PreferSameNode|PreferSameZone
                                                       Which pods are preferred, such as PreferClose.
  healthCheckNodePort            int32                 The port at which a load balancer checks whether a node has pods
                                                       of the Service, for the policy Local.
  ipFamilies?                    [IPv4|IPv6]           IPv4, IPv6 or both, in the order of clusterIPs.
  ipFamilyPolicy                 PreferDualStack|RequireDualStack|SingleStack
                                                       Whether the Service has addresses of one IP family or of two.
  allocateLoadBalancerNodePorts  bool                  False: a Service of type LoadBalancer gets no ports on the nodes.
  loadBalancerClass              ruled                 Selects the load balancer implementation, if there are several.
  loadBalancerIP                 text                  Requests this address from the load balancer. Few implementations
                                                       support it.
  loadBalancerSourceRanges       [ruled]               The clients that may connect through the load balancer; all if it
                                                       is empty.
  publishNotReadyAddresses       bool                  Include pods that are not ready, for example to let them find
                                                       each other while they start.
  sessionAffinity?               ClientIP|None = None  ClientIP sends all connections from one client to the same pod.
  sessionAffinityConfig          SessionAffinityConfig  Settings of the session affinity.
SessionAffinityConfig
  clientIP                       ClientIPConfig        Settings of ClientIP affinity.
ClientIPConfig
  timeoutSeconds                 int32(1..86400)       Seconds without a connection after which a client may get another
                                                       pod.
ServicePort
  port!0                         port                  The port of the Service.
  name                           dns-label             Required if the Service has several ports.
  protocol?                      SCTP|TCP|UDP = TCP    The transport protocol.
  targetPort                     port-or-name          The port of the pods, by number or by name; the same as `port` if
                                                       it is missing.
  nodePort                       int32                 The port on every node for the types NodePort and LoadBalancer,
                                                       30000 to 32767. Assigned by the server if it is missing.
  appProtocol*                   qualified-name        The application protocol, such as http or kubernetes.io/h2c, as a
                                                       hint for implementations.
ServiceStatus
  loadBalancer                   LoadBalancerStatus = {}  The load balancer of the Service.
  conditions                     [Condition] by type repeats  The latest observations of the Service.
LoadBalancerStatus
  ingress                        [LoadBalancerIngress]  The addresses at which the load balancer is reachable.
LoadBalancerIngress
  ip                             ip                    An IP address.
  hostname                       host-name             A DNS name.
  ipMode                         Proxy|VIP             Whether packets arrive with the address of the load balancer
                                                       (VIP) or of the node (Proxy).
  ports                          [PortStatus]          The state of each port.
PortStatus
  port                           int32 = 0             The number of the port.
  protocol                       text = ""             The transport protocol.
  error                          text                  What is wrong with the port.

Endpoints                        The addresses behind a Service. EndpointSlices hold the same in parts and are
                                 preferred.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  subsets                        [EndpointSubset]      Groups of addresses that share the same ports.
EndpointSubset
  addresses                      [EndpointAddress]     Addresses of pods that are ready.
  notReadyAddresses              [EndpointAddress]     Addresses of pods that are not ready.
  ports                          [EndpointPort]        The ports at these addresses.
EndpointAddress atomic
  ip!0                           endpoint-ip           The address.
  hostname                       dns-label             The host name of the pod.
  nodeName*                      dns-subdomain         The node of the pod.
  targetRef                      ObjectReference       The pod.
EndpointPort atomic
  port!0                         port                  The port number.
  name                           dns-label             The name of the Service's port.
  protocol?                      SCTP|TCP|UDP = TCP    The transport protocol.
  appProtocol*                   qualified-name        The application protocol, from the Service's port.

ConfigMap                        Configuration that pods read as environment variables or files.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  data                           {config-key: text}    Text by key.
  binaryData                     {config-key: base64}  Binary data by key, base64 encoded. A key cannot be in `data`
                                                       too.
  immutable                      bool                  If true, neither the data nor this field can be changed any more.
Secret                           Confidential data, such as passwords and keys, that pods read as environment variables
                                 or files.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  type?                          text = Opaque         What the Secret is for. Some types require certain keys, such as
                                                       kubernetes.io/tls. Cannot be changed.
  data                           {config-key: base64}  Values by key, base64 encoded.
  stringData                     {text}                Values as plain text. For writing only: the server moves them to
                                                       `data`.
  immutable                      bool                  If true, neither the data nor this field can be changed any more.
ServiceAccount                   An identity for pods, with which they use the API.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  secrets                        [ObjectReference] by name repeats  Secrets that belong to the account.
  imagePullSecrets               [LocalObjectReference unchecked]  Default of the same field of its pods.
  automountServiceAccountToken   bool                  False: pods of this account get no API token, unless they ask for
                                                       it.

Event                            Something that happened to an object. Events are deleted after about an hour.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  involvedObject                 ObjectReference = {}  The object that the event is about.
  reason                         text                  What happened, as one CamelCase word.
  message                        text                  What happened, for people.
  type?                          ruled                 Normal, or Warning for a possible problem.
  source                         EventSource = {}      The component that reported the event.
  count                          int32                 How many times it has happened.
  firstTimestamp                 time                  When it happened first.
  lastTimestamp                  time                  When it happened last.
  eventTime                      micro-time            When it happened, to the microsecond.
  series                         EventSeries           Set if the event is repeated.
  action                         text                  What was done or failed.
  related                        ObjectReference       A second object that the event is about.
  reportingComponent             text                  The component that reported the event, such as
                                                       kubernetes.io/kubelet.
  reportingInstance              text                  The instance of that component, such as the name of the node.
EventSource
  component                      text                  The name of the component.
  host                           text                  The node of the component.
EventSeries
  count                          int32                 How many times the event has happened.
  lastObservedTime               micro-time            When it happened last.

LimitRange                       Bounds and defaults for the resources of each container, pod or claim in a namespace.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           LimitRangeSpec
LimitRangeSpec
  limits                         [LimitRangeItem]      The bounds, by type.
LimitRangeItem
  type!0                         limit-type            Container, Pod or PersistentVolumeClaim.
  max                            resources unchecked   The highest amount allowed.
  min                            resources unchecked   The lowest amount allowed.
  default                        resources unchecked   Limits for containers that set none.
  defaultRequest                 resources unchecked   Requests for containers that set none.
  maxLimitRequestRatio           resources unchecked   How many times its request a limit may be.

ResourceQuota                    The most that all objects of a namespace may use together.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           ResourceQuotaSpec
  status                         ResourceQuotaStatus
ResourceQuotaSpec
  hard                           resources             The highest amount of each resource, such as pods, requests.cpu
                                                       or count/deployments.apps.
  scopes                         [ruled]               Count only objects to which all of these scopes apply.
  scopeSelector                  ScopeSelector         The same as conditions on scopes.
ScopeSelector atomic
  matchExpressions               [ScopedResourceSelectorRequirement]  The conditions. All must hold.
ScopedResourceSelectorRequirement
  scopeName                      ruled = ""            Terminating, NotTerminating, BestEffort, NotBestEffort,
                                                       PriorityClass or CrossNamespacePodAffinity.
  operator                       ruled = ""            In and NotIn compare the scope with `values`; other scopes than
                                                       PriorityClass allow only Exists.
  values                         [text]                For In and NotIn: names of PriorityClasses.
ResourceQuotaStatus
  hard                           resources             The amounts of `spec.hard` that are enforced.
  used                           resources             What the objects of the namespace use now.

ComponentStatus                  The health of a component of the control plane. Computed at each read.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  conditions                     [ComponentCondition] by type  Whether the component is healthy.
ComponentCondition
  type!                          text                  Always Healthy.
  status!                        False|True|Unknown    True, False, or Unknown where the component cannot be reached.
  message                        text                  Details, for people.
  error                          text                  What went wrong with the check.
"""
