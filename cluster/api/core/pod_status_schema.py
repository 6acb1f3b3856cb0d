"""The fields of the status of a pod."""

FIELDS = """
PodStatus
  phase?                         text                  Pending until the containers have started, then Running; at the
                                                       end Succeeded, or Failed if a container has failed.
  conditions                     [Condition] by type repeats  Whether the pod is scheduled, initialized and ready.
  message                        text                  Why the pod is in this state, for people.
  reason                         text                  Why the pod is in this state, as one word.
  nominatedNodeName              dns-subdomain         The node on which room is being made for the pod.
  hostIP                         ruled                 The address of the node.
  hostIPs                        [PodIP]               All addresses of the node.
  podIP                          ruled                 The address of the pod.
  podIPs                         [PodIP] by ip repeats  All addresses of the pod.
  startTime                      time                  When the kubelet accepted the pod.
  qosClass?                      ruled                 Follows from requests and limits. If memory runs short,
                                                       BestEffort pods are evicted first and Guaranteed ones last.
  observedGeneration             int64(0..)            The metadata.generation that this status is about.
  resize                         text                  The state of a change of resources.
  initContainerStatuses          [ContainerStatus]     The state of each init container.
  containerStatuses              [ContainerStatus]     The state of each container.
  ephemeralContainerStatuses     [ContainerStatus]     The state of each ephemeral container.
  resourceClaimStatuses          [PodResourceClaimStatus] by name retain  The ResourceClaims of the pod.
  extendedResourceClaimStatus    PodExtendedResourceClaimStatus
                                                       The ResourceClaim that stands for the pod's extended resources.
  nodeAllocatableResourceClaimStatuses  [object]       What its ResourceClaims take of the node's own resources.
  allocatedResources             resources unchecked   What the node has reserved for the pod as a whole.
  resources                      ResourceRequirements unchecked
                                                       The requests and limits in effect for the pod as a whole.
  volumeHealth                   [object]              What drivers report about its volumes.
PodIP
  ip!0                           ip at ..              The address.
ContainerStatus
  name                           text = ""             The name of the container.
  state                          ContainerState        What the container does now: waiting, running or terminated.
  lastState                      ContainerState        How it ended the last time.
  ready                          bool                  Whether its readiness probe succeeds.
  started                        bool                  Whether it has started and its startup probe has succeeded.
  restartCount                   int32                 How many times it has been restarted.
  image                          text                  The image that it runs.
  imageID                        text                  The exact version of the image.
  containerID                    text                  Identifies the container for the runtime.
  allocatedResources             resources unchecked   The resources that the node has reserved for it.
  allocatedResourcesStatus       [ResourceStatus] by name repeats  The health of its devices.
  resources                      ResourceRequirements unchecked  The requests and limits in effect.
  volumeMounts                   [VolumeMountStatus] by mountPath repeats unchecked  The mounted volumes.
  user                           ContainerUser         The user and groups of its first process.
  stopSignal                     text                  The signal that stops it.
ContainerState
  waiting                        ContainerStateWaiting  Set while the container has yet to start.
  running                        ContainerStateRunning  Set while the container runs.
  terminated                     ContainerStateTerminated  Set after the container has ended.
ContainerStateWaiting
  reason                         text                  Such as ContainerCreating, ImagePullBackOff or CrashLoopBackOff.
  message                        text                  Details, for people.
ContainerStateRunning
  startedAt                      time                  When the container started.
ContainerStateTerminated
  exitCode                       int32                 The exit status of its process.
  signal                         int32                 The signal that ended it.
  reason                         text                  Such as Completed, Error or OOMKilled.
  message                        text                  The last message of the container.
  startedAt                      time                  When the container started.
  finishedAt                     time                  When the container ended.
  containerID                    text                  Identifies the container for the runtime.
PodResourceClaimStatus
  name!0                         ruled                 An entry of the pod's resourceClaims.
  resourceClaimName*             dns-subdomain at ../name  The ResourceClaim that was created for it.
PodExtendedResourceClaimStatus
  resourceClaimName!             dns-subdomain         The name of the ResourceClaim.
  requestMappings!               [ContainerExtendedResourceRequest]  Which of its requests stands for which resource.
ContainerExtendedResourceRequest
  containerName                  text                  The container.
  resourceName                   text                  The extended resource.
  requestName!0                  dns-label             The request in the ResourceClaim.
ResourceStatus
  name                           ruled = ""            A resource of the container, or claim:NAME/REQUEST.
  resources                      [ResourceHealth] by resourceID  The devices behind it.
ResourceHealth
  resourceID                     text = ""             Identifies the device.
  health!0                       Healthy|Unhealthy|Unknown  Whether the device works.
  message                        text(..1024)          Details, for people.
VolumeMountStatus
  name                           text                  The volume, by its name in the pod.
  mountPath                      text = ""             The path in the container.
  readOnly                       bool                  The container cannot write to the volume.
  recursiveReadOnly              text                  Whether mounts inside the volume are read-only too.
  volumeStatus                   object                Details that depend on the type of the volume.
ContainerUser
  linux                          LinuxContainerUser    The ids on Linux.
LinuxContainerUser
  uid                            int64(0..2147483647)  The user id.
  gid                            int64(0..2147483647)  The group id.
  supplementalGroups             [int64(0..2147483647)]  Further group ids.
"""
