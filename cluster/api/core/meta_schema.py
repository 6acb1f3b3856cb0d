"""The fields of metadata, selectors, conditions and references, which kinds of all groups share."""

FIELDS = """
ObjectMeta
  name                           ruled                 Unique among the objects of one kind in a namespace. Cannot be
                                                       changed.
  generateName                   ruled                 A prefix. Where `name` is missing, the server appends five random
                                                       characters to it.
  namespace                      ruled                 The namespace of the object; empty for kinds that belong to the
                                                       whole cluster. Cannot be changed.
  labels                         labels                Keys and values that selectors match.
  annotations                    annotations           Keys and values that tools keep with the object. Selectors do not
                                                       see them.
  uid                            text                  Identifies this object among all that ever existed, also of the
                                                       same name. Set by the server.
  resourceVersion                text                  Changes with every write. An update that carries an old value is
                                                       refused with a conflict.
  generation                     int64                 Counts changes of the desired state. Set by the server.
  creationTimestamp              time                  CreationTimestamp is a timestamp of the object's creation.
  deletionTimestamp              time                  When the object is due to be removed. Set by the server when it
                                                       is deleted.
  deletionGracePeriodSeconds     int64                 Seconds that the object has for a graceful end. Set when it is
                                                       deleted.
  finalizers                     [ruled] set repeats   Cleanup that must happen first: a deleted object stays until
                                                       every controller has removed its own entry.
  ownerReferences                [OwnerReference] by uid repeats unchecked cached
                                                       The objects that this one depends on. It is deleted when none of
                                                       them exists any more.
  managedFields                  [object]              Which client or controller set which field, for server-side
                                                       apply. Set by the server.
  selfLink                       text                  No longer used.
OwnerReference atomic
  apiVersion!                    ruled = ""            The group and version of the owner.
  kind!                          text = ""             The kind of the owner.
  name!                          text = ""             The name of the owner, in the same namespace or of a cluster-wide
                                                       kind.
  uid!                           text = ""             The uid of the owner. An object of the same name with another uid
                                                       does not count.
  controller                     bool                  True for the one owner that manages this object.
  blockOwnerDeletion             bool                  A foreground deletion of the owner waits until this object is
                                                       gone.
LabelSelector atomic
  matchLabels                    labels                Labels that an object must have with exactly these values.
  matchExpressions               [LabelSelectorRequirement]
                                                       Conditions on labels. All of them must hold, and matchLabels too.
LabelSelectorRequirement
  key!0                          qualified-name        The key of the label.
  operator!0                     DoesNotExist|Exists|In|NotIn invalid
                                                       In and NotIn compare the label with `values`; Exists and
                                                       DoesNotExist only look whether the label is there.
  values                         [label-value]         For In and NotIn at least one value; for Exists and DoesNotExist
                                                       none.
Condition unchecked
  type!                          text = ""             What the condition is about, such as Ready or Available.
  status!                        text = ""             True, False, or Unknown where it cannot be determined.
  reason                         text                  The cause of the last change as one CamelCase word, for programs.
  message                        text                  The cause of the last change, for people.
  observedGeneration             int64                 The metadata.generation that the condition was determined for.
  lastTransitionTime             time                  When `status` last changed.
  lastUpdateTime                 time                  When the condition was last written.
  lastProbeTime                  time                  When the condition was last checked.
  lastHeartbeatTime              time                  When the condition was last confirmed.
ObjectReference atomic
  apiVersion                     text                  The group and version of the object.
  kind                           text                  The kind of the object.
  namespace                      text                  The namespace of the object.
  name                           text                  The name of the object.
  uid                            text                  The uid of the object.
  resourceVersion                text                  The version of the object that is meant.
  fieldPath                      text                  A part of the object, such as spec.containers{web}.
TypedLocalObjectReference atomic
  apiGroup                       dns-subdomain         The API group of the object; empty for the core group.
  kind!                          text                  The kind of the object.
  name!                          text                  The name of the object, in the same namespace.
MetaCondition
  type!0                         qualified-name        What the condition is about, such as Ready or Available.
  status!0                       False|True|Unknown    True, False, or Unknown where it cannot be determined.
  reason!                        condition-reason      The cause of the last change as one CamelCase word, for programs.
  message                        text(..32768) = ""    The cause of the last change, for people.
  observedGeneration             int64(0..)            The metadata.generation that the condition was determined for.
  lastTransitionTime!            time                  When `status` last changed.
"""
