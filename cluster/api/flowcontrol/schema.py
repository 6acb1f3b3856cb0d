"""The fields of the group flowcontrol.apiserver.k8s.io."""

FIELDS = """
FlowSchema                       Assigns requests to a priority level of the API server. Has no effect in this cluster,
                                 whose priority levels are fixed.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           FlowSchemaSpec = {}
  status                         FlowSchemaStatus
FlowSchemaSpec
  priorityLevelConfiguration!    PriorityLevelConfigurationReference = {}  The priority level.
  matchingPrecedence?            int32 = 1000          Of all FlowSchemas that match a request, the one with the lowest
                                                       number applies; 1 to 10000.
  distinguisherMethod            FlowDistinguisherMethod
                                                       How requests are grouped into flows, between which the server is
                                                       shared fairly.
  rules                          [PolicyRulesWithSubjects]  The requests that match. One rule is enough.
PriorityLevelConfigurationReference
  name!                          dns-subdomain         The name of the PriorityLevelConfiguration.
FlowDistinguisherMethod
  type!0                         ByNamespace|ByUser    ByUser makes one flow of each user, ByNamespace of each
                                                       namespace.
PolicyRulesWithSubjects
  subjects                       [FlowSubject]         The users, groups and service accounts that send the requests.
  resourceRules                  [ResourcePolicyRule]  Requests for objects.
  nonResourceRules               [NonResourcePolicyRule]  Requests for other paths.
FlowSubject
  kind!0                         Group|ServiceAccount|User  Which of the other fields is set.
  user                           NamedSubject unchecked  A user.
  group                          NamedSubject unchecked  A group.
  serviceAccount                 ServiceAccountSubject unchecked  A service account.
NamedSubject
  name!                          ruled                 The name; * matches all.
ServiceAccountSubject
  namespace!                     ruled                 The namespace of the service account.
  name!                          ruled                 The name of the service account; * matches all of the namespace.
ResourcePolicyRule
  verbs                          [ruled] set repeats   Such as get or list; * matches all.
  apiGroups                      [ruled] set repeats   API groups of the resources; "" is the core group, * matches all.
  resources                      [ruled] set repeats   Such as pods or pods/log; * matches all.
  clusterScope                   bool                  Match requests without a namespace too.
  namespaces                     [ruled] set repeats   The namespaces of the requests; * matches all.
NonResourcePolicyRule
  verbs                          [ruled] set repeats   Such as get; * matches all.
  nonResourceURLs                [ruled] set repeats   Paths such as /healthz or /metrics/*; * matches all.
FlowSchemaStatus
  conditions                     [Condition] by type   Whether the priority level exists.

PriorityLevelConfiguration       How many requests of a priority level the API server works on at the same time. Has no
                                 effect in this cluster, whose priority levels are fixed.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           PriorityLevelConfigurationSpec = {}
  status                         PriorityLevelConfigurationStatus
PriorityLevelConfigurationSpec
  type!0                         Exempt|Limited        Limited, or Exempt for requests that never wait.
  limited                        LimitedPriorityLevelConfiguration  Settings of a Limited level.
  exempt                         ExemptPriorityLevelConfiguration  Settings of an Exempt level.
LimitedPriorityLevelConfiguration
  nominalConcurrencyShares       int32(0..) = 30       The level's share of the server, in proportion to the other
                                                       levels.
  limitResponse                  LimitResponse = {}    What happens to requests beyond the share.
  lendablePercent                int32(0..100) = 0     How much of the share other levels may use while it is free, in
                                                       percent.
  borrowingLimitPercent          int32(0..)            How much the level may use of other levels' shares, in percent of
                                                       its own.
ExemptPriorityLevelConfiguration
  nominalConcurrencyShares       int32(0..) = 0        The level's share of the server, in proportion to the other
                                                       levels.
  lendablePercent                int32(0..100) = 0     How much of the share other levels may use while it is free, in
                                                       percent.
LimitResponse
  type!0                         Queue|Reject          Queue lets requests wait, Reject refuses them with the status
                                                       429.
  queuing                        QueuingConfiguration  The queues of the type Queue.
QueuingConfiguration
  queues?                        int32 = 64            The number of queues.
  handSize?                      int32 = 8             How many queues a flow is spread over.
  queueLengthLimit?              int32 = 50            The number of requests that can wait in a queue.
PriorityLevelConfigurationStatus
  conditions                     [Condition] by type   The latest observations of the controller.
"""
