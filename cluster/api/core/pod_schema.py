"""The fields of pods and pod templates."""

FIELDS = """
Pod                              A group of containers that run on one node and share an address and volumes.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          PodSpec = {}
  status                         PodStatus
PodTemplateSpec
  metadata                       ObjectMeta at ..      Labels and annotations for the pods.
  spec                           PodSpec = {}          The desired state of the pods.
PodSpec
  containers!                    [Container] by name   The containers of the pod, at least one. They run side by side.
  initContainers                 [Container] by name   Containers that run before the others. Each must succeed before
                                                       the next one starts.
  ephemeralContainers            [Container] by name   Containers for debugging that were added to the running pod, for
                                                       example by `kubectl debug`.
  volumes                        [Volume] by name retain  Volumes that the containers can mount.
  restartPolicy?                 Always|OnFailure|Never = Always
                                                       When ended containers are started again: always, only after a
                                                       failure, or never.
  terminationGracePeriodSeconds  int64 = 30            Seconds that containers have to end after the stop signal. Then
                                                       they are killed.
  activeDeadlineSeconds          int64(1..2147483647)  Seconds after its start at which the pod is stopped and fails.
  dnsPolicy?                     ClusterFirst|ClusterFirstWithHostNet|Default|None = ClusterFirst
                                                       How the containers resolve names.
  dnsConfig                      PodDNSConfig          Name servers and search domains.
  nodeSelector                   labels atomic         Labels that the node must have.
  serviceAccountName             dns-subdomain         The ServiceAccount with which the containers use the API.
  serviceAccount                 ruled                 The old name of serviceAccountName. The server keeps the two
                                                       equal.
  automountServiceAccountToken   bool                  False: the containers get no API token.
  nodeName                       dns-subdomain         The node of the pod. Set by the scheduler.
  hostNetwork                    bool                  Use the address and the ports of the node instead of an own
                                                       address.
  hostPID                        bool                  See the processes of the node. Has no effect with the runtime
                                                       `container`.
  hostIPC                        bool                  Use the inter-process communication of the node. Has no effect
                                                       with the runtime `container`.
  hostUsers                      bool                  False: run in an own user namespace. Has no effect with the
                                                       runtime `process` if false.
  shareProcessNamespace          bool                  The containers see each other's processes. Has no effect with the
                                                       runtime `process`.
  securityContext                PodSecurityContext = {}
                                                       User, groups and other security settings for all containers.
  imagePullSecrets               [LocalObjectReference] by name repeats
                                                       Secrets with credentials for the image registries. They are used
                                                       after `up --pull-images`; otherwise no image is downloaded.
  hostname                       dns-label             Its host name, and its name in the Endpoints of `subdomain`. Has
                                                       no effect with the runtime `process` except on the variable
                                                       HOSTNAME and on DNS.
  subdomain                      dns-label             The headless Service that lists the pod by its host name.
  setHostnameAsFQDN              bool                  Use the full DNS name as the host name. Has no effect with the
                                                       runtime `process` except on the variable HOSTNAME and on DNS.
  affinity                       Affinity cached       Rules for choosing a node by its labels and by the pods that run
                                                       there.
  schedulerName?                 text = default-scheduler  The scheduler that chooses the node.
  tolerations                    [Toleration] cached   Allow the pod to run on nodes with matching taints.
  hostAliases                    [HostAlias] by ip repeats
                                                       Additional lines for /etc/hosts. Has no effect with the runtime
                                                       `process`.
  priorityClassName              dns-subdomain         The PriorityClass of the pod. Pods with a higher priority are
                                                       scheduled first.
  priority                       int32                 The value of the PriorityClass. Set by the server.
  preemptionPolicy               PreemptLowerPriority|Never
                                                       Whether pods of lower priority may be evicted to make room for
                                                       this one.
  readinessGates                 [PodReadinessGate]    Conditions that must be True, besides ready containers, before
                                                       the pod is ready.
  runtimeClassName*              dns-subdomain         The RuntimeClass that selects the container runtime. Has no
                                                       effect in this cluster.
  enableServiceLinks             bool                  Give the containers environment variables with the addresses of
                                                       the namespace's Services.
  overhead                       resources at limits   Resources that the pod needs in addition to its containers.
  topologySpreadConstraints      [TopologySpreadConstraint] by topologyKey,whenUnsatisfiable repeats
                                                       How evenly matching pods must be spread over zones, nodes or
                                                       other groups of nodes.
  os                             PodOS                 The operating system that the pod needs. Has no effect in this
                                                       cluster for windows.
  schedulingGates                [PodSchedulingGate] by name repeats
                                                       The pod is not scheduled before all gates are removed.
  resourceClaims                 [PodResourceClaim] by name
                                                       Claims for devices that the containers can use. Has no effect in
                                                       this cluster.
  resources                      ResourceRequirements  Requests and limits of the pod as a whole, instead of the sums of
                                                       its containers. Has no effect in this cluster for limits.
  hostnameOverride*              dns-subdomain         The host name. Names in DNS stay as they are. Has no effect with
                                                       the runtime `process` except on the variable HOSTNAME and on DNS.
  schedulingGroup                PodSchedulingGroup    The pods with which this one is scheduled together. Has no effect
                                                       in this cluster.
  evictionResponders             [EvictionResponder] by name
                                                       Controllers that take part in evicting the pod. Has no effect in
                                                       this cluster.
PodSchedulingGroup
  podGroupName*                  dns-subdomain         The name of a PodGroup in the same namespace.
EvictionResponder
  name!                          text                  The name of the controller.
  priority                       int32                 Decides the order of the controllers.
PodOS
  name!                          linux|windows         Either linux or windows.
PodSchedulingGate
  name!0                         qualified-name at ..  The name of the gate.
PodResourceClaim
  name!                          dns-label             The name by which containers refer to the claim.
  resourceClaimName*             dns-subdomain         An existing ResourceClaim.
  resourceClaimTemplateName*     dns-subdomain         A template for a ResourceClaim that lives as long as the pod.
PodReadinessGate
  conditionType!0                qualified-name        The type of a condition in the pod's status.
LocalObjectReference atomic
  name                           text                  The name of the object, in the same namespace.
HostAlias
  ip!0                           ip                    The address.
  hostnames                      [dns-subdomain]       Names for the address.
PodDNSConfig
  nameservers                    [ip]                  Addresses of name servers. Has no effect with the runtime
                                                       `process` except for the first one with dnsPolicy None.
  searches                       [search-domain]       Domains in which short names are looked up.
  options                        [PodDNSConfigOption]  Options of the resolver.
PodDNSConfigOption
  name!                          text at ..            The name of the option.
  value                          text                  The value of the option.

Container
  name!                          dns-label             Unique in the pod. Cannot be changed.
  image                          ruled                 The image, as NAME or NAME:TAG: one that was loaded, pulled or
                                                       built, or a built-in one. For any other, `command` runs with the
                                                       machine's programs, or a placeholder does.
  imagePullPolicy?               Always|IfNotPresent|Never
                                                       When the image is pulled. Defaults to Always for the tag `latest`
                                                       and for images without a tag, otherwise to IfNotPresent.
  command                        [text]                Replaces the entry point of the image. No shell is involved;
                                                       $(NAME) is replaced by an environment variable.
  args                           [text]                Arguments of the command.
  workingDir                     text                  The directory in which the command starts. Has no effect with the
                                                       runtime `process` for absolute paths.
  ports                          [ContainerPort] by containerPort,protocol repeats cached
                                                       Ports that the container listens on. Probes and Services can
                                                       refer to them by name.
  env                            [EnvVar] by name repeats cached  Environment variables.
  envFrom                        [EnvFromSource] cached
                                                       ConfigMaps and Secrets of which every key becomes an environment
                                                       variable.
  resources                      ResourceRequirements cached = {}
                                                       The compute resources that the container needs, and the most it
                                                       may use.
  resizePolicy                   [ContainerResizePolicy]
                                                       Whether the container restarts when its resources are changed.
  restartPolicy                  Always|OnFailure|Never
                                                       Always makes an init container a sidecar, which keeps running
                                                       beside the containers. Otherwise it replaces the pod's policy.
  volumeMounts                   [VolumeMount] by mountPath repeats
                                                       Where the container sees which of the pod's volumes. Has no
                                                       effect with the runtime `process` for absolute paths.
  volumeDevices                  [VolumeDevice] by devicePath repeats
                                                       Block devices for the container. Has no effect in this cluster.
  livenessProbe                  Probe cached          The container is restarted when this probe fails.
  readinessProbe                 Probe cached          While this probe fails, the pod is not ready and Services send it
                                                       no requests.
  startupProbe                   Probe cached          The other probes begin after this one has succeeded. The
                                                       container is restarted if it fails.
  lifecycle                      Lifecycle             Actions after the start and before the stop of the container.
  securityContext                SecurityContext cached
                                                       Security settings of the container. They take precedence over
                                                       those of the pod.
  terminationMessagePath?        text = /dev/termination-log
                                                       A file in the container with its last message, for the
                                                       container's status. Has no effect with the runtime `process`.
  terminationMessagePolicy?      File|FallbackToLogsOnError = File
                                                       FallbackToLogsOnError uses the end of the log after a failure
                                                       without a message. Has no effect with the runtime `process`.
  stdin                          bool                  Keep a standard input open, to which `kubectl attach` can write.
  stdinOnce                      bool                  Close the standard input when the first client detaches.
  tty                            bool                  Run the command in a terminal. Needs `stdin`.
  targetContainerName            ruled                 Only for ephemeral containers: the container whose processes it
                                                       sees. Has no effect with the runtime `process`.
  restartPolicyRules             [ContainerRestartRule] max 20
                                                       Exceptions to `restartPolicy` by exit status; the first that
                                                       matches counts.
ContainerRestartRule
  action!0                       Restart|RestartAllContainers  What is started again.
  exitCodes!*                    ContainerRestartRuleOnExitCodes  When the rule matches.
ContainerRestartRuleOnExitCodes
  operator!0                     In|NotIn              Whether the exit status must be among `values`, or must not.
  values                         [int32] set repeats max 255  Exit statuses.
ContainerPort
  containerPort!?                port                  The port number.
  name                           port-name             Unique in the pod. Probes and Services can use it instead of the
                                                       number.
  protocol?                      SCTP|TCP|UDP = TCP    The transport protocol. Has no effect in this cluster for SCTP.
  hostPort?                      port                  A port of the node. Two pods with the same one cannot share a
                                                       node. Has no effect in this cluster on the pod network `loopback`
                                                       without hostNetwork.
  hostIP                         text                  The address of the node to use with hostPort. Has no effect in
                                                       this cluster without hostNetwork, for IPv6 or on the pod network
                                                       `loopback`.
ContainerResizePolicy
  resourceName!                  cpu|memory at ../..   Either cpu or memory.
  restartPolicy!                 NotRequired|RestartContainer at ../..
                                                       Whether the container restarts when the resource is changed.
ResourceRequirements
  requests                       resources             What is reserved for the container. The scheduler chooses a node
                                                       with enough left.
  limits                         resources             The most that the container may use. Has no effect in this
                                                       cluster for other resources than memory and disk.
  claims                         [ContainerResourceClaim] by name repeats
                                                       Claims of the pod that the container uses. Has no effect in this
                                                       cluster.
ContainerResourceClaim
  name!                          ruled at ..           An entry of the pod's resourceClaims.
  request                        dns-label             One request of the claim; all if it is missing.
EnvVar
  name!                          env-name              The name of the variable.
  value                          text                  The value. $(NAME) is replaced by a variable that is defined
                                                       earlier.
  valueFrom                      EnvVarSource          Takes the value from another place. Cannot be combined with
                                                       `value`.
EnvVarSource
  fieldRef                       ObjectFieldSelector   A field of the pod, such as status.podIP.
  resourceFieldRef               ResourceFieldSelector  A request or limit of a container.
  configMapKeyRef                KeySelector           A key of a ConfigMap.
  secretKeyRef                   KeySelector           A key of a Secret.
  fileKeyRef                     FileKeySelector       A variable of a file in a volume, with lines NAME='value'.
FileKeySelector atomic
  volumeName!                    dns-label             An emptyDir volume of the pod.
  path!                          path-without-backsteps  The file, relative to the volume.
  key!                           env-name              The name of the variable in the file.
  optional                       bool = false          If true, the container also starts without the file or the
                                                       variable.
ObjectFieldSelector atomic
  fieldPath!                     ruled                 The path of the field, such as metadata.name,
                                                       metadata.labels['app'], spec.nodeName or status.podIP.
  apiVersion?                    ruled = v1            The API version of the path.
ResourceFieldSelector atomic
  resource!                      ruled                 Such as limits.cpu or requests.memory.
  containerName                  ruled                 The container; required for volumes.
  divisor                        signed-quantity       The unit of the value, such as 1m for cpu or 1Mi for memory.
KeySelector atomic
  key!                           config-key            The key.
  name!0                         dns-subdomain         The name of the ConfigMap or Secret.
  optional                       bool                  If true, the container also starts when the object or the key
                                                       does not exist.
EnvFromSource
  prefix                         env-name              Put before the name of each variable.
  configMapRef                   OptionalReference     The ConfigMap.
  secretRef                      OptionalReference     The Secret.
OptionalReference
  name!                          subdomain-prefix      The name of the object.
  optional                       bool                  If true, the container also starts when the object does not
                                                       exist.

Probe
  exec                           ExecAction            Runs a command in the container. The exit status 0 is a success.
  httpGet                        HTTPGetAction         Sends an HTTP GET request. A status from 200 to 399 is a success.
  tcpSocket                      TCPSocketAction       Opens a TCP connection.
  grpc                           GRPCAction            Calls the gRPC health service.
  initialDelaySeconds            int32(0..)            Seconds between the start of the container and the first probe.
  timeoutSeconds?                int32(1..) = 1        Seconds after which a probe without an answer has failed.
  periodSeconds?                 int32(1..) = 10       Seconds between two probes.
  successThreshold?              int32(1..) = 1        Successes in a row after which a failed probe counts as
                                                       successful again.
  failureThreshold?              int32(1..) = 3        Failures in a row after which the probe counts as failed.
  terminationGracePeriodSeconds  int64(1..)            Used instead of the pod's value when this probe stops the
                                                       container.
ExecAction
  command!                       [text]                The program and its arguments. No shell is involved.
HTTPGetAction
  port!0                         port-or-name          The number or the name of a container port.
  path?                          text = /              The path of the request.
  host                           text                  The host to connect to; the pod if it is missing.
  scheme?                        HTTP|HTTPS = HTTP     HTTP or HTTPS. Certificates are not verified.
  httpHeaders                    [HTTPHeader]          Headers of the request.
  protocol                       text                  The version of HTTP. Has no effect in this cluster unless it is
                                                       HTTP1.
HTTPHeader
  name!0                         http-header at ../..  The name of the header.
  value                          text                  The value of the header.
TCPSocketAction
  port!0                         port-or-name          The number or the name of a container port.
  host                           text                  The host to connect to; the pod if it is missing.
GRPCAction
  port!0                         port                  The port of the gRPC service.
  service                        text = ""             The name of the service in the health request.
  mode                           text                  Whether the call uses TLS. Has no effect in this cluster unless
                                                       it is Plaintext.
Lifecycle
  postStart                      LifecycleHandler      Runs right after the container has started. If it fails, the
                                                       container is stopped.
  preStop                        LifecycleHandler      Runs before the container gets the stop signal. Its time counts
                                                       towards the grace period.
  stopSignal                     ruled                 The signal that stops the container. Has no effect with the
                                                       runtime `process`.
LifecycleHandler
  exec                           ExecAction            Runs a command in the container.
  httpGet                        HTTPGetAction         Sends an HTTP GET request.
  tcpSocket                      TCPSocketAction       Opens a TCP connection.
  sleep                          SleepAction           Waits.
SleepAction
  seconds                        int64 = 0             How long to wait.

SecurityContext
  capabilities                   Capabilities          Capabilities to add or to remove. Has no effect with the runtime
                                                       `process`.
  privileged                     bool                  Run with all rights of the node's root user. Has no effect in
                                                       this cluster beyond the pod's own network.
  seLinuxOptions                 SELinuxOptions        The SELinux context. Has no effect in this cluster.
  windowsOptions                 WindowsSecurityContextOptions  Settings for Windows. Has no effect in this cluster.
  runAsUser                      int64(0..2147483647)  The user id of the process. Has no effect with the runtime
                                                       `process`.
  runAsGroup                     int64(0..2147483647)  The group id of the process. Has no effect with the runtime
                                                       `process`.
  runAsNonRoot                   bool                  Refuse to start as root. Has no effect with the runtime
                                                       `process`.
  readOnlyRootFilesystem         bool                  Allow writing to volumes only. Has no effect with the runtime
                                                       `process`.
  allowPrivilegeEscalation       bool                  Whether a process can gain more rights than its parent has. Has
                                                       no effect with the runtime `container` if true. Has no effect
                                                       with the runtime `process` if false.
  procMount                      Default|Unmasked      How /proc is mounted.
  seccompProfile                 Profile               Restricts the system calls. Has no effect in this cluster unless
                                                       it is Unconfined.
  appArmorProfile                Profile               The AppArmor profile. Has no effect in this cluster unless it is
                                                       Unconfined.
Capabilities
  add                            [text]                Linux capabilities to add, such as NET_ADMIN. Has no effect with
                                                       the runtime `container` beyond containerd's default set and
                                                       NET_ADMIN, and on the pod network `loopback` for that and
                                                       NET_RAW.
  drop                           [text]                Linux capabilities to remove; ALL removes all. Has no effect with
                                                       the runtime `container` for NET_BIND_SERVICE.
Profile
  type!                          Localhost|RuntimeDefault|Unconfined
                                                       RuntimeDefault is the profile of the container runtime, Localhost
                                                       one on the node, Unconfined none.
  localhostProfile               ruled                 The name of the profile on the node, for the type Localhost.
PodSecurityContext
  seLinuxOptions                 SELinuxOptions        The SELinux context. Has no effect in this cluster.
  windowsOptions                 WindowsSecurityContextOptions  Settings for Windows. Has no effect in this cluster.
  runAsUser                      int64(0..2147483647)  The user id of the processes. Has no effect with the runtime
                                                       `process`.
  runAsGroup                     int64(0..2147483647)  The group id of the processes. Has no effect with the runtime
                                                       `process`.
  runAsNonRoot                   bool                  Refuse to start containers as root. Has no effect with the
                                                       runtime `process`.
  supplementalGroups             [int64(0..2147483647)]
                                                       Additional group ids of the processes. Has no effect in this
                                                       cluster.
  supplementalGroupsPolicy       Merge|Strict          Whether groups from the image's /etc/group are added. Has no
                                                       effect in this cluster for Merge.
  fsGroup                        int64(0..2147483647)  The group that owns the pod's volumes. Has no effect with the
                                                       runtime `process`.
  fsGroupChangePolicy            Always|OnRootMismatch
                                                       Whether the owner of all files is changed at every start, or only
                                                       if the volume's root differs. Has no effect with the runtime
                                                       `process`.
  seLinuxChangePolicy            MountOption|Recursive
                                                       How volumes get their SELinux label. Has no effect in this
                                                       cluster.
  sysctls                        [Sysctl]              Kernel parameters for the pod. Has no effect with the runtime
                                                       `container` for the network's on the pod network `loopback`. Has
                                                       no effect with the runtime `process`.
  seccompProfile                 Profile               Restricts the system calls. Has no effect in this cluster unless
                                                       it is Unconfined.
  appArmorProfile                Profile               The AppArmor profile. Has no effect in this cluster unless it is
                                                       Unconfined.
SELinuxOptions
  user                           text                  The SELinux user.
  role                           text                  The SELinux role.
  type                           text                  The SELinux type.
  level                          text                  The SELinux level.
WindowsSecurityContextOptions
  gmsaCredentialSpecName*        dns-subdomain         The name of a credential spec of a group managed service account.
  gmsaCredentialSpec*            credential-spec       The content of that credential spec.
  runAsUserName*                 windows-user          The user of the process, as USER or DOMAIN and USER with a
                                                       backslash between them.
  hostProcess                    bool                  Run the container as a process of the node.
Sysctl
  name!                          sysctl-name           The name of the parameter.
  value                          text = ""             The value of the parameter.

Affinity
  nodeAffinity                   NodeAffinity          Choose the node by its labels.
  podAffinity                    PodAffinity           Run near certain pods, for example in the same zone.
  podAntiAffinity                PodAffinity           Run away from certain pods, for example on another node.
NodeAffinity
  requiredDuringSchedulingIgnoredDuringExecution  NodeSelector
                                                       Conditions that the node must meet when the pod is scheduled.
  preferredDuringSchedulingIgnoredDuringExecution  [PreferredSchedulingTerm]  Conditions that make a node preferable.
NodeSelector atomic
  nodeSelectorTerms!             [NodeSelectorTerm]    One of these must match.
NodeSelectorTerm atomic
  matchExpressions               [NodeSelectorRequirement]  Conditions on labels of the node. All must hold.
  matchFields                    [NodeSelectorRequirement]
                                                       Conditions on fields of the node, of which only metadata.name is
                                                       supported. All must hold.
NodeSelectorRequirement
  key!0                          qualified-name        The key of the label, or the field.
  operator!0                     DoesNotExist|Exists|Gt|In|Lt|NotIn invalid
                                                       In and NotIn compare with `values`, Gt and Lt with one number;
                                                       Exists and DoesNotExist only look for the key.
  values                         [ruled]               What the operator compares with.
PreferredSchedulingTerm
  weight!0                       int32(1..100)         How much a match counts, 1 to 100.
  preference!                    NodeSelectorTerm = {}  The conditions.
PodAffinity
  requiredDuringSchedulingIgnoredDuringExecution  [PodAffinityTerm]
                                                       Rules that the node must meet when the pod is scheduled.
  preferredDuringSchedulingIgnoredDuringExecution  [WeightedPodAffinityTerm]  Rules that make a node preferable.
WeightedPodAffinityTerm
  weight!0                       int32(1..100)         How much a match counts, 1 to 100.
  podAffinityTerm!               PodAffinityTerm = {}  The rule.
PodAffinityTerm
  topologyKey!!                  qualified-name        The label of nodes that defines what is near: nodes with the same
                                                       value, such as the same zone.
  labelSelector                  LabelSelector         The pods that the rule is about.
  namespaces                     [dns-label at ../../namespace]
                                                       Their namespaces; the namespace of this pod if neither this nor
                                                       namespaceSelector is set.
  namespaceSelector              LabelSelector         The labels of their namespaces; {} means all namespaces.
  matchLabelKeys                 [qualified-name]      Keys of labels in which they must agree with this pod.
  mismatchLabelKeys              [qualified-name]      Keys of labels in which they must differ from this pod.
Toleration
  key                            qualified-name        The key of the taint. If it is empty and the operator is Exists,
                                                       every taint matches.
  operator?                      Equal|Exists          Equal compares the value of the taint, Exists matches every
                                                       value.
  value                          ruled                 The value of the taint, for the operator Equal.
  effect?                        NoExecute|NoSchedule|PreferNoSchedule
                                                       The effect of the taint; every effect if it is empty.
  tolerationSeconds              int64                 How long the pod stays on a node after a NoExecute taint appears;
                                                       for ever if it is missing.
TopologySpreadConstraint
  maxSkew!0                      int32(1..)            The largest difference allowed between the numbers of matching
                                                       pods in two groups of nodes.
  topologyKey!                   text                  The label that groups the nodes, such as
                                                       topology.kubernetes.io/zone.
  whenUnsatisfiable!0            DoNotSchedule|ScheduleAnyway
                                                       DoNotSchedule lets the pod wait, ScheduleAnyway takes the node
                                                       that makes the difference smallest.
  labelSelector                  LabelSelector         The pods that are counted.
  minDomains                     int32(1..)            The number of groups that must exist. With fewer groups, the
                                                       smallest count is taken as 0.
  nodeAffinityPolicy             Honor|Ignore          Whether nodes that do not match the pod's node affinity are left
                                                       out of the count.
  nodeTaintsPolicy               Honor|Ignore          Whether nodes with taints that the pod does not tolerate are left
                                                       out of the count.
  matchLabelKeys                 [qualified-name]      Keys of labels in which the counted pods must agree with this
                                                       pod.

VolumeMount
  name!                          ruled                 The volume, by its name in the pod.
  mountPath!                     text                  The path in the container.
  readOnly                       bool                  The container cannot write to the volume.
  recursiveReadOnly              Disabled|Enabled|IfPossible at ../../recursiveReadOnly
                                                       Whether mounts inside the volume are read-only too. Has no effect
                                                       in this cluster for Enabled.
  subPath                        relative-path at ../../subPath  Mount only this path of the volume.
  subPathExpr                    relative-path at ../../subPathExpr  The same, with $(NAME) for environment variables.
  mountPropagation               Bidirectional|HostToContainer|None at ../../mountPropagation
                                                       Whether mounts that are made later are shared between the
                                                       container and the node. Has no effect in this cluster unless it
                                                       is None.
  bindMountOptions               [text]                Such as noexec. Has no effect in this cluster.
VolumeDevice
  name!                          ruled                 The volume, by its name in the pod.
  devicePath!                    path-without-backsteps  The path of the device in the container.
Volume
  name!                          dns-label             Unique in the pod. volumeMounts refer to it.
  emptyDir                       EmptyDirVolumeSource  An empty directory that is deleted with the pod. The default.
  hostPath                       HostPathVolumeSource  A file or directory of the node.
  configMap                      ConfigMapVolumeSource  The keys of a ConfigMap as files.
  secret                         SecretVolumeSource    The keys of a Secret as files.
  downwardAPI                    DownwardAPIVolumeSource  Fields of the pod as files.
  projected                      ProjectedVolumeSource cached  Several sources in one directory, and API tokens.
  persistentVolumeClaim          PersistentVolumeClaimVolumeSource  The storage of a PersistentVolumeClaim.
  nfs                            NFSVolumeSource       An NFS share. Not supported by this cluster.
  csi                            CSIVolumeSource       A volume that a CSI driver creates for this pod. Not supported by
                                                       this cluster.
  ephemeral                      EphemeralVolumeSource
                                                       A PersistentVolumeClaim that is created and deleted with the pod.
  iscsi                          ISCSIVolumeSource     An iSCSI disk. Not supported by this cluster.
  rbd                            RBDVolumeSource       A Ceph block device. Not supported by this cluster.
  cephfs                         CephFSVolumeSource    A Ceph file system. Not supported by this cluster.
  glusterfs                      GlusterfsVolumeSource  A Gluster volume. Not supported by this cluster.
  fc                             FCVolumeSource        A Fibre Channel disk. Not supported by this cluster.
  gitRepo                        GitRepoVolumeSource   A clone of a Git repository. Not supported by this cluster.
  image                          ImageVolumeSource     The files of an image, which are read-only.
  flexVolume                     FlexVolumeSource      A volume of a FlexVolume driver. Not supported by this cluster.
  awsElasticBlockStore           AWSElasticBlockStoreVolumeSource  An AWS disk. Not supported by this cluster.
  azureDisk                      AzureDiskVolumeSource  An Azure disk. Not supported by this cluster.
  azureFile                      AzureFileVolumeSource  An Azure file share. Not supported by this cluster.
  gcePersistentDisk              GCEPersistentDiskVolumeSource at ../persistentDisk
                                                       A Google Cloud disk. Not supported by this cluster.
  vsphereVolume                  VsphereVirtualDiskVolumeSource  A vSphere disk. Not supported by this cluster.
  cinder                         CinderVolumeSource    An OpenStack disk. Not supported by this cluster.
  flocker                        FlockerVolumeSource   A Flocker volume. Not supported by this cluster.
  quobyte                        QuobyteVolumeSource   A Quobyte volume. Not supported by this cluster.
  photonPersistentDisk           PhotonPersistentDiskVolumeSource  A Photon disk. Not supported by this cluster.
  portworxVolume                 PortworxVolumeSource  A Portworx volume. Not supported by this cluster.
  scaleIO                        ScaleIOVolumeSource   A ScaleIO volume. Not supported by this cluster.
  storageos                      StorageOSVolumeSource  A StorageOS volume. Not supported by this cluster.
EmptyDirVolumeSource
  medium                         text                  Memory keeps the files in memory instead of on disk. Has no
                                                       effect with the runtime `container` for huge pages, and for a
                                                       volume that a container with a memory limit shares with another.
                                                       Has no effect with the runtime `process`.
  sizeLimit                      signed-quantity       The most that the directory may hold.
  mode                           int32(0..1023)        Permissions of the directory, by default 0777.
HostPathVolumeSource
  path!                          path-without-backsteps  The path on the node.
  type                           BlockDevice|CharDevice|Directory|DirectoryOrCreate|File|FileOrCreate|Socket| = ""
                                                       What must exist at the path, such as Directory or File.
ConfigMapVolumeSource
  name!                          text                  The name of the ConfigMap.
  defaultMode                    int32(0..511) = 420   Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  items                          [KeyToPath]           The keys to use, and their file names; all keys if it is missing.
  optional                       bool                  If true, the container also starts when the ConfigMap or a key
                                                       does not exist.
  defaultUser                    int64(0..)            The owner of the files. Has no effect in this cluster.
SecretVolumeSource
  secretName!                    text                  The name of the Secret.
  defaultMode                    int32(0..511) = 420   Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  items                          [KeyToPath]           The keys to use, and their file names; all keys if it is missing.
  optional                       bool                  If true, the container also starts when the Secret or a key does
                                                       not exist.
  defaultUser                    int64(0..)            The owner of the files. Has no effect in this cluster.
KeyToPath
  key!                           text                  The key.
  path!                          file-path             The name of the file, relative to the volume.
  mode                           int32(0..511)         Permissions of the file, instead of defaultMode.
  user                           int64(0..)            The owner of the file, instead of defaultUser. Has no effect in
                                                       this cluster.
DownwardAPIVolumeSource
  defaultMode                    int32(0..511) = 420   Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  items                          [DownwardAPIVolumeFile at ../..]  The files.
  defaultUser                    int64(0..)            The owner of the files. Has no effect in this cluster.
DownwardAPIVolumeFile
  path!                          file-path             The name of the file, relative to the volume.
  fieldRef                       ObjectFieldSelector   The field of the pod to write into it.
  resourceFieldRef               ResourceFieldSelector  The request or limit of a container to write into it.
  mode                           int32(0..511)         Permissions of the file, instead of defaultMode.
  user                           int64(0..)            The owner of the file, instead of defaultUser. Has no effect in
                                                       this cluster.
ProjectedVolumeSource
  defaultMode                    int32(0..511) = 420   Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  sources                        [VolumeProjection]    What the directory holds.
  defaultUser                    int64(0..)            The owner of the files. Has no effect in this cluster.
VolumeProjection
  configMap                      ObjectProjection      The keys of a ConfigMap as files.
  secret                         ObjectProjection      The keys of a Secret as files.
  downwardAPI                    DownwardAPIProjection  Fields of the pod as files.
  serviceAccountToken            ServiceAccountTokenProjection  A token of the pod's ServiceAccount.
  clusterTrustBundle             ClusterTrustBundleProjection
                                                       Certificates of authorities. Has no effect in this cluster.
  podCertificate                 PodCertificateProjection
                                                       A key and a certificate for the pod. Has no effect in this
                                                       cluster.
ObjectProjection
  name!                          text                  The name of the ConfigMap or Secret.
  items                          [KeyToPath]           The keys to use, and their file names; all keys if it is missing.
  optional                       bool                  If true, the container also starts when the object or a key does
                                                       not exist.
DownwardAPIProjection
  items                          [DownwardAPIVolumeFile at ../..]  The files.
ServiceAccountTokenProjection
  path!                          file-path at ../../../../path  The name of the file, relative to the volume.
  audience                       text                  The recipient that the token is valid for; the apiserver if it is
                                                       missing.
  expirationSeconds              int64(600..4294967296) = 3600  Seconds for which a token is valid.
  user                           int64(0..)            The owner of the file, instead of defaultUser. Has no effect in
                                                       this cluster.
ClusterTrustBundleProjection
  path!                          file-path             The name of the file, relative to the volume.
  name*                          path-segment          One ClusterTrustBundle. Cannot be combined with signerName.
  signerName*                    signer-name           Selects the bundles of this signer.
  labelSelector                  LabelSelector         Labels that the signer's bundles must have.
  optional                       bool                  If true, the container also starts when there is no such bundle.
  user                           int64(0..)            The owner of the file, instead of defaultUser.
PodCertificateProjection
  signerName!                    signer-name           The signer that issues the certificate.
  keyType!0                      ECDSAP256|ECDSAP384|ECDSAP521|ED25519|RSA3072|RSA4096  The type of the key.
  maxExpirationSeconds           int32(3600..7862400)  The longest time for which the certificate may be valid.
  credentialBundlePath           file-path             A file for the key and the certificates together.
  keyPath                        file-path             A file for the key.
  certificateChainPath           file-path             A file for the certificates.
  userAnnotations                annotations           Further data for the signer.
  user                           int64(0..)            The owner of the file, instead of defaultUser.
CSIVolumeSource
  driver!                        ruled                 The name of the CSI driver.
  readOnly                       bool                  Mount the volume for reading only.
  fsType                         text                  The type of the file system.
  volumeAttributes               {text}                Settings for the driver.
  nodePublishSecretRef           LocalObjectReference  The Secret for mounting the volume.
EphemeralVolumeSource
  volumeClaimTemplate!*          PersistentVolumeClaimTemplate  Describes the claim to create.
PersistentVolumeClaimVolumeSource
  claimName!                     text                  The name of the claim, in the same namespace.
  readOnly                       bool                  Mount the volume for reading only.
"""
