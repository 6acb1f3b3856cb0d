"""The fields of the group apiextensions.k8s.io."""

FIELDS = """
CustomResourceDefinition         Adds a kind to the API.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          CustomResourceDefinitionSpec = {}
  status                         CustomResourceDefinitionStatus
CustomResourceDefinitionSpec
  group!                         ruled                 The API group of the kind, such as example.com. Cannot be
                                                       changed.
  names!                         CustomResourceDefinitionNames = {}  The names of the kind.
  scope!                         Cluster|Namespaced    Whether its objects are in namespaces or belong to the cluster.
                                                       Cannot be changed.
  versions                       [CustomResourceDefinitionVersion]  The versions of the kind, each with its schema.
  conversion                     CustomResourceConversion  How objects are converted between the versions.
  preserveUnknownFields          bool                  Must be false. Use x-kubernetes-preserve-unknown-fields in the
                                                       schema instead.
CustomResourceDefinitionNames
  plural!                        dns-1035-label        The name in paths, in lower case. The definition is named
                                                       PLURAL.GROUP. Cannot be changed.
  singular!                      dns-1035-label        The name for one object, in lower case. Defaults to `kind` in
                                                       lower case.
  shortNames                     [dns-1035-label]      Abbreviations for kubectl.
  kind!                          kind-name             The name in objects, in CamelCase. Cannot be changed.
  listKind!                      kind-name             The name of lists. Defaults to `kind` with List appended.
  categories                     [dns-1035-label]      Groups of kinds that kubectl can show together, such as all.
CustomResourceDefinitionVersion
  name!0                         dns-1035-label        Such as v1 or v1beta1.
  served                         bool = false          Whether clients can use the version.
  storage                        bool = false          Whether objects are stored in this version. True for exactly one
                                                       version.
  deprecated                     bool                  Clients that use the version get a warning.
  deprecationWarning             ruled                 The text of that warning.
  schema                         CustomResourceValidation  The fields of the objects.
  subresources                   CustomResourceSubresources  The subresources of the objects.
  additionalPrinterColumns       [CustomResourceColumnDefinition]  Columns of `kubectl get`, besides the name.
  selectableFields               [SelectableField]     Fields that field selectors can use.
CustomResourceValidation
  openAPIV3Schema                any                   The schema. It must be structural: every field has a type.
CustomResourceSubresources
  status                         object                {} separates the status: it can only be changed through /status,
                                                       and all other fields not.
  scale                          CustomResourceSubresourceScale  Supports `kubectl scale`.
CustomResourceSubresourceScale
  specReplicasPath               ruled                 The field with the number wanted, such as .spec.replicas.
  statusReplicasPath             ruled                 The field with the current number, such as .status.replicas.
  labelSelectorPath              ruled                 The field with the selector as text, such as .status.selector.
                                                       Autoscalers need it.
CustomResourceColumnDefinition
  name                           ruled                 The title of the column.
  type                           ruled                 Integer, number, string, boolean or date.
  format                         ruled                 The format of the value, such as int32 or date-time.
  description                    text                  What the column shows.
  priority                       int32                 Columns above 0 are only shown with -o wide.
  jsonPath                       ruled                 The field, such as .spec.size.
SelectableField
  jsonPath                       ruled                 The field, such as .spec.color. Its type is string, integer or
                                                       boolean.
CustomResourceConversion
  strategy!                      None|Webhook          None changes only apiVersion. Webhook calls `webhook`.
  webhook                        WebhookConversion     The server that converts objects.
WebhookConversion
  clientConfig                   ConversionClientConfig  How the webhook is reached.
  conversionReviewVersions       [ruled]               Versions of ConversionReview that the webhook understands. The
                                                       first of v1 and v1beta1 in the list is used.
ConversionClientConfig
  url                            ruled                 An address such as https://HOST:PORT/PATH. Cannot be combined
                                                       with `service`.
  service                        ConversionServiceReference  A Service of the cluster.
  caBundle                       base64                Certificates of the authorities that may have signed the
                                                       webhook's certificate, as PEM.
ConversionServiceReference
  namespace                      ruled                 The namespace of the Service.
  name                           ruled                 The name of the Service.
  path                           ruled                 The path of the request.
  port                           int32 = 443           The port of the Service.
CustomResourceDefinitionStatus
  conditions                     [CustomResourceDefinitionCondition] by type repeats
                                                       Whether the names are free, and whether the kind is served.
  acceptedNames                  CustomResourceDefinitionAcceptedNames  The names under which the kind is served.
  storedVersions                 [text]                Versions in which objects may be stored. They cannot be removed
                                                       from the definition.
  observedGeneration             int64                 The metadata.generation that this status is about.
CustomResourceDefinitionAcceptedNames
  plural                         dns-1035-label        The name in paths.
  singular                       dns-1035-label        The name for one object.
  shortNames                     [dns-1035-label]      Abbreviations for kubectl.
  kind                           kind-name             The name in objects.
  listKind                       kind-name             The name of lists.
  categories                     [dns-1035-label]      Groups of kinds that kubectl can show together.
CustomResourceDefinitionCondition
  type                           text = ""             NamesAccepted, Established or Terminating.
  status                         text = ""             True, False or Unknown.
  reason                         text                  The cause as one CamelCase word.
  message                        text                  The cause, for people.
  lastTransitionTime             time                  When `status` last changed.
  observedGeneration             int64                 The metadata.generation that the condition was determined for.
"""
