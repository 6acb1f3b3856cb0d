"""The fields of the group resource.k8s.io."""

FIELDS = """
DeviceClass                      A sort of devices that claims can ask for. This cluster allocates no devices.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           DeviceClassSpec = {}
DeviceClassSpec
  selectors                      [DeviceSelector]      Conditions that all its devices meet.
  config                         [DeviceClassConfiguration]  Settings for its devices.
  extendedResourceName           qualified-name        The resource under which containers can request its devices.
DeviceClassConfiguration
  opaque!                        OpaqueDeviceConfiguration  Settings that only a driver reads.
OpaqueDeviceConfiguration
  driver!                        string                The name of the driver.
  parameters!                    object                The settings.
DeviceSelector
  cel!                           CELDeviceSelector     A condition in CEL.
CELDeviceSelector
  expression!                    string                An expression over `device`.

ResourceClaim                    A request for devices. In this cluster it stays pending.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           ResourceClaimSpec = {}
  status                         ResourceClaimStatus
ResourceClaimSpec
  devices                        DeviceClaim = {}      The devices needed.
DeviceClaim
  requests                       [DeviceRequest]       All must be met.
  constraints                    [DeviceConstraint]    What the devices must have in common, or must not.
  config                         [DeviceClaimConfiguration]  Settings for the devices.
DeviceRequest
  name!                          dns-label             Unique in the claim.
  exactly                        ExactDeviceRequest    The one way to meet the request.
  firstAvailable                 [DeviceSubRequest]    Several ways, the best first.
ExactDeviceRequest
  deviceClassName!               dns-subdomain         The DeviceClass to choose from.
  selectors                      [DeviceSelector]      Further conditions for the devices.
  allocationMode?                All|ExactCount = ExactCount  Every device that matches, or `count` of them.
  count?                         int(1..)              How many devices; one if it is missing.
  tolerations                    [DeviceToleration]    Allow devices with matching taints.
  capacity                       object                How much of a shared device is needed.
  adminAccess                    bool                  Also devices that are in use, for monitoring them.
DeviceSubRequest
  name!                          dns-label             Unique in the request.
  deviceClassName!               dns-subdomain         The DeviceClass to choose from.
  selectors                      [DeviceSelector]      Further conditions for the devices.
  allocationMode?                All|ExactCount = ExactCount  Every device that matches, or `count` of them.
  count?                         int(1..)              How many devices; one if it is missing.
  tolerations                    [DeviceToleration]    Allow devices with matching taints.
  capacity                       object                How much of a shared device is needed.
DeviceToleration
  key                            qualified-name        The key of the taint.
  operator?                      Equal|Exists = Equal  Equal compares the value of the taint, Exists matches every
                                                       value.
  value                          string                The value of the taint.
  effect                         string                The effect of the taint; every effect if it is empty.
  tolerationSeconds              int                   How long a NoExecute taint is tolerated.
DeviceConstraint
  requests                       [string]              The requests that it is about; all if it is empty.
  matchAttribute                 string                An attribute in which the devices agree.
  distinctAttribute              string                An attribute in which the devices differ.
DeviceClaimConfiguration
  requests                       [string]              The requests that it is about; all if it is empty.
  opaque!                        OpaqueDeviceConfiguration  Settings that only a driver reads.
ResourceClaimStatus
  allocation                     object                The devices that were chosen.
  reservedFor                    [ResourceClaimConsumerReference] by uid  The pods that may use the claim.
  devices                        [object]              What the drivers report about the devices.
ResourceClaimConsumerReference
  apiGroup                       string                The API group of the object.
  resource!                      string                Such as pods.
  name!                          string                The name of the object.
  uid!                           string                The uid of the object.

ResourceClaimTemplate            Describes a ResourceClaim of which each pod gets its own. This cluster creates none.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           ResourceClaimTemplateSpec = {}
ResourceClaimTemplateSpec
  metadata                       ObjectMeta            Labels and annotations for the claims.
  spec                           ResourceClaimSpec = {}  The claim to create.

ResourceSlice                    Devices that a driver offers.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ResourceSliceSpec
ResourceSliceSpec
  driver!                        string                The name of the driver.
  pool!                          ResourcePool          The pool of which this is a part.
  nodeName                       dns-subdomain         The only node with access.
  nodeSelector                   NodeSelector          The nodes with access.
  allNodes                       bool                  Every node has access.
  perDeviceNodeSelection         bool                  Each device names its own nodes.
  devices                        [Device]              The devices.
  sharedCounters                 [object]              Amounts that several devices draw on.
  partitionTypeAttribute         string                The attribute that names a device's sort of partition.
  skipNodeOperations             [string]              Calls of the driver that the kubelet leaves out.
ResourcePool
  name!                          string                The name of the pool.
  generation                     int(0..)              Only the slices with the highest number count.
  resourceSliceCount!            int(1..)              How many slices the pool has.
Device
  name!                          dns-label             Unique in the pool.
  attributes                     {object}              Properties for selectors, by name.
  capacity                       {object}              Amounts that the device has, by name.
  consumesCounters               [object]              What it takes of the shared counters.
  nodeName                       dns-subdomain         The only node with access.
  nodeSelector                   NodeSelector          The nodes with access.
  allNodes                       bool                  Every node has access.
  taints                         [DeviceTaint]         Keep away claims that do not tolerate them.
  bindsToNode                    bool                  Once allocated, it is usable on one node only.
  bindingConditions              [string]              Conditions that a pod waits for.
  bindingFailureConditions       [string]              Conditions that end the waiting as a failure.
  allowMultipleAllocations       bool                  Several claims can share it.
  nodeAllocatableResources       {object}              What it takes of the node's own resources.
DeviceTaint
  key!                           qualified-name        The key of the taint.
  value                          string                The value of the taint.
  effect!                        NoExecute|NoSchedule|None  Whether pods are evicted, kept away, or neither.
  timeAdded                      time                  When the taint was added.

DeviceTaintRule                  Puts a taint on devices without changing their slices.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          DeviceTaintRuleSpec
  status                         DeviceTaintRuleStatus
DeviceTaintRuleSpec
  deviceSelector                 DeviceTaintSelector   The devices; none if it is missing.
  taint!                         DeviceTaint           The taint.
DeviceTaintSelector
  driver                         string                The name of their driver.
  pool                           string                The name of their pool.
  device                         string                Their own name.
DeviceTaintRuleStatus
  conditions                     [Condition] by type   The progress of evictions.
"""
