# Valid objects of the kinds that decide what a request may do. The policies match no kind that exists.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: reader}
rules: [{apiGroups: ["", apps], resources: [pods, deployments/scale], resourceNames: [web], verbs: [get, list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: prober}
rules: [{nonResourceURLs: [/healthz], verbs: [get]}, {apiGroups: [""], resources: [nodes], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: gathered}
aggregationRule: {clusterRoleSelectors: [{matchLabels: {example.com/gather: "true"}}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: readers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: reader}
subjects: [{kind: User, name: jane, apiGroup: rbac.authorization.k8s.io}, {kind: ServiceAccount, name: robot}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: probers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prober}
subjects: [{kind: Group, name: probers}, {kind: ServiceAccount, name: robot, namespace: shop}]
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: jane}
spec:
  signerName: example.com/people
  usages: [client auth, digital signature]
  expirationSeconds: 3600
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIV01IMENBUUF3R3pFTk1Bc0dBMVVFQXd3RWFtRnVaVEVLTUFnR0ExVUVDZ3dCWnpCWk1CTUdCeXFHU000OQpBZ0VHQ0NxR1NNNDlBd0VIQTBJQUJKQXh3bHpaNUtjbnFxNHdUTE83OFVabmtpek0yOXU4NkxqM2J2UU1ydkFkClVPcUZqUno0NERRWWxaNzJUSzB3cmE1bS9ZUFdQdWtBelUvMG51QkhzM2VnQURBS0JnZ3Foa2pPUFFRREFnTkoKQURCR0FpRUFwbVVuZDNYVnhDTHAwTmdjMGZJQW1odEs3bWNLYmNPRUlPNzVqcGszMEY4Q0lRQ0RXd3k4d0hKSQpDZUFKV293Q3ZSSmxmMUJiMkFCR1pJZmI0c2h5TSsrVkVnPT0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==
status: {conditions: [{type: Failed, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z", lastUpdateTime: "2020-01-01T00:00:00Z"}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: small}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    matchPolicy: Exact
    namespaceSelector: {matchLabels: {team: a}}
    objectSelector: {matchLabels: {app: web}}
    resourceRules: [{apiGroups: [example.org], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [gadgets], scope: Namespaced}]
    excludeResourceRules: [{apiGroups: [example.org], apiVersions: ["*"], operations: ["*"], resources: [gadgets/status], resourceNames: [big]}]
  matchConditions: [{name: not-a-node, expression: "!request.userInfo.username.startsWith('system:node:')"}]
  variables: [{name: size, expression: object.spec.size}]
  validations: [{expression: variables.size < 5, message: too large, messageExpression: "'size ' + string(variables.size)", reason: Invalid}]
  auditAnnotations: [{key: size, valueExpression: string(object.spec.size)}]
status: {observedGeneration: 1, typeChecking: {expressionWarnings: [{fieldRef: "spec.validations[0].expression", warning: odd}]}, conditions: [{type: Checked, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: small}
spec:
  policyName: absent
  validationActions: [Deny, Audit]
  paramRef: {name: settings, namespace: shop, parameterNotFoundAction: Allow}
  matchResources: {resourceRules: [{apiGroups: [example.org], apiVersions: [v1], operations: [CREATE], resources: [gadgets]}]}
---
apiVersion: authorization.k8s.io/v1
kind: SubjectAccessReview
metadata: {}
spec:
  user: jane
  groups: [testers]
  extra: {scopes: [read]}
  resourceAttributes: {namespace: shop, verb: list, group: apps, resource: deployments, labelSelector: {requirements: [{key: app, operator: In, values: [web]}]}, fieldSelector: {rawSelector: a=b}}
---
apiVersion: authorization.k8s.io/v1
kind: LocalSubjectAccessReview
metadata: {}
spec: {user: jane, resourceAttributes: {namespace: shop, verb: get, resource: pods, subresource: log, name: web}}
---
apiVersion: authorization.k8s.io/v1
kind: SelfSubjectAccessReview
metadata: {}
spec: {nonResourceAttributes: {path: /healthz, verb: get}}
---
apiVersion: authentication.k8s.io/v1
kind: SelfSubjectReview
metadata: {}
---
apiVersion: authentication.k8s.io/v1
kind: TokenReview
metadata: {}
spec: {token: not-a-token, audiences: [vault]}
---
apiVersion: authorization.k8s.io/v1
kind: SelfSubjectRulesReview
metadata: {}
spec: {namespace: shop}
