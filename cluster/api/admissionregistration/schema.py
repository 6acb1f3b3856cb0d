"""The fields of the group admissionregistration.k8s.io."""

FIELDS = """
MutatingWebhookConfiguration     Services that can change objects before they are stored.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  webhooks                       [MutatingWebhook] by name  The webhooks. They are called one after the other.
ValidatingWebhookConfiguration   Services that can refuse objects before they are stored.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  webhooks                       [ValidatingWebhook] by name  The webhooks.
MutatingWebhook
  name!                          ruled                 A domain name with at least three parts, such as
                                                       image.policy.example.com.
  clientConfig!                  WebhookClientConfig = {}  Where the webhook is.
  rules                          [RuleWithOperations]  The requests that are sent to the webhook.
  failurePolicy                  Fail|Ignore = Fail    Whether a request fails or goes on if the webhook cannot be
                                                       called.
  matchPolicy                    Equivalent|Exact = Equivalent
                                                       Whether requests in another version of the same resource match
                                                       too. Has no effect in this cluster.
  namespaceSelector              LabelSelector = {}    Labels that the namespace of the object must have.
  objectSelector                 LabelSelector = {}    Labels that the object must have.
  sideEffects!*                  None|NoneOnDryRun     None, or NoneOnDryRun if the webhook changes other things except
                                                       in a dry run.
  timeoutSeconds                 int32 = 10            Seconds to wait for the webhook, 1 to 30.
  admissionReviewVersions        [ruled]               The versions of AdmissionReview that the webhook supports: v1 or
                                                       v1beta1.
  reinvocationPolicy             IfNeeded|Never = Never
                                                       IfNeeded calls the webhook again if a later one has changed the
                                                       object.
  matchConditions                [MatchCondition] by name max 64
                                                       Further conditions for calling the webhook. All must be true.
ValidatingWebhook
  name!                          ruled                 A domain name with at least three parts, such as
                                                       image.policy.example.com.
  clientConfig!                  WebhookClientConfig = {}  Where the webhook is.
  rules                          [RuleWithOperations]  The requests that are sent to the webhook.
  failurePolicy                  Fail|Ignore = Fail    Whether a request fails or goes on if the webhook cannot be
                                                       called.
  matchPolicy                    Equivalent|Exact = Equivalent
                                                       Whether requests in another version of the same resource match
                                                       too. Has no effect in this cluster.
  namespaceSelector              LabelSelector = {}    Labels that the namespace of the object must have.
  objectSelector                 LabelSelector = {}    Labels that the object must have.
  sideEffects!*                  None|NoneOnDryRun     None, or NoneOnDryRun if the webhook changes other things except
                                                       in a dry run.
  timeoutSeconds                 int32 = 10            Seconds to wait for the webhook, 1 to 30.
  admissionReviewVersions        [ruled]               The versions of AdmissionReview that the webhook supports: v1 or
                                                       v1beta1.
  matchConditions                [MatchCondition] by name max 64
                                                       Further conditions for calling the webhook. All must be true.
WebhookClientConfig
  url                            ruled                 An address such as https://HOST:PORT/PATH. Cannot be combined
                                                       with `service`.
  service                        WebhookServiceReference  A Service of the cluster.
  caBundle                       base64                Certificates of the authorities that may have signed the
                                                       webhook's certificate, as PEM.
WebhookServiceReference
  namespace!                     text                  The namespace of the Service.
  name!                          text                  The name of the Service.
  path                           ruled                 The path of the request.
  port                           port = 443            The port of the Service.
RuleWithOperations
  operations!                    [*|CONNECT|CREATE|DELETE|UPDATE]  CREATE, UPDATE, DELETE, CONNECT or *.
  apiGroups!                     [ruled]               API groups of the resources; "" is the core group, * matches all.
  apiVersions!                   [ruled]               API versions of the resources; * matches all.
  resources!                     [ruled]               Such as pods, pods/status or pods/*; * matches all resources, */*
                                                       all subresources too.
  scope                          *|Cluster|Namespaced = *
                                                       Whether only objects in namespaces match, or only objects of the
                                                       cluster.
MatchCondition
  name!                          qualified-name        Identifies the condition.
  expression!                    ruled                 A CEL expression over object, oldObject, request and authorizer.

ValidatingAdmissionPolicy        Rules in CEL that objects must meet to be stored. A binding puts them into force.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ValidatingAdmissionPolicySpec = {}
  status                         ValidatingAdmissionPolicyStatus
ValidatingAdmissionPolicySpec
  paramKind                      ParamKind             The kind of the objects with parameters for the policy.
  matchConstraints               MatchResources        The requests that the policy checks.
  validations                    [Validation]          The rules. All must hold.
  failurePolicy                  Fail|Ignore = Fail    Whether a request fails or goes on if an expression cannot be
                                                       evaluated.
  auditAnnotations               [AuditAnnotation]     What is added to the audit log.
  matchConditions                [MatchCondition] by name max 64
                                                       Further conditions for checking a request. All must be true.
  variables                      [Variable] by name repeats  Expressions that others can use as variables.NAME.
ParamKind atomic
  apiVersion!                    ruled                 The API version of the kind.
  kind!                          kind-name             The kind.
MatchResources atomic
  namespaceSelector              LabelSelector = {}    Labels that the namespace of the object must have.
  objectSelector                 LabelSelector = {}    Labels that the object must have.
  resourceRules                  [NamedRuleWithOperations]  The requests that match.
  excludeResourceRules           [NamedRuleWithOperations]
                                                       Requests that do not match, even if resourceRules lists them.
  matchPolicy                    Equivalent|Exact = Equivalent
                                                       Whether requests in another version of the same resource match
                                                       too. Has no effect in this cluster.
NamedRuleWithOperations atomic
  resourceNames                  [path-segment]        Restricts the rule to objects with these names.
  operations!                    [*|CONNECT|CREATE|DELETE|UPDATE]  CREATE, UPDATE, DELETE, CONNECT or *.
  apiGroups!                     [ruled]               API groups of the resources; "" is the core group, * matches all.
  apiVersions!                   [ruled]               API versions of the resources; * matches all.
  resources!                     [ruled]               Such as pods, pods/status or pods/*; * matches all resources, */*
                                                       all subresources too.
  scope                          *|Cluster|Namespaced = *
                                                       Whether only objects in namespaces match, or only objects of the
                                                       cluster.
Validation
  expression!                    ruled                 A CEL expression over object, oldObject, request, params,
                                                       namespaceObject and variables. The request is refused if it is
                                                       false.
  message                        ruled                 The message if the request is refused.
  reason                         Forbidden|Invalid|RequestEntityTooLarge
                                                       The reason in the response if the request is refused.
  messageExpression              ruled                 A CEL expression that returns the message.
AuditAnnotation
  key                            ruled                 The key of the annotation.
  valueExpression!               ruled                 A CEL expression that returns the value.
Variable atomic
  name!                          ruled                 The name of the variable.
  expression!                    ruled                 A CEL expression that returns its value.
ValidatingAdmissionPolicyStatus
  observedGeneration             int64                 The metadata.generation that this status is about.
  typeChecking                   TypeChecking          Possible mistakes in the expressions.
  conditions                     [MetaCondition] by type  The latest observations of the controller.
TypeChecking
  expressionWarnings             [ExpressionWarning]   The possible mistakes.
ExpressionWarning
  fieldRef!                      text                  The path of the expression.
  warning!                       text                  What may be wrong.

ValidatingAdmissionPolicyBinding  Puts a ValidatingAdmissionPolicy into force.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ValidatingAdmissionPolicyBindingSpec = {}
ValidatingAdmissionPolicyBindingSpec
  policyName!                    dns-subdomain         The name of the policy.
  paramRef                       ParamRef              The objects with parameters for the policy.
  matchResources                 MatchResources        Restricts the policy further than its own matchConstraints.
  validationActions              [Audit|Deny|Warn] set
                                                       What happens if a rule does not hold: Deny refuses the request,
                                                       Warn returns a warning, Audit adds it to the audit log.
ParamRef atomic
  name                           path-segment          The name of the object. Cannot be combined with `selector`.
  namespace                      text                  The namespace of the object.
  selector                       LabelSelector         Labels of the objects.
  parameterNotFoundAction!       Allow|Deny            Whether a request is allowed or denied if there is no such
                                                       object.

MutatingAdmissionPolicy          Changes, written in CEL, to objects before they are stored. A binding puts them into
                                 force.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          MutatingAdmissionPolicySpec = {}
MutatingAdmissionPolicySpec
  paramKind                      ParamKind             The kind of the objects with parameters for the policy.
  matchConstraints               MatchResources        The requests that the policy changes.
  matchConditions                [MatchCondition] by name max 64
                                                       Further conditions for changing a request. All must be true.
  variables                      [Variable]            Expressions that others can use as variables.NAME.
  mutations!                     [Mutation]            The changes, one after the other.
  failurePolicy                  Fail|Ignore = Fail    Whether a request fails or goes on if a change cannot be made.
  reinvocationPolicy!            IfNeeded|Never        IfNeeded applies the policy again if a later policy or a webhook
                                                       has changed the object.
Mutation
  patchType!                     ApplyConfiguration|JSONPatch  Which of the other two fields is set.
  applyConfiguration             MutationExpression    Returns an Object{...}, which is merged as by server-side apply.
  jsonPatch                      MutationExpression    Returns a list of JSONPatch{op: ..., path: ..., value: ...}.
MutationExpression
  expression!                    ruled                 A CEL expression over object, oldObject, request, params,
                                                       namespaceObject and variables.

MutatingAdmissionPolicyBinding   Puts a MutatingAdmissionPolicy into force.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          MutatingAdmissionPolicyBindingSpec = {}
MutatingAdmissionPolicyBindingSpec
  policyName!                    dns-subdomain         The name of the policy.
  paramRef                       ParamRef              The objects with parameters for the policy.
  matchResources                 MatchResources        Restricts the policy further than its own matchConstraints.
"""
