"""The fields of the group rbac.authorization.k8s.io."""

FIELDS = """
Role                             Permissions in one namespace.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  rules                          [PolicyRule]          The permissions. Nothing can be forbidden: what no rule allows is
                                                       denied.
ClusterRole                      Permissions in the whole cluster, or in every namespace in which the role is bound.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  rules                          [PolicyRule]          The permissions. Nothing can be forbidden: what no rule allows is
                                                       denied.
  aggregationRule                AggregationRule       Collects the rules of other ClusterRoles. A controller then
                                                       replaces `rules`.
AggregationRule
  clusterRoleSelectors           [LabelSelector]       Labels of the ClusterRoles to collect. One matching selector is
                                                       enough.
PolicyRule
  verbs                          [text]                Such as get, list, watch, create, update, patch or delete; *
                                                       allows all.
  apiGroups                      [text]                API groups of the resources; "" is the core group, * allows all.
  resources                      [text]                Such as pods, or pods/log for a subresource; * allows all.
  resourceNames                  [text]                Restricts the rule to objects with these names.
  nonResourceURLs                [text]                Paths such as /healthz or /metrics/*. Only in a ClusterRole.

RoleBinding                      Grants the permissions of a role in one namespace.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  subjects                       [Subject]             The users, groups and service accounts that get the permissions.
  roleRef!                       RoleRef = {}          A Role of this namespace or a ClusterRole. Cannot be changed.
ClusterRoleBinding               Grants the permissions of a ClusterRole in the whole cluster.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  subjects                       [Subject]             The users, groups and service accounts that get the permissions.
  roleRef!                       RoleRef = {}          The ClusterRole. Cannot be changed.
Subject atomic
  kind!0                         Group|ServiceAccount|User  User, Group or ServiceAccount.
  name!                          ruled                 The name of the user, group or service account.
  namespace                      ruled                 The namespace of the service account.
  apiGroup                       ruled                 Set by the server.
RoleRef atomic
  apiGroup                       ruled                 Set by the server.
  kind                           ruled                 Role or ClusterRole.
  name!                          path-segment          The name of the role.
"""
