"""The fields of metadata, selectors, conditions and references, which kinds of all groups share."""

FIELDS = """
ObjectMeta
  name                           string                Unique among the objects of one kind in a namespace. Cannot be
                                                       changed.
  generateName                   string                A prefix. Where `name` is missing, the server appends five random
                                                       characters to it.
  namespace                      string                The namespace of the object; empty for kinds that belong to the
                                                       whole cluster. Cannot be changed.
  labels                         labels                Keys and values that selectors match.
  annotations                    annotations           Keys and values that tools keep with the object. Selectors do not
                                                       see them.
  uid                            string                Identifies this object among all that ever existed, also of the
                                                       same name. Set by the server.
  resourceVersion                string                Changes with every write. An update that carries an old value is
                                                       refused with a conflict.
  generation                     int                   Counts changes of the desired state. Set by the server.
  creationTimestamp              time                  When the server created the object.
  deletionTimestamp              time                  When the object is due to be removed. Set by the server when it
                                                       is deleted.
  deletionGracePeriodSeconds     int                   Seconds that the object has for a graceful end. Set when it is
                                                       deleted.
  finalizers                     [qualified-name] set repeats
                                                       Cleanup that must happen first: a deleted object stays until
                                                       every controller has removed its own entry.
  ownerReferences                [OwnerReference] by uid repeats
                                                       The objects that this one depends on. It is deleted when none of
                                                       them exists any more.
  managedFields                  [object]              Which client or controller set which field, for server-side
                                                       apply. Set by the server.
  selfLink                       string                No longer used.
OwnerReference
  apiVersion!                    string                The group and version of the owner.
  kind!                          string                The kind of the owner.
  name!                          string                The name of the owner, in the same namespace or of a cluster-wide
                                                       kind.
  uid!                           string                The uid of the owner. An object of the same name with another uid
                                                       does not count.
  controller                     bool                  True for the one owner that manages this object.
  blockOwnerDeletion             bool                  A foreground deletion of the owner waits until this object is
                                                       gone.
LabelSelector
  matchLabels                    labels                Labels that an object must have with exactly these values.
  matchExpressions               [LabelSelectorRequirement]
                                                       Conditions on labels. All of them must hold, and matchLabels too.
LabelSelectorRequirement
  key!                           qualified-name        The key of the label.
  operator!                      DoesNotExist|Exists|In|NotIn
                                                       In and NotIn compare the label with `values`; Exists and
                                                       DoesNotExist only look whether the label is there.
  values                         [string]              For In and NotIn at least one value; for Exists and DoesNotExist
                                                       none.
Condition
  type!                          string                What the condition is about, such as Ready or Available.
  status!                        False|True|Unknown    True, False, or Unknown where it cannot be determined.
  reason                         string                The cause of the last change as one CamelCase word, for programs.
  message                        string                The cause of the last change, for people.
  observedGeneration             int                   The metadata.generation that the condition was determined for.
  lastTransitionTime             time                  When `status` last changed.
  lastUpdateTime                 time                  When the condition was last written.
  lastProbeTime                  time                  When the condition was last checked.
  lastHeartbeatTime              time                  When the condition was last confirmed.
ObjectReference
  apiVersion                     string                The group and version of the object.
  kind                           string                The kind of the object.
  namespace                      string                The namespace of the object.
  name                           string                The name of the object.
  uid                            string                The uid of the object.
  resourceVersion                string                The version of the object that is meant.
  fieldPath                      string                A part of the object, such as spec.containers{web}.
TypedLocalObjectReference
  apiGroup                       string                The API group of the object; empty for the core group.
  kind!                          string                The kind of the object.
  name!                          string                The name of the object, in the same namespace.
"""
