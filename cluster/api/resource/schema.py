"""The fields of the group resource.k8s.io."""

FIELDS = """
DeviceClass                      A sort of devices that claims can ask for. This cluster allocates no devices.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           DeviceClassSpec = {}
DeviceClassSpec
  selectors                      [DeviceSelector] max 32  Conditions that all its devices meet.
  config                         [DeviceClassConfiguration] max 32  Settings for its devices.
  extendedResourceName*          extended-resource-name  The resource under which containers can request its devices.
DeviceClassConfiguration
  opaque!*                       OpaqueDeviceConfiguration  Settings that only a driver reads.
OpaqueDeviceConfiguration
  driver!                        ruled                 The name of the driver.
  parameters!                    any                   The settings.
DeviceSelector
  cel!*                          CELDeviceSelector     A condition in CEL.
CELDeviceSelector
  expression!0                   text(..10240)         An expression over `device`.

ResourceClaim                    A request for devices. In this cluster it stays pending.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           ResourceClaimSpec = {}
  status                         ResourceClaimStatus
ResourceClaimSpec
  devices                        DeviceClaim = {}      The devices needed.
DeviceClaim
  requests                       [DeviceRequest] max 32  All must be met.
  constraints                    [DeviceConstraint] max 32  What the devices must have in common, or must not.
  config                         [DeviceClaimConfiguration] max 32  Settings for the devices.
DeviceRequest
  name!0                         dns-label             Unique in the claim.
  exactly                        ExactDeviceRequest    The one way to meet the request.
  firstAvailable                 [DeviceSubRequest] max 8  Several ways, the best first.
ExactDeviceRequest
  deviceClassName!               dns-subdomain         The DeviceClass to choose from.
  selectors                      [DeviceSelector] max 32  Further conditions for the devices.
  allocationMode?                All|ExactCount = ExactCount  Every device that matches, or `count` of them.
  count?                         int64                 How many devices; one if it is missing.
  tolerations                    [DeviceToleration] max 16  Allow devices with matching taints.
  capacity                       object                How much of a shared device is needed.
  adminAccess                    bool                  Also devices that are in use, for monitoring them.
DeviceSubRequest
  name!0                         dns-label             Unique in the request.
  deviceClassName!               dns-subdomain         The DeviceClass to choose from.
  selectors                      [DeviceSelector] max 32  Further conditions for the devices.
  allocationMode?                All|ExactCount = ExactCount  Every device that matches, or `count` of them.
  count?                         int64                 How many devices; one if it is missing.
  tolerations                    [DeviceToleration] max 16  Allow devices with matching taints.
  capacity                       object                How much of a shared device is needed.
DeviceToleration
  key                            qualified-name        The key of the taint.
  operator?                      Equal|Exists = Equal  Equal compares the value of the taint, Exists matches every
                                                       value.
  value                          ruled                 The value of the taint.
  effect                         NoExecute|NoSchedule|None|  The effect of the taint; every effect if it is empty.
  tolerationSeconds              int64                 How long a NoExecute taint is tolerated.
DeviceConstraint
  requests                       [ruled] max 32        The requests that it is about; all if it is empty.
  matchAttribute                 ruled                 An attribute in which the devices agree.
  distinctAttribute              ruled                 An attribute in which the devices differ.
DeviceClaimConfiguration
  requests                       [ruled] max 32        The requests that it is about; all if it is empty.
  opaque!*                       OpaqueDeviceConfiguration  Settings that only a driver reads.
ResourceClaimStatus
  allocation                     AllocationResult      The devices that were chosen.
  reservedFor                    [ResourceClaimConsumerReference] by uid max 256  The pods that may use the claim.
  devices                        [AllocatedDeviceStatus] by driver,device,pool,shareID
                                                       What the drivers report about the devices.
AllocationResult
  devices                        DeviceAllocationResult  The devices and their settings.
  nodeSelector                   NodeSelector          The nodes on which the devices can be used.
  allocationTimestamp            time                  When the devices were chosen.
DeviceAllocationResult
  results                        [DeviceRequestAllocationResult] max 32  One entry for each device.
  config                         [DeviceAllocationConfiguration] max 64  The settings of the claim and of its classes.
DeviceRequestAllocationResult
  request                        ruled                 The request that the device is for.
  driver!                        ruled                 The driver of the device.
  pool!                          ruled                 The pool of the device.
  device!0                       dns-label             The name of the device.
  adminAccess                    bool                  The device is only monitored.
  tolerations                    [DeviceToleration]    The tolerations of the request.
  bindingConditions              [text] max 4          Conditions that a pod waits for.
  bindingFailureConditions       [text] max 4          Conditions that end the waiting as a failure.
  shareID*                       uuid                  Identifies this share of the device.
  consumedCapacity               {signed-quantity}     What the share takes of the device.
  skipNodeOperations             [text]                Calls of the driver that the kubelet leaves out.
DeviceAllocationConfiguration
  source!                        FromClaim|FromClass   Where the settings come from.
  requests                       [ruled] max 32        The requests that it is about; all if it is empty.
  opaque!*                       OpaqueDeviceConfiguration  Settings that only a driver reads.
AllocatedDeviceStatus
  driver!                        ruled                 The driver of the device.
  pool!                          ruled                 The pool of the device.
  device!0                       dns-label             The name of the device.
  shareID*                       uuid                  Identifies the share of the device.
  conditions                     [MetaCondition] by type max 8  The latest observations of the driver.
  data                           object                Data of the driver.
  networkData                    NetworkDeviceData     The state of a network interface.
NetworkDeviceData
  interfaceName                  text(..256)           The name of the interface.
  ips                            [interface-address] max 16  Its addresses, each with the length of its prefix.
  hardwareAddress                text(..128)           Its hardware address.
ResourceClaimConsumerReference
  apiGroup                       text                  The API group of the object.
  resource!                      text                  Such as pods.
  name!                          text                  The name of the object.
  uid!                           text                  The uid of the object.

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
  spec!                          ResourceSliceSpec = {}
ResourceSliceSpec
  driver!                        ruled                 The name of the driver.
  pool!                          ResourcePool = {}     The pool of which this is a part.
  nodeName*                      dns-subdomain         The only node with access.
  nodeSelector                   NodeSelector          The nodes with access.
  allNodes                       bool                  Every node has access.
  perDeviceNodeSelection         bool                  Each device names its own nodes.
  devices                        [Device] max 128      The devices.
  sharedCounters                 [CounterSet] max 8    Amounts that several devices draw on.
  partitionTypeAttribute         text                  The attribute that names a device's sort of partition.
  skipNodeOperations             [text]                Calls of the driver that the kubelet leaves out.
CounterSet
  name!                          dns-label             Unique in the pool.
  counters!                      {dns-label: Counter}  The amounts, by name.
Counter
  value                          signed-quantity       The amount.
ResourcePool
  name!                          ruled                 The name of the pool.
  generation                     int64(0..)            Only the slices with the highest number count.
  resourceSliceCount!0           int64(1..)            How many slices the pool has.
Device
  name!0                         dns-label             Unique in the pool.
  attributes                     {ruled: DeviceAttribute}  Properties for selectors, by name.
  capacity                       {ruled: DeviceCapacity}  Amounts that the device has, by name.
  consumesCounters               [DeviceCounterConsumption] max 2  What it takes of the shared counters.
  nodeName*                      dns-subdomain         The only node with access.
  nodeSelector                   NodeSelector          The nodes with access.
  allNodes                       bool                  Every node has access.
  taints                         [DeviceTaint] max 16  Keep away claims that do not tolerate them.
  bindsToNode                    bool                  Once allocated, it is usable on one node only.
  bindingConditions              [qualified-name] max 4  Conditions that a pod waits for.
  bindingFailureConditions       [qualified-name] max 4  Conditions that end the waiting as a failure.
  allowMultipleAllocations       bool                  Several claims can share it.
  nodeAllocatableResources       {object}              What it takes of the node's own resources.
DeviceAttribute
  int                            int64                 A number.
  bool                           bool                  True or false.
  string                         text(..64)            A text.
  version                        ruled                 A semantic version.
  ints                           [int64]               Several numbers.
  bools                          [bool]                Several truth values.
  strings                        [text(..64)]          Several texts.
  versions                       [text(..64)]          Several semantic versions.
DeviceCapacity
  value                          signed-quantity = "0"  The amount.
  requestPolicy                  object                How much of it one claim can take.
DeviceCounterConsumption
  counterSet!                    dns-label             The name of the shared counters.
  counters!                      {dns-label: Counter}  The amounts, by name.
DeviceTaint
  key!0                          qualified-name        The key of the taint.
  value                          label-value           The value of the taint.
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
  driver                         text                  The name of their driver.
  pool                           ruled                 The name of their pool.
  device*                        dns-label             Their own name.
DeviceTaintRuleStatus
  conditions                     [MetaCondition] by type max 8  The progress of evictions.
"""
