"""The fields of pods and pod templates."""

FIELDS = """
Pod                              A group of containers that run on one node and share an address and volumes.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          PodSpec
  status                         PodStatus
PodTemplateSpec
  metadata                       ObjectMeta            Labels and annotations for the pods.
  spec                           PodSpec               The desired state of the pods.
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
  terminationGracePeriodSeconds  int(0..) = 30         Seconds that containers have to end after the stop signal. Then
                                                       they are killed.
  activeDeadlineSeconds          int(1..2147483647)    Seconds after its start at which the pod is stopped and fails.
  dnsPolicy?                     ClusterFirst|ClusterFirstWithHostNet|Default|None = ClusterFirst
                                                       How the containers resolve names.
  dnsConfig                      PodDNSConfig          Name servers and search domains.
  nodeSelector                   {string}              Labels that the node must have.
  serviceAccountName             dns-subdomain         The ServiceAccount with which the containers use the API.
  serviceAccount                 string                The old name of serviceAccountName.
  automountServiceAccountToken   bool                  False: the containers get no API token.
  nodeName                       string                The node of the pod. Set by the scheduler.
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
                                                       after `up --pull`; otherwise no image is downloaded.
  hostname                       dns-label             Its host name, and its name in the Endpoints of `subdomain`. Has
                                                       no effect with the runtime `process` except on the variable
                                                       HOSTNAME and on DNS.
  subdomain                      dns-label             The headless Service that lists the pod by its host name.
  setHostnameAsFQDN              bool                  Use the full DNS name as the host name. Has no effect with the
                                                       runtime `process` except on the variable HOSTNAME and on DNS.
  affinity                       Affinity              Rules for choosing a node by its labels and by the pods that run
                                                       there.
  schedulerName?                 string = default-scheduler  The scheduler that chooses the node.
  tolerations                    [Toleration]          Allow the pod to run on nodes with matching taints.
  hostAliases                    [HostAlias] by ip repeats
                                                       Additional lines for /etc/hosts. Has no effect with the runtime
                                                       `process`.
  priorityClassName              dns-subdomain         The PriorityClass of the pod. Pods with a higher priority are
                                                       scheduled first.
  priority                       int                   The value of the PriorityClass. Set by the server.
  preemptionPolicy               PreemptLowerPriority|Never
                                                       Whether pods of lower priority may be evicted to make room for
                                                       this one.
  readinessGates                 [PodReadinessGate]    Conditions that must be True, besides ready containers, before
                                                       the pod is ready.
  runtimeClassName               dns-subdomain         The RuntimeClass that selects the container runtime. Has no
                                                       effect in this cluster.
  enableServiceLinks             bool                  Give the containers environment variables with the addresses of
                                                       the namespace's Services.
  overhead                       resources             Resources that the pod needs in addition to its containers.
  topologySpreadConstraints      [TopologySpreadConstraint] by topologyKey,whenUnsatisfiable
                                                       How evenly matching pods must be spread over zones, nodes or
                                                       other groups of nodes.
  os                             PodOS                 The operating system that the pod needs. Has no effect in this
                                                       cluster for windows.
  schedulingGates                [PodSchedulingGate] by name  The pod is not scheduled before all gates are removed.
  resourceClaims                 [PodResourceClaim] by name
                                                       Claims for devices that the containers can use. Has no effect in
                                                       this cluster.
  resources                      ResourceRequirements  Requests and limits of the pod as a whole, instead of the sums of
                                                       its containers. Has no effect in this cluster for limits.
  hostnameOverride               dns-subdomain         The host name. Names in DNS stay as they are. Has no effect with
                                                       the runtime `process` except on the variable HOSTNAME and on DNS.
  schedulingGroup                PodSchedulingGroup    The pods with which this one is scheduled together. Has no effect
                                                       in this cluster.
  evictionResponders             [EvictionResponder] by name
                                                       Controllers that take part in evicting the pod. Has no effect in
                                                       this cluster.
PodSchedulingGroup
  podGroupName                   dns-subdomain         The name of a PodGroup in the same namespace.
EvictionResponder
  name!                          string                The name of the controller.
  priority                       int                   Decides the order of the controllers.
PodOS
  name!                          linux|windows         Either linux or windows.
PodSchedulingGate
  name!                          qualified-name        The name of the gate.
PodResourceClaim
  name!                          dns-label             The name by which containers refer to the claim.
  resourceClaimName              string                An existing ResourceClaim.
  resourceClaimTemplateName      string                A template for a ResourceClaim that lives as long as the pod.
PodReadinessGate
  conditionType!                 qualified-name        The type of a condition in the pod's status.
LocalObjectReference
  name                           dns-subdomain         The name of the object, in the same namespace.
HostAlias
  ip!                            ip                    The address.
  hostnames                      [dns-subdomain]       Names for the address.
PodDNSConfig
  nameservers                    [ip]                  Addresses of name servers. Has no effect with the runtime
                                                       `process` except for the first one with dnsPolicy None.
  searches                       [string]              Domains in which short names are looked up.
  options                        [PodDNSConfigOption]  Options of the resolver.
PodDNSConfigOption
  name                           string                The name of the option.
  value                          string                The value of the option.

Container
  name!                          dns-label             Unique in the pod. Cannot be changed.
  image                          string                The image, as NAME or NAME:TAG: one that was loaded, pulled or
                                                       built, or a built-in one. For any other, `command` runs with the
                                                       machine's programs, or a placeholder does.
  imagePullPolicy?               Always|IfNotPresent|Never
                                                       When the image is pulled. Defaults to Always for the tag `latest`
                                                       and for images without a tag, otherwise to IfNotPresent.
  command                        [string]              Replaces the entry point of the image. No shell is involved;
                                                       $(NAME) is replaced by an environment variable.
  args                           [string]              Arguments of the command.
  workingDir                     string                The directory in which the command starts. Has no effect with the
                                                       runtime `process` for absolute paths.
  ports                          [ContainerPort] by containerPort,protocol repeats
                                                       Ports that the container listens on. Probes and Services can
                                                       refer to them by name.
  env                            [EnvVar] by name repeats  Environment variables.
  envFrom                        [EnvFromSource]       ConfigMaps and Secrets of which every key becomes an environment
                                                       variable.
  resources                      ResourceRequirements = {}
                                                       The compute resources that the container needs, and the most it
                                                       may use.
  resizePolicy                   [ContainerResizePolicy]
                                                       Whether the container restarts when its resources are changed.
  restartPolicy                  Always|OnFailure|Never
                                                       Always makes an init container a sidecar, which keeps running
                                                       beside the containers. Otherwise it replaces the pod's policy.
  volumeMounts                   [VolumeMount] by mountPath
                                                       Where the container sees which of the pod's volumes. Has no
                                                       effect with the runtime `process` for absolute paths.
  volumeDevices                  [VolumeDevice] by devicePath
                                                       Block devices for the container. Has no effect in this cluster.
  livenessProbe                  Probe                 The container is restarted when this probe fails.
  readinessProbe                 Probe                 While this probe fails, the pod is not ready and Services send it
                                                       no requests.
  startupProbe                   Probe                 The other probes begin after this one has succeeded. The
                                                       container is restarted if it fails.
  lifecycle                      Lifecycle             Actions after the start and before the stop of the container.
  securityContext                SecurityContext       Security settings of the container. They take precedence over
                                                       those of the pod.
  terminationMessagePath?        string = /dev/termination-log
                                                       A file in the container with its last message, for the
                                                       container's status. Has no effect with the runtime `process`.
  terminationMessagePolicy?      File|FallbackToLogsOnError = File
                                                       FallbackToLogsOnError uses the end of the log after a failure
                                                       without a message. Has no effect with the runtime `process`.
  stdin                          bool                  Keep a standard input open, to which `kubectl attach` can write.
  stdinOnce                      bool                  Close the standard input when the first client detaches.
  tty                            bool                  Run the command in a terminal. Needs `stdin`.
  targetContainerName            string                Only for ephemeral containers: the container whose processes it
                                                       sees. Has no effect with the runtime `process`.
  restartPolicyRules             [ContainerRestartRule]
                                                       Exceptions to `restartPolicy` by exit status; the first that
                                                       matches counts.
ContainerRestartRule
  action!                        Restart|RestartAllContainers  What is started again.
  exitCodes!                     ContainerRestartRuleOnExitCodes  When the rule matches.
ContainerRestartRuleOnExitCodes
  operator!                      In|NotIn              Whether the exit status must be among `values`, or must not.
  values                         [int] set             Exit statuses.
ContainerPort
  containerPort!                 port                  The port number.
  name                           port-name             Unique in the pod. Probes and Services can use it instead of the
                                                       number.
  protocol?                      SCTP|TCP|UDP = TCP    The transport protocol. Has no effect in this cluster for SCTP.
  hostPort?                      port                  A port of the node. Two pods with the same one cannot share a
                                                       node. Has no effect in this cluster without hostNetwork.
  hostIP                         ip                    The address of the node to use with hostPort. Has no effect in
                                                       this cluster without hostNetwork.
ContainerResizePolicy
  resourceName!                  string                Either cpu or memory.
  restartPolicy!                 NotRequired|RestartContainer
                                                       Whether the container restarts when the resource is changed.
ResourceRequirements
  requests                       resources             What is reserved for the container. The scheduler chooses a node
                                                       with enough left.
  limits                         resources             The most that the container may use. Has no effect in this
                                                       cluster for anything but memory.
  claims                         [ContainerResourceClaim] by name
                                                       Claims of the pod that the container uses. Has no effect in this
                                                       cluster.
ContainerResourceClaim
  name!                          string                An entry of the pod's resourceClaims.
  request                        string                One request of the claim; all if it is missing.
EnvVar
  name!                          env-name              The name of the variable.
  value                          string                The value. $(NAME) is replaced by a variable that is defined
                                                       earlier.
  valueFrom                      EnvVarSource          Takes the value from another place. Cannot be combined with
                                                       `value`.
EnvVarSource
  fieldRef                       ObjectFieldSelector   A field of the pod, such as status.podIP.
  resourceFieldRef               ResourceFieldSelector  A request or limit of a container.
  configMapKeyRef                KeySelector           A key of a ConfigMap.
  secretKeyRef                   KeySelector           A key of a Secret.
  fileKeyRef                     FileKeySelector       A variable of a file in a volume, with lines NAME='value'.
FileKeySelector
  volumeName!                    dns-label             An emptyDir volume of the pod.
  path!                          string                The file, relative to the volume.
  key!                           env-name              The name of the variable in the file.
  optional                       bool = false          If true, the container also starts without the file or the
                                                       variable.
ObjectFieldSelector
  fieldPath!                     string                The path of the field, such as metadata.name,
                                                       metadata.labels['app'], spec.nodeName or status.podIP.
  apiVersion?                    string = v1           The API version of the path.
ResourceFieldSelector
  resource!                      string                Such as limits.cpu or requests.memory.
  containerName                  string                The container; required for volumes.
  divisor                        quantity              The unit of the value, such as 1m for cpu or 1Mi for memory.
KeySelector
  key!                           string                The key.
  name                           dns-subdomain         The name of the ConfigMap or Secret.
  optional                       bool                  If true, the container also starts when the object or the key
                                                       does not exist.
EnvFromSource
  prefix                         env-name              Put before the name of each variable.
  configMapRef                   OptionalReference     The ConfigMap.
  secretRef                      OptionalReference     The Secret.
OptionalReference
  name                           dns-subdomain         The name of the object.
  optional                       bool                  If true, the container also starts when the object does not
                                                       exist.

Probe
  exec                           ExecAction            Runs a command in the container. The exit status 0 is a success.
  httpGet                        HTTPGetAction         Sends an HTTP GET request. A status from 200 to 399 is a success.
  tcpSocket                      TCPSocketAction       Opens a TCP connection.
  grpc                           GRPCAction            Calls the gRPC health service.
  initialDelaySeconds            int(0..)              Seconds between the start of the container and the first probe.
  timeoutSeconds?                int(1..) = 1          Seconds after which a probe without an answer has failed.
  periodSeconds?                 int(1..) = 10         Seconds between two probes.
  successThreshold?              int(1..) = 1          Successes in a row after which a failed probe counts as
                                                       successful again.
  failureThreshold?              int(1..) = 3          Failures in a row after which the probe counts as failed.
  terminationGracePeriodSeconds  int(1..)              Used instead of the pod's value when this probe stops the
                                                       container.
ExecAction
  command!                       [string]              The program and its arguments. No shell is involved.
HTTPGetAction
  port!                          port-or-name          The number or the name of a container port.
  path?                          string = /            The path of the request.
  host                           string                The host to connect to; the pod if it is missing.
  scheme?                        HTTP|HTTPS = HTTP     HTTP or HTTPS. Certificates are not verified.
  httpHeaders                    [HTTPHeader]          Headers of the request.
  protocol                       string                The version of HTTP. Has no effect in this cluster unless it is
                                                       HTTP1.
HTTPHeader
  name!                          http-header           The name of the header.
  value                          string                The value of the header.
TCPSocketAction
  port!                          port-or-name          The number or the name of a container port.
  host                           string                The host to connect to; the pod if it is missing.
GRPCAction
  port!                          port                  The port of the gRPC service.
  service                        string                The name of the service in the health request.
  mode                           string                Whether the call uses TLS. Has no effect in this cluster unless
                                                       it is Plaintext.
Lifecycle
  postStart                      LifecycleHandler      Runs right after the container has started. If it fails, the
                                                       container is stopped.
  preStop                        LifecycleHandler      Runs before the container gets the stop signal. Its time counts
                                                       towards the grace period.
  stopSignal                     string                The signal that stops the container. Has no effect with the
                                                       runtime `process`.
LifecycleHandler
  exec                           ExecAction            Runs a command in the container.
  httpGet                        HTTPGetAction         Sends an HTTP GET request.
  tcpSocket                      TCPSocketAction       Opens a TCP connection.
  sleep                          SleepAction           Waits.
SleepAction
  seconds!                       int(0..)              How long to wait.

SecurityContext
  capabilities                   Capabilities          Capabilities to add or to remove. Has no effect with the runtime
                                                       `process`.
  privileged                     bool                  Run with all rights of the node's root user. Has no effect in
                                                       this cluster.
  seLinuxOptions                 object                The SELinux context. Has no effect in this cluster.
  windowsOptions                 object                Settings for Windows. Has no effect in this cluster.
  runAsUser                      int(0..)              The user id of the process. Has no effect with the runtime
                                                       `process`.
  runAsGroup                     int(0..)              The group id of the process. Has no effect with the runtime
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
  add                            [string]              Linux capabilities to add, such as NET_ADMIN. Has no effect with
                                                       the runtime `container` for NET_RAW and beyond containerd's
                                                       default set.
  drop                           [string]              Linux capabilities to remove; ALL removes all. Has no effect with
                                                       the runtime `container` for NET_BIND_SERVICE.
Profile
  type!                          Localhost|RuntimeDefault|Unconfined
                                                       RuntimeDefault is the profile of the container runtime, Localhost
                                                       one on the node, Unconfined none.
  localhostProfile               string                The name of the profile on the node, for the type Localhost.
PodSecurityContext
  seLinuxOptions                 object                The SELinux context. Has no effect in this cluster.
  windowsOptions                 object                Settings for Windows. Has no effect in this cluster.
  runAsUser                      int(0..)              The user id of the processes. Has no effect with the runtime
                                                       `process`.
  runAsGroup                     int(0..)              The group id of the processes. Has no effect with the runtime
                                                       `process`.
  runAsNonRoot                   bool                  Refuse to start containers as root. Has no effect with the
                                                       runtime `process`.
  supplementalGroups             [int(0..)]            Additional group ids of the processes. Has no effect in this
                                                       cluster.
  supplementalGroupsPolicy       Merge|Strict          Whether groups from the image's /etc/group are added. Has no
                                                       effect in this cluster for Merge.
  fsGroup                        int(0..)              The group that owns the pod's volumes. Has no effect with the
                                                       runtime `process`.
  fsGroupChangePolicy            Always|OnRootMismatch
                                                       Whether the owner of all files is changed at every start, or only
                                                       if the volume's root differs. Has no effect with the runtime
                                                       `process`.
  seLinuxChangePolicy            string                How volumes get their SELinux label. Has no effect in this
                                                       cluster.
  sysctls                        [Sysctl]              Kernel parameters for the pod. Has no effect in this cluster.
  seccompProfile                 Profile               Restricts the system calls. Has no effect in this cluster unless
                                                       it is Unconfined.
  appArmorProfile                Profile               The AppArmor profile. Has no effect in this cluster unless it is
                                                       Unconfined.
Sysctl
  name!                          string                The name of the parameter.
  value!                         string                The value of the parameter.

Affinity
  nodeAffinity                   NodeAffinity          Choose the node by its labels.
  podAffinity                    PodAffinity           Run near certain pods, for example in the same zone.
  podAntiAffinity                PodAffinity           Run away from certain pods, for example on another node.
NodeAffinity
  requiredDuringSchedulingIgnoredDuringExecution  NodeSelector
                                                       Conditions that the node must meet when the pod is scheduled.
  preferredDuringSchedulingIgnoredDuringExecution  [PreferredSchedulingTerm]  Conditions that make a node preferable.
NodeSelector
  nodeSelectorTerms!             [NodeSelectorTerm]    One of these must match.
NodeSelectorTerm
  matchExpressions               [NodeSelectorRequirement]  Conditions on labels of the node. All must hold.
  matchFields                    [NodeSelectorRequirement]
                                                       Conditions on fields of the node, of which only metadata.name is
                                                       supported. All must hold.
NodeSelectorRequirement
  key!                           qualified-name        The key of the label, or the field.
  operator!                      DoesNotExist|Exists|Gt|In|Lt|NotIn
                                                       In and NotIn compare with `values`, Gt and Lt with one number;
                                                       Exists and DoesNotExist only look for the key.
  values                         [string]              What the operator compares with.
PreferredSchedulingTerm
  weight!                        int(1..100)           How much a match counts, 1 to 100.
  preference!                    NodeSelectorTerm      The conditions.
PodAffinity
  requiredDuringSchedulingIgnoredDuringExecution  [PodAffinityTerm]
                                                       Rules that the node must meet when the pod is scheduled.
  preferredDuringSchedulingIgnoredDuringExecution  [WeightedPodAffinityTerm]  Rules that make a node preferable.
WeightedPodAffinityTerm
  weight!                        int(1..100)           How much a match counts, 1 to 100.
  podAffinityTerm!               PodAffinityTerm       The rule.
PodAffinityTerm
  topologyKey!                   qualified-name        The label of nodes that defines what is near: nodes with the same
                                                       value, such as the same zone.
  labelSelector                  LabelSelector         The pods that the rule is about.
  namespaces                     [string]              Their namespaces; the namespace of this pod if neither this nor
                                                       namespaceSelector is set.
  namespaceSelector              LabelSelector         The labels of their namespaces; {} means all namespaces.
  matchLabelKeys                 [string] set          Keys of labels in which they must agree with this pod.
  mismatchLabelKeys              [string] set          Keys of labels in which they must differ from this pod.
Toleration
  key                            qualified-name        The key of the taint. If it is empty and the operator is Exists,
                                                       every taint matches.
  operator?                      Equal|Exists          Equal compares the value of the taint, Exists matches every
                                                       value.
  value                          string                The value of the taint, for the operator Equal.
  effect?                        NoExecute|NoSchedule|PreferNoSchedule
                                                       The effect of the taint; every effect if it is empty.
  tolerationSeconds              int                   How long the pod stays on a node after a NoExecute taint appears;
                                                       for ever if it is missing.
TopologySpreadConstraint
  maxSkew!                       int(1..)              The largest difference allowed between the numbers of matching
                                                       pods in two groups of nodes.
  topologyKey!                   qualified-name        The label that groups the nodes, such as
                                                       topology.kubernetes.io/zone.
  whenUnsatisfiable!             DoNotSchedule|ScheduleAnyway
                                                       DoNotSchedule lets the pod wait, ScheduleAnyway takes the node
                                                       that makes the difference smallest.
  labelSelector                  LabelSelector         The pods that are counted.
  minDomains                     int(1..)              The number of groups that must exist. With fewer groups, the
                                                       smallest count is taken as 0.
  nodeAffinityPolicy             Honor|Ignore          Whether nodes that do not match the pod's node affinity are left
                                                       out of the count.
  nodeTaintsPolicy               Honor|Ignore          Whether nodes with taints that the pod does not tolerate are left
                                                       out of the count.
  matchLabelKeys                 [string] set          Keys of labels in which the counted pods must agree with this
                                                       pod.

VolumeMount
  name!                          string                The volume, by its name in the pod.
  mountPath!                     string                The path in the container.
  readOnly                       bool                  The container cannot write to the volume.
  recursiveReadOnly              string                Whether mounts inside the volume are read-only too. Has no effect
                                                       in this cluster for Enabled.
  subPath                        string                Mount only this path of the volume.
  subPathExpr                    string                The same, with $(NAME) for environment variables.
  mountPropagation               Bidirectional|HostToContainer|None
                                                       Whether mounts that are made later are shared between the
                                                       container and the node. Has no effect in this cluster unless it
                                                       is None.
  bindMountOptions               [string]              Such as noexec. Has no effect in this cluster.
VolumeDevice
  name!                          string                The volume, by its name in the pod.
  devicePath!                    string                The path of the device in the container.
Volume
  name!                          dns-label             Unique in the pod. volumeMounts refer to it.
  emptyDir                       EmptyDirVolumeSource  An empty directory that is deleted with the pod. The default.
  hostPath                       HostPathVolumeSource  A file or directory of the node.
  configMap                      ConfigMapVolumeSource  The keys of a ConfigMap as files.
  secret                         SecretVolumeSource    The keys of a Secret as files.
  downwardAPI                    DownwardAPIVolumeSource  Fields of the pod as files.
  projected                      ProjectedVolumeSource  Several sources in one directory, and API tokens.
  persistentVolumeClaim          PersistentVolumeClaimVolumeSource  The storage of a PersistentVolumeClaim.
  nfs                            NFSVolumeSource       An NFS share. Not supported by this cluster.
  csi                            CSIVolumeSource       A volume that a CSI driver creates for this pod. Not supported by
                                                       this cluster.
  ephemeral                      EphemeralVolumeSource
                                                       A PersistentVolumeClaim that is created and deleted with the pod.
  iscsi                          object                An iSCSI disk. Not supported by this cluster.
  rbd                            object                A Ceph block device. Not supported by this cluster.
  cephfs                         object                A Ceph file system. Not supported by this cluster.
  glusterfs                      object                A Gluster volume. Not supported by this cluster.
  fc                             object                A Fibre Channel disk. Not supported by this cluster.
  gitRepo                        object                A clone of a Git repository. Not supported by this cluster.
  image                          object                The files of an image. Not supported by this cluster.
  flexVolume                     object                A volume of a FlexVolume driver. Not supported by this cluster.
  awsElasticBlockStore           object                An AWS disk. Not supported by this cluster.
  azureDisk                      object                An Azure disk. Not supported by this cluster.
  azureFile                      object                An Azure file share. Not supported by this cluster.
  gcePersistentDisk              object                A Google Cloud disk. Not supported by this cluster.
  vsphereVolume                  object                A vSphere disk. Not supported by this cluster.
  cinder                         object                An OpenStack disk. Not supported by this cluster.
  flocker                        object                A Flocker volume. Not supported by this cluster.
  quobyte                        object                A Quobyte volume. Not supported by this cluster.
  photonPersistentDisk           object                A Photon disk. Not supported by this cluster.
  portworxVolume                 object                A Portworx volume. Not supported by this cluster.
  scaleIO                        object                A ScaleIO volume. Not supported by this cluster.
  storageos                      object                A StorageOS volume. Not supported by this cluster.
EmptyDirVolumeSource
  medium                         string                Memory keeps the files in memory instead of on disk. Has no
                                                       effect in this cluster.
  sizeLimit                      quantity              The most that the directory may hold.
  mode                           int(0..1023)          Permissions of the directory. Has no effect in this cluster.
HostPathVolumeSource
  path!                          string                The path on the node.
  type                           string                What must exist at the path, such as Directory or File.
ConfigMapVolumeSource
  name                           dns-subdomain         The name of the ConfigMap.
  defaultMode                    int(0..511) = 420     Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  items                          [KeyToPath]           The keys to use, and their file names; all keys if it is missing.
  optional                       bool                  If true, the container also starts when the ConfigMap or a key
                                                       does not exist.
  defaultUser                    int(0..)              The owner of the files. Has no effect in this cluster.
SecretVolumeSource
  secretName                     dns-subdomain         The name of the Secret.
  defaultMode                    int(0..511) = 420     Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  items                          [KeyToPath]           The keys to use, and their file names; all keys if it is missing.
  optional                       bool                  If true, the container also starts when the Secret or a key does
                                                       not exist.
  defaultUser                    int(0..)              The owner of the files. Has no effect in this cluster.
KeyToPath
  key!                           string                The key.
  path!                          string                The name of the file, relative to the volume.
  mode                           int(0..511)           Permissions of the file, instead of defaultMode.
  user                           int(0..)              The owner of the file, instead of defaultUser. Has no effect in
                                                       this cluster.
DownwardAPIVolumeSource
  defaultMode                    int(0..511) = 420     Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  items                          [DownwardAPIVolumeFile]  The files.
  defaultUser                    int(0..)              The owner of the files. Has no effect in this cluster.
DownwardAPIVolumeFile
  path!                          string                The name of the file, relative to the volume.
  fieldRef                       ObjectFieldSelector   The field of the pod to write into it.
  resourceFieldRef               ResourceFieldSelector  The request or limit of a container to write into it.
  mode                           int(0..511)           Permissions of the file, instead of defaultMode.
  user                           int(0..)              The owner of the file, instead of defaultUser. Has no effect in
                                                       this cluster.
ProjectedVolumeSource
  defaultMode                    int(0..511) = 420     Permissions of the files, as a number; YAML also accepts octal
                                                       ones such as 0644.
  sources                        [object]              Each has a configMap, a secret, a downwardAPI or a
                                                       serviceAccountToken. Has no effect in this cluster for
                                                       podCertificate and clusterTrustBundle.
  defaultUser                    int(0..)              The owner of the files. Has no effect in this cluster.
CSIVolumeSource
  driver!                        string                The name of the CSI driver.
  readOnly                       bool                  Mount the volume for reading only.
  fsType                         string                The type of the file system.
  volumeAttributes               {string}              Settings for the driver.
  nodePublishSecretRef           LocalObjectReference  The Secret for mounting the volume.
EphemeralVolumeSource
  volumeClaimTemplate!           PersistentVolumeClaimTemplate  Describes the claim to create.
PersistentVolumeClaimVolumeSource
  claimName!                     string                The name of the claim, in the same namespace.
  readOnly                       bool                  Mount the volume for reading only.

PodStatus
  phase?                         Failed|Pending|Running|Succeeded|Unknown
                                                       Pending until the containers have started, then Running; at the
                                                       end Succeeded, or Failed if a container has failed.
  conditions                     [Condition] by type   Whether the pod is scheduled, initialized and ready.
  message                        string                Why the pod is in this state, for people.
  reason                         string                Why the pod is in this state, as one word.
  nominatedNodeName              string                The node on which room is being made for the pod.
  hostIP                         string                The address of the node.
  hostIPs                        [PodIP]               All addresses of the node.
  podIP                          string                The address of the pod.
  podIPs                         [PodIP] by ip         All addresses of the pod.
  startTime                      time                  When the kubelet accepted the pod.
  qosClass?                      BestEffort|Burstable|Guaranteed
                                                       Follows from requests and limits. If memory runs short,
                                                       BestEffort pods are evicted first and Guaranteed ones last.
  observedGeneration             int                   The metadata.generation that this status is about.
  resize                         string                The state of a change of resources.
  initContainerStatuses          [ContainerStatus]     The state of each init container.
  containerStatuses              [ContainerStatus]     The state of each container.
  ephemeralContainerStatuses     [ContainerStatus]     The state of each ephemeral container.
  resourceClaimStatuses          [object]              The ResourceClaims of the pod.
  extendedResourceClaimStatus    object                The ResourceClaim that stands for the pod's extended resources.
  nodeAllocatableResourceClaimStatuses  [object]       What its ResourceClaims take of the node's own resources.
  allocatedResources             resources             What the node has reserved for the pod as a whole.
  resources                      ResourceRequirements  The requests and limits in effect for the pod as a whole.
  volumeHealth                   [object]              What drivers report about its volumes.
PodIP
  ip                             string                The address.
ContainerStatus
  name!                          string                The name of the container.
  state                          ContainerState        What the container does now: waiting, running or terminated.
  lastState                      ContainerState        How it ended the last time.
  ready                          bool                  Whether its readiness probe succeeds.
  started                        bool                  Whether it has started and its startup probe has succeeded.
  restartCount                   int(0..)              How many times it has been restarted.
  image                          string                The image that it runs.
  imageID                        string                The exact version of the image.
  containerID                    string                Identifies the container for the runtime.
  allocatedResources             resources             The resources that the node has reserved for it.
  allocatedResourcesStatus       [object]              The health of its devices.
  resources                      ResourceRequirements  The requests and limits in effect.
  volumeMounts                   [object]              The mounted volumes.
  user                           object                The user and groups of its first process.
  stopSignal                     string                The signal that stops it.
ContainerState
  waiting                        ContainerStateWaiting  Set while the container has yet to start.
  running                        ContainerStateRunning  Set while the container runs.
  terminated                     ContainerStateTerminated  Set after the container has ended.
ContainerStateWaiting
  reason                         string                Such as ContainerCreating, ImagePullBackOff or CrashLoopBackOff.
  message                        string                Details, for people.
ContainerStateRunning
  startedAt                      time                  When the container started.
ContainerStateTerminated
  exitCode                       int                   The exit status of its process.
  signal                         int                   The signal that ended it.
  reason                         string                Such as Completed, Error or OOMKilled.
  message                        string                The last message of the container.
  startedAt                      time                  When the container started.
  finishedAt                     time                  When the container ended.
  containerID                    string                Identifies the container for the runtime.
"""
