"""The messages of the named groups. Written by tests/cluster/api/wire/upstream.py."""

TABLE = """
admissionregistration.ApplyConfiguration 1:expression:string
admissionregistration.AuditAnnotation 1:key:string! 2:valueExpression:string!
admissionregistration.ExpressionWarning 2:fieldRef:string! 3:warning:string!
admissionregistration.JSONPatch 1:expression:string
admissionregistration.MatchCondition 1:name:string! 2:expression:string!
admissionregistration.MatchResources 1:namespaceSelector:meta.LabelSelector? 2:objectSelector:meta.LabelSelector?
    3:resourceRules:[NamedRuleWithOperations] 4:excludeResourceRules:[NamedRuleWithOperations] 7:matchPolicy:string?
admissionregistration.MutatingAdmissionPolicy 1:metadata:meta.ObjectMeta 2:spec:MutatingAdmissionPolicySpec
admissionregistration.MutatingAdmissionPolicyBinding 1:metadata:meta.ObjectMeta
    2:spec:MutatingAdmissionPolicyBindingSpec
admissionregistration.MutatingAdmissionPolicyBindingSpec 1:policyName:string 2:paramRef:ParamRef?
    3:matchResources:MatchResources?
admissionregistration.MutatingAdmissionPolicySpec 1:paramKind:ParamKind? 2:matchConstraints:MatchResources?
    3:variables:[Variable] 4:mutations:[Mutation] 5:failurePolicy:string? 6:matchConditions:[MatchCondition]
    7:reinvocationPolicy:string
admissionregistration.MutatingWebhook 1:name:string! 2:clientConfig:WebhookClientConfig! 3:rules:[RuleWithOperations]
    4:failurePolicy:string? 5:namespaceSelector:meta.LabelSelector? 6:sideEffects:string?! 7:timeoutSeconds:int?
    8:admissionReviewVersions:[string]! 9:matchPolicy:string? 10:reinvocationPolicy:string?
    11:objectSelector:meta.LabelSelector? 12:matchConditions:[MatchCondition]
admissionregistration.MutatingWebhookConfiguration 1:metadata:meta.ObjectMeta 2:webhooks:[MutatingWebhook]
admissionregistration.Mutation 2:patchType:string! 3:applyConfiguration:ApplyConfiguration? 4:jsonPatch:JSONPatch?
admissionregistration.NamedRuleWithOperations 1:resourceNames:[string] 2:ruleWithOperations:&RuleWithOperations
admissionregistration.ParamKind 1:apiVersion:string 2:kind:string
admissionregistration.ParamRef 1:name:string 2:namespace:string 3:selector:meta.LabelSelector?
    4:parameterNotFoundAction:string?
admissionregistration.Rule 1:apiGroups:[string] 2:apiVersions:[string] 3:resources:[string] 4:scope:string?
admissionregistration.RuleWithOperations 1:operations:[string] 2:rule:&Rule
admissionregistration.ServiceReference 1:namespace:string! 2:name:string! 3:path:string? 4:port:int?
admissionregistration.TypeChecking 1:expressionWarnings:[ExpressionWarning]
admissionregistration.ValidatingAdmissionPolicy 1:metadata:meta.ObjectMeta 2:spec:ValidatingAdmissionPolicySpec
    3:status:ValidatingAdmissionPolicyStatus
admissionregistration.ValidatingAdmissionPolicyBinding 1:metadata:meta.ObjectMeta
    2:spec:ValidatingAdmissionPolicyBindingSpec
admissionregistration.ValidatingAdmissionPolicyBindingSpec 1:policyName:string 2:paramRef:ParamRef?
    3:matchResources:MatchResources? 4:validationActions:[string]
admissionregistration.ValidatingAdmissionPolicySpec 1:paramKind:ParamKind? 2:matchConstraints:MatchResources?
    3:validations:[Validation] 4:failurePolicy:string? 5:auditAnnotations:[AuditAnnotation]
    6:matchConditions:[MatchCondition] 7:variables:[Variable]
admissionregistration.ValidatingAdmissionPolicyStatus 1:observedGeneration:int 2:typeChecking:TypeChecking?
    3:conditions:[meta.Condition]
admissionregistration.ValidatingWebhook 1:name:string! 2:clientConfig:WebhookClientConfig! 3:rules:[RuleWithOperations]
    4:failurePolicy:string? 5:namespaceSelector:meta.LabelSelector? 6:sideEffects:string?! 7:timeoutSeconds:int?
    8:admissionReviewVersions:[string]! 9:matchPolicy:string? 10:objectSelector:meta.LabelSelector?
    11:matchConditions:[MatchCondition]
admissionregistration.ValidatingWebhookConfiguration 1:metadata:meta.ObjectMeta 2:webhooks:[ValidatingWebhook]
admissionregistration.Validation 1:expression:string! 2:message:string 3:reason:string? 4:messageExpression:string
admissionregistration.Variable 1:name:string! 2:expression:string!
admissionregistration.WebhookClientConfig 1:service:ServiceReference? 2:caBundle:bytes 3:url:string?
apiextensions.CustomResourceColumnDefinition 1:name:string! 2:type:string! 3:format:string 4:description:string
    5:priority:int 6:jsonPath:string!
apiextensions.CustomResourceConversion 1:strategy:string! 2:webhook:WebhookConversion?
apiextensions.CustomResourceDefinition 1:metadata:meta.ObjectMeta 2:spec:CustomResourceDefinitionSpec!
    3:status:CustomResourceDefinitionStatus
apiextensions.CustomResourceDefinitionCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time
    4:reason:string 5:message:string 6:observedGeneration:int
apiextensions.CustomResourceDefinitionNames 1:plural:string! 2:singular:string 3:shortNames:[string] 4:kind:string!
    5:listKind:string 6:categories:[string]
apiextensions.CustomResourceDefinitionSpec 1:group:string! 3:names:CustomResourceDefinitionNames! 4:scope:string!
    7:versions:[CustomResourceDefinitionVersion]! 9:conversion:CustomResourceConversion? 10:preserveUnknownFields:bool
apiextensions.CustomResourceDefinitionStatus 1:conditions:[CustomResourceDefinitionCondition]!
    2:acceptedNames:CustomResourceDefinitionNames! 3:storedVersions:[string]! 4:observedGeneration:int
apiextensions.CustomResourceDefinitionVersion 1:name:string! 2:served:bool! 3:storage:bool!
    4:schema:CustomResourceValidation? 5:subresources:CustomResourceSubresources?
    6:additionalPrinterColumns:[CustomResourceColumnDefinition] 7:deprecated:bool 8:deprecationWarning:string?
    9:selectableFields:[SelectableField]
apiextensions.CustomResourceSubresourceScale 1:specReplicasPath:string! 2:statusReplicasPath:string!
    3:labelSelectorPath:string?
apiextensions.CustomResourceSubresourceStatus
apiextensions.CustomResourceSubresources 1:status:CustomResourceSubresourceStatus?
    2:scale:CustomResourceSubresourceScale?
apiextensions.CustomResourceValidation 1:openAPIV3Schema:JSONSchemaProps?
apiextensions.ExternalDocumentation 1:description:string 2:url:string
apiextensions.JSONSchemaProps 1:id:string 2:$schema:string 3:$ref:string? 4:description:string 5:type:string
    6:format:string 7:title:string 8:default:Raw? 9:maximum:double? 10:exclusiveMaximum:bool 11:minimum:double?
    12:exclusiveMinimum:bool 13:maxLength:int? 14:minLength:int? 15:pattern:string 16:maxItems:int? 17:minItems:int?
    18:uniqueItems:bool 19:multipleOf:double? 20:enum:[Raw] 21:maxProperties:int? 22:minProperties:int?
    23:required:[string] 24:items:JSONSchemaPropsOrArray? 25:allOf:[JSONSchemaProps] 26:oneOf:[JSONSchemaProps]
    27:anyOf:[JSONSchemaProps] 28:not:JSONSchemaProps? 29:properties:{JSONSchemaProps}
    30:additionalProperties:JSONSchemaPropsOrBool? 31:patternProperties:{JSONSchemaProps}
    32:dependencies:{JSONSchemaPropsOrStringArray} 33:additionalItems:JSONSchemaPropsOrBool?
    34:definitions:{JSONSchemaProps} 35:externalDocs:ExternalDocumentation? 36:example:Raw? 37:nullable:bool
    38:x-kubernetes-preserve-unknown-fields:bool? 39:x-kubernetes-embedded-resource:bool
    40:x-kubernetes-int-or-string:bool 41:x-kubernetes-list-map-keys:[string] 42:x-kubernetes-list-type:string?
    43:x-kubernetes-map-type:string? 44:x-kubernetes-validations:[ValidationRule]
apiextensions.JSONSchemaPropsOrArray 1:schema:JSONSchemaProps? 2:jSONSchemas:[JSONSchemaProps]
apiextensions.JSONSchemaPropsOrBool 1:allows:bool 2:schema:JSONSchemaProps?
apiextensions.JSONSchemaPropsOrStringArray 1:schema:JSONSchemaProps? 2:property:[string]
apiextensions.SelectableField 1:jsonPath:string!
apiextensions.ServiceReference 1:namespace:string! 2:name:string! 3:path:string? 4:port:int?
apiextensions.ValidationRule 1:rule:string! 2:message:string 3:messageExpression:string 4:reason:string?
    5:fieldPath:string 6:optionalOldSelf:bool?
apiextensions.WebhookClientConfig 1:service:ServiceReference? 2:caBundle:bytes 3:url:string?
apiextensions.WebhookConversion 2:clientConfig:WebhookClientConfig? 3:conversionReviewVersions:[string]!
apiregistration.APIService 1:metadata:meta.ObjectMeta 2:spec:APIServiceSpec 3:status:APIServiceStatus
apiregistration.APIServiceCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time 4:reason:string
    5:message:string
apiregistration.APIServiceSpec 1:service:ServiceReference? 2:group:string 3:version:string 4:insecureSkipTLSVerify:bool
    5:caBundle:bytes 7:groupPriorityMinimum:int! 8:versionPriority:int!
apiregistration.APIServiceStatus 1:conditions:[APIServiceCondition]
apiregistration.ServiceReference 1:namespace:string 2:name:string 3:port:int?
apps.ControllerRevision 1:metadata:meta.ObjectMeta 2:data:Raw! 3:revision:int!
apps.DaemonSet 1:metadata:meta.ObjectMeta 2:spec:DaemonSetSpec 3:status:DaemonSetStatus
apps.DaemonSetCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time 4:reason:string 5:message:string
apps.DaemonSetSpec 1:selector:meta.LabelSelector?! 2:template:core.PodTemplateSpec!
    3:updateStrategy:DaemonSetUpdateStrategy 4:minReadySeconds:int 6:revisionHistoryLimit:int?
apps.DaemonSetStatus 1:currentNumberScheduled:int! 2:numberMisscheduled:int! 3:desiredNumberScheduled:int!
    4:numberReady:int! 5:observedGeneration:int 6:updatedNumberScheduled:int 7:numberAvailable:int
    8:numberUnavailable:int 9:collisionCount:int? 10:conditions:[DaemonSetCondition]
apps.DaemonSetUpdateStrategy 1:type:string 2:rollingUpdate:RollingUpdateDaemonSet?
apps.Deployment 1:metadata:meta.ObjectMeta 2:spec:DeploymentSpec 3:status:DeploymentStatus
apps.DeploymentCondition 1:type:string! 2:status:string! 4:reason:string 5:message:string 6:lastUpdateTime:Time
    7:lastTransitionTime:Time
apps.DeploymentSpec 1:replicas:int? 2:selector:meta.LabelSelector?! 3:template:core.PodTemplateSpec!
    4:strategy:DeploymentStrategy 5:minReadySeconds:int 6:revisionHistoryLimit:int? 7:paused:bool
    9:progressDeadlineSeconds:int?
apps.DeploymentStatus 1:observedGeneration:int 2:replicas:int 3:updatedReplicas:int 4:availableReplicas:int
    5:unavailableReplicas:int 6:conditions:[DeploymentCondition] 7:readyReplicas:int 8:collisionCount:int?
    9:terminatingReplicas:int?
apps.DeploymentStrategy 1:type:string 2:rollingUpdate:RollingUpdateDeployment?
apps.ReplicaSet 1:metadata:meta.ObjectMeta 2:spec:ReplicaSetSpec 3:status:ReplicaSetStatus
apps.ReplicaSetCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time 4:reason:string 5:message:string
apps.ReplicaSetSpec 1:replicas:int? 2:selector:meta.LabelSelector?! 3:template:core.PodTemplateSpec
    4:minReadySeconds:int
apps.ReplicaSetStatus 1:replicas:int! 2:fullyLabeledReplicas:int 3:observedGeneration:int 4:readyReplicas:int
    5:availableReplicas:int 6:conditions:[ReplicaSetCondition] 7:terminatingReplicas:int?
apps.RollingUpdateDaemonSet 1:maxUnavailable:IntOrString? 2:maxSurge:IntOrString?
apps.RollingUpdateDeployment 1:maxUnavailable:IntOrString? 2:maxSurge:IntOrString?
apps.RollingUpdateStatefulSetStrategy 1:partition:int? 2:maxUnavailable:IntOrString?
apps.StatefulSet 1:metadata:meta.ObjectMeta 2:spec:StatefulSetSpec 3:status:StatefulSetStatus
apps.StatefulSetCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time 4:reason:string 5:message:string
apps.StatefulSetOrdinals 1:start:int!
apps.StatefulSetPersistentVolumeClaimRetentionPolicy 1:whenDeleted:string 2:whenScaled:string
apps.StatefulSetSpec 1:replicas:int? 2:selector:meta.LabelSelector?! 3:template:core.PodTemplateSpec!
    4:volumeClaimTemplates:[core.PersistentVolumeClaim] 5:serviceName:string! 6:podManagementPolicy:string
    7:updateStrategy:StatefulSetUpdateStrategy 8:revisionHistoryLimit:int? 9:minReadySeconds:int
    10:persistentVolumeClaimRetentionPolicy:StatefulSetPersistentVolumeClaimRetentionPolicy?
    11:ordinals:StatefulSetOrdinals?
apps.StatefulSetStatus 1:observedGeneration:int 2:replicas:int! 3:readyReplicas:int 4:currentReplicas:int
    5:updatedReplicas:int 6:currentRevision:string 7:updateRevision:string 9:collisionCount:int?
    10:conditions:[StatefulSetCondition] 11:availableReplicas:int!
apps.StatefulSetUpdateStrategy 1:type:string 2:rollingUpdate:RollingUpdateStatefulSetStrategy?
authentication.BoundObjectReference 1:kind:string 2:apiVersion:string 3:name:string 4:uid:string
authentication.SelfSubjectReview 1:metadata:meta.ObjectMeta 2:status:SelfSubjectReviewStatus
authentication.SelfSubjectReviewStatus 1:userInfo:UserInfo
authentication.TokenRequest 1:metadata:meta.ObjectMeta 2:spec:TokenRequestSpec! 3:status:TokenRequestStatus
authentication.TokenRequestSpec 1:audiences:[string]! 3:boundObjectRef:BoundObjectReference?! 4:expirationSeconds:int?!
    5:attestations:{Strings}
authentication.TokenRequestStatus 1:token:string! 2:expirationTimestamp:Time!
authentication.TokenReview 1:metadata:meta.ObjectMeta 2:spec:TokenReviewSpec! 3:status:TokenReviewStatus
authentication.TokenReviewSpec 1:token:string 2:audiences:[string]
authentication.TokenReviewStatus 1:authenticated:bool 2:user:UserInfo 3:error:string 4:audiences:[string]
authentication.UserInfo 1:username:string 2:uid:string 3:groups:[string] 4:extra:{Strings}
authorization.FieldSelectorAttributes 1:rawSelector:string 2:requirements:[meta.FieldSelectorRequirement]
authorization.LabelSelectorAttributes 1:rawSelector:string 2:requirements:[meta.LabelSelectorRequirement]
authorization.LocalSubjectAccessReview 1:metadata:meta.ObjectMeta 2:spec:SubjectAccessReviewSpec!
    3:status:SubjectAccessReviewStatus
authorization.NonResourceAttributes 1:path:string 2:verb:string
authorization.NonResourceRule 1:verbs:[string]! 2:nonResourceURLs:[string]
authorization.ResourceAttributes 1:namespace:string 2:verb:string 3:group:string 4:version:string 5:resource:string
    6:subresource:string 7:name:string 8:fieldSelector:FieldSelectorAttributes? 9:labelSelector:LabelSelectorAttributes?
authorization.ResourceRule 1:verbs:[string]! 2:apiGroups:[string] 3:resources:[string] 4:resourceNames:[string]
authorization.SelfSubjectAccessReview 1:metadata:meta.ObjectMeta 2:spec:SelfSubjectAccessReviewSpec!
    3:status:SubjectAccessReviewStatus
authorization.SelfSubjectAccessReviewSpec 1:resourceAttributes:ResourceAttributes?
    2:nonResourceAttributes:NonResourceAttributes?
authorization.SelfSubjectRulesReview 1:metadata:meta.ObjectMeta 2:spec:SelfSubjectRulesReviewSpec!
    3:status:SubjectRulesReviewStatus
authorization.SelfSubjectRulesReviewSpec 1:namespace:string
authorization.SubjectAccessReview 1:metadata:meta.ObjectMeta 2:spec:SubjectAccessReviewSpec!
    3:status:SubjectAccessReviewStatus
authorization.SubjectAccessReviewSpec 1:resourceAttributes:ResourceAttributes?
    2:nonResourceAttributes:NonResourceAttributes? 3:user:string 4:groups:[string] 5:extra:{Strings} 6:uid:string
authorization.SubjectAccessReviewStatus 1:allowed:bool! 2:reason:string 3:evaluationError:string 4:denied:bool
authorization.SubjectRulesReviewStatus 1:resourceRules:[ResourceRule]! 2:nonResourceRules:[NonResourceRule]!
    3:incomplete:bool! 4:evaluationError:string
autoscaling-v2.ContainerResourceMetricSource 1:name:string! 2:target:MetricTarget! 3:container:string!
autoscaling-v2.ContainerResourceMetricStatus 1:name:string! 2:current:MetricValueStatus! 3:container:string!
autoscaling-v2.CrossVersionObjectReference 1:kind:string! 2:name:string! 3:apiVersion:string
autoscaling-v2.ExternalMetricSource 1:metric:MetricIdentifier! 2:target:MetricTarget!
autoscaling-v2.ExternalMetricStatus 1:metric:MetricIdentifier! 2:current:MetricValueStatus!
autoscaling-v2.HPAScalingPolicy 1:type:string! 2:value:int! 3:periodSeconds:int!
autoscaling-v2.HPAScalingRules 1:selectPolicy:string? 2:policies:[HPAScalingPolicy] 3:stabilizationWindowSeconds:int?
    4:tolerance:Quantity?
autoscaling-v2.HorizontalPodAutoscaler 1:metadata:meta.ObjectMeta 2:spec:HorizontalPodAutoscalerSpec
    3:status:HorizontalPodAutoscalerStatus
autoscaling-v2.HorizontalPodAutoscalerBehavior 1:scaleUp:HPAScalingRules? 2:scaleDown:HPAScalingRules?
autoscaling-v2.HorizontalPodAutoscalerCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time
    4:reason:string 5:message:string 6:observedGeneration:int?
autoscaling-v2.HorizontalPodAutoscalerSpec 1:scaleTargetRef:CrossVersionObjectReference! 2:minReplicas:int?
    3:maxReplicas:int! 4:metrics:[MetricSpec] 5:behavior:HorizontalPodAutoscalerBehavior?
autoscaling-v2.HorizontalPodAutoscalerStatus 1:observedGeneration:int? 2:lastScaleTime:Time? 3:currentReplicas:int
    4:desiredReplicas:int! 5:currentMetrics:[MetricStatus]! 6:conditions:[HorizontalPodAutoscalerCondition]
autoscaling-v2.MetricIdentifier 1:name:string! 2:selector:meta.LabelSelector?
autoscaling-v2.MetricSpec 1:type:string! 2:object:ObjectMetricSource? 3:pods:PodsMetricSource?
    4:resource:ResourceMetricSource? 5:external:ExternalMetricSource? 7:containerResource:ContainerResourceMetricSource?
autoscaling-v2.MetricStatus 1:type:string! 2:object:ObjectMetricStatus? 3:pods:PodsMetricStatus?
    4:resource:ResourceMetricStatus? 5:external:ExternalMetricStatus? 7:containerResource:ContainerResourceMetricStatus?
autoscaling-v2.MetricTarget 1:type:string! 2:value:Quantity? 3:averageValue:Quantity? 4:averageUtilization:int?
autoscaling-v2.MetricValueStatus 1:value:Quantity? 2:averageValue:Quantity? 3:averageUtilization:int?
autoscaling-v2.ObjectMetricSource 1:describedObject:CrossVersionObjectReference! 2:target:MetricTarget!
    3:metric:MetricIdentifier!
autoscaling-v2.ObjectMetricStatus 1:metric:MetricIdentifier! 2:current:MetricValueStatus!
    3:describedObject:CrossVersionObjectReference!
autoscaling-v2.PodsMetricSource 1:metric:MetricIdentifier! 2:target:MetricTarget!
autoscaling-v2.PodsMetricStatus 1:metric:MetricIdentifier! 2:current:MetricValueStatus!
autoscaling-v2.ResourceMetricSource 1:name:string! 2:target:MetricTarget!
autoscaling-v2.ResourceMetricStatus 1:name:string! 2:current:MetricValueStatus!
autoscaling.CrossVersionObjectReference 1:kind:string! 2:name:string! 3:apiVersion:string
autoscaling.HorizontalPodAutoscaler 1:metadata:meta.ObjectMeta 2:spec:HorizontalPodAutoscalerSpec
    3:status:HorizontalPodAutoscalerStatus
autoscaling.HorizontalPodAutoscalerSpec 1:scaleTargetRef:CrossVersionObjectReference! 2:minReplicas:int?
    3:maxReplicas:int! 4:targetCPUUtilizationPercentage:int?
autoscaling.HorizontalPodAutoscalerStatus 1:observedGeneration:int? 2:lastScaleTime:Time? 3:currentReplicas:int!
    4:desiredReplicas:int! 5:currentCPUUtilizationPercentage:int?
autoscaling.Scale 1:metadata:meta.ObjectMeta 2:spec:ScaleSpec 3:status:ScaleStatus
autoscaling.ScaleSpec 1:replicas:int
autoscaling.ScaleStatus 1:replicas:int! 2:selector:string
batch.CronJob 1:metadata:meta.ObjectMeta 2:spec:CronJobSpec 3:status:CronJobStatus
batch.CronJobSpec 1:schedule:string! 2:startingDeadlineSeconds:int? 3:concurrencyPolicy:string 4:suspend:bool?
    5:jobTemplate:JobTemplateSpec! 6:successfulJobsHistoryLimit:int? 7:failedJobsHistoryLimit:int? 8:timeZone:string?
batch.CronJobStatus 1:active:[core.ObjectReference] 4:lastScheduleTime:Time? 5:lastSuccessfulTime:Time?
batch.Job 1:metadata:meta.ObjectMeta 2:spec:JobSpec 3:status:JobStatus
batch.JobCondition 1:type:string! 2:status:string! 3:lastProbeTime:Time 4:lastTransitionTime:Time 5:reason:string
    6:message:string
batch.JobSchedulingConfiguration 1:schedulingPolicy:scheduling-v1alpha3.WorkloadPodGroupSchedulingPolicy?
    2:schedulingConstraints:scheduling-v1alpha3.WorkloadPodGroupSchedulingConstraints?
    3:disruptionMode:scheduling-v1alpha3.WorkloadPodGroupDisruptionMode?
    4:resourceClaims:[scheduling-v1alpha3.WorkloadPodGroupResourceClaim]
batch.JobSpec 1:parallelism:int? 2:completions:int? 3:activeDeadlineSeconds:int? 4:selector:meta.LabelSelector?
    5:manualSelector:bool? 6:template:core.PodTemplateSpec! 7:backoffLimit:int? 8:ttlSecondsAfterFinished:int?
    9:completionMode:string? 10:suspend:bool? 11:podFailurePolicy:PodFailurePolicy? 12:backoffLimitPerIndex:int?
    13:maxFailedIndexes:int? 14:podReplacementPolicy:string? 15:managedBy:string? 16:successPolicy:SuccessPolicy?
    17:scheduling:JobSchedulingConfiguration?
batch.JobStatus 1:conditions:[JobCondition] 2:startTime:Time? 3:completionTime:Time? 4:active:int 5:succeeded:int
    6:failed:int 7:completedIndexes:string 8:uncountedTerminatedPods:UncountedTerminatedPods? 9:ready:int?
    10:failedIndexes:string? 11:terminating:int?
batch.JobTemplateSpec 1:metadata:meta.ObjectMeta 2:spec:JobSpec
batch.PodFailurePolicy 1:rules:[PodFailurePolicyRule]!
batch.PodFailurePolicyOnExitCodesRequirement 1:containerName:string? 2:operator:string! 3:values:[int]!
batch.PodFailurePolicyOnPodConditionsPattern 1:type:string! 2:status:string!
batch.PodFailurePolicyRule 1:action:string! 2:onExitCodes:PodFailurePolicyOnExitCodesRequirement?
    3:onPodConditions:[PodFailurePolicyOnPodConditionsPattern]
batch.SuccessPolicy 1:rules:[SuccessPolicyRule]!
batch.SuccessPolicyRule 1:succeededIndexes:string? 2:succeededCount:int?
batch.UncountedTerminatedPods 1:succeeded:[string] 2:failed:[string]
certificates.CertificateSigningRequest 1:metadata:meta.ObjectMeta 2:spec:CertificateSigningRequestSpec!
    3:status:CertificateSigningRequestStatus
certificates.CertificateSigningRequestCondition 1:type:string! 2:reason:string 3:message:string 4:lastUpdateTime:Time
    5:lastTransitionTime:Time 6:status:string!
certificates.CertificateSigningRequestSpec 1:request:bytes! 2:username:string 3:uid:string 4:groups:[string]
    5:usages:[string] 6:extra:{Strings} 7:signerName:string! 8:expirationSeconds:int?
certificates.CertificateSigningRequestStatus 1:conditions:[CertificateSigningRequestCondition] 2:certificate:bytes
certificates.ClusterTrustBundle 1:metadata:meta.ObjectMeta 2:spec:ClusterTrustBundleSpec!
certificates.ClusterTrustBundleSpec 1:signerName:string 2:trustBundle:string!
certificates.PodCertificateRequest 1:metadata:meta.ObjectMeta 2:spec:PodCertificateRequestSpec!
    3:status:PodCertificateRequestStatus
certificates.PodCertificateRequestSpec 1:signerName:string! 2:podName:string! 3:podUID:string!
    4:serviceAccountName:string! 5:serviceAccountUID:string! 6:nodeName:string! 7:nodeUID:string!
    8:maxExpirationSeconds:int? 11:unverifiedUserAnnotations:{string} 12:stubPKCS10Request:bytes!
certificates.PodCertificateRequestStatus 1:conditions:[meta.Condition] 2:certificateChain:string 4:notBefore:Time?
    5:beginRefreshAt:Time? 6:notAfter:Time?
coordination.Lease 1:metadata:meta.ObjectMeta 2:spec:LeaseSpec
coordination.LeaseSpec 1:holderIdentity:string? 2:leaseDurationSeconds:int? 3:acquireTime:MicroTime?
    4:renewTime:MicroTime? 5:leaseTransitions:int? 6:strategy:string? 7:preferredHolder:string?
discovery.Endpoint 1:addresses:[string]! 2:conditions:EndpointConditions 3:hostname:string?
    4:targetRef:core.ObjectReference? 5:deprecatedTopology:{string} 6:nodeName:string? 7:zone:string?
    8:hints:EndpointHints?
discovery.EndpointConditions 1:ready:bool? 2:serving:bool? 3:terminating:bool?
discovery.EndpointHints 1:forZones:[ForZone] 2:forNodes:[ForNode]
discovery.EndpointPort 1:name:string? 2:protocol:string? 3:port:int? 4:appProtocol:string?
discovery.EndpointSlice 1:metadata:meta.ObjectMeta 2:endpoints:[Endpoint]! 3:ports:[EndpointPort]! 4:addressType:string!
discovery.ForNode 1:name:string!
discovery.ForZone 1:name:string!
events.Event 1:metadata:meta.ObjectMeta! 2:eventTime:MicroTime! 3:series:EventSeries? 4:reportingController:string
    5:reportingInstance:string 6:action:string 7:reason:string 8:regarding:core.ObjectReference
    9:related:core.ObjectReference? 10:note:string 11:type:string 12:deprecatedSource:core.EventSource
    13:deprecatedFirstTimestamp:Time 14:deprecatedLastTimestamp:Time 15:deprecatedCount:int
events.EventSeries 1:count:int! 2:lastObservedTime:MicroTime!
flowcontrol.ExemptPriorityLevelConfiguration 1:nominalConcurrencyShares:int? 2:lendablePercent:int?
flowcontrol.FlowDistinguisherMethod 1:type:string!
flowcontrol.FlowSchema 1:metadata:meta.ObjectMeta 2:spec:FlowSchemaSpec 3:status:FlowSchemaStatus
flowcontrol.FlowSchemaCondition 1:type:string 2:status:string 3:lastTransitionTime:Time 4:reason:string 5:message:string
flowcontrol.FlowSchemaSpec 1:priorityLevelConfiguration:PriorityLevelConfigurationReference! 2:matchingPrecedence:int!
    3:distinguisherMethod:FlowDistinguisherMethod? 4:rules:[PolicyRulesWithSubjects]
flowcontrol.FlowSchemaStatus 1:conditions:[FlowSchemaCondition]
flowcontrol.GroupSubject 1:name:string!
flowcontrol.LimitResponse 1:type:string! 2:queuing:QueuingConfiguration?
flowcontrol.LimitedPriorityLevelConfiguration 1:nominalConcurrencyShares:int?! 2:limitResponse:LimitResponse
    3:lendablePercent:int? 4:borrowingLimitPercent:int?
flowcontrol.NonResourcePolicyRule 1:verbs:[string]! 6:nonResourceURLs:[string]!
flowcontrol.PolicyRulesWithSubjects 1:subjects:[Subject]! 2:resourceRules:[ResourcePolicyRule]
    3:nonResourceRules:[NonResourcePolicyRule]
flowcontrol.PriorityLevelConfiguration 1:metadata:meta.ObjectMeta 2:spec:PriorityLevelConfigurationSpec
    3:status:PriorityLevelConfigurationStatus
flowcontrol.PriorityLevelConfigurationCondition 1:type:string 2:status:string 3:lastTransitionTime:Time 4:reason:string
    5:message:string
flowcontrol.PriorityLevelConfigurationReference 1:name:string!
flowcontrol.PriorityLevelConfigurationSpec 1:type:string! 2:limited:LimitedPriorityLevelConfiguration?
    3:exempt:ExemptPriorityLevelConfiguration?
flowcontrol.PriorityLevelConfigurationStatus 1:conditions:[PriorityLevelConfigurationCondition]
flowcontrol.QueuingConfiguration 1:queues:int! 2:handSize:int! 3:queueLengthLimit:int!
flowcontrol.ResourcePolicyRule 1:verbs:[string]! 2:apiGroups:[string]! 3:resources:[string]! 4:clusterScope:bool
    5:namespaces:[string]!
flowcontrol.ServiceAccountSubject 1:namespace:string! 2:name:string!
flowcontrol.Subject 1:kind:string! 2:user:UserSubject? 3:group:GroupSubject? 4:serviceAccount:ServiceAccountSubject?
flowcontrol.UserSubject 1:name:string!
networking.HTTPIngressPath 1:path:string 2:backend:IngressBackend! 3:pathType:string?!
networking.HTTPIngressRuleValue 1:paths:[HTTPIngressPath]!
networking.IPAddress 1:metadata:meta.ObjectMeta 2:spec:IPAddressSpec
networking.IPAddressSpec 1:parentRef:ParentReference?
networking.IPBlock 1:cidr:string! 2:except:[string]
networking.Ingress 1:metadata:meta.ObjectMeta 2:spec:IngressSpec 3:status:IngressStatus
networking.IngressBackend 3:resource:core.TypedLocalObjectReference? 4:service:IngressServiceBackend?
networking.IngressClass 1:metadata:meta.ObjectMeta 2:spec:IngressClassSpec
networking.IngressClassParametersReference 1:apiGroup:string? 2:kind:string! 3:name:string! 4:scope:string?!
    5:namespace:string?
networking.IngressClassSpec 1:controller:string 2:parameters:IngressClassParametersReference?
networking.IngressLoadBalancerIngress 1:ip:string 2:hostname:string 4:ports:[IngressPortStatus]
networking.IngressLoadBalancerStatus 1:ingress:[IngressLoadBalancerIngress]
networking.IngressPortStatus 1:port:int! 2:protocol:string! 3:error:string?
networking.IngressRule 1:host:string 2:ingressRuleValue:&IngressRuleValue
networking.IngressRuleValue 1:http:HTTPIngressRuleValue?
networking.IngressServiceBackend 1:name:string! 2:port:ServiceBackendPort
networking.IngressSpec 1:defaultBackend:IngressBackend? 2:tls:[IngressTLS] 3:rules:[IngressRule]
    4:ingressClassName:string?
networking.IngressStatus 1:loadBalancer:IngressLoadBalancerStatus
networking.IngressTLS 1:hosts:[string] 2:secretName:string
networking.NetworkPolicy 1:metadata:meta.ObjectMeta 2:spec:NetworkPolicySpec
networking.NetworkPolicyEgressRule 1:ports:[NetworkPolicyPort] 2:to:[NetworkPolicyPeer]
networking.NetworkPolicyIngressRule 1:ports:[NetworkPolicyPort] 2:from:[NetworkPolicyPeer]
networking.NetworkPolicyPeer 1:podSelector:meta.LabelSelector? 2:namespaceSelector:meta.LabelSelector?
    3:ipBlock:IPBlock?
networking.NetworkPolicyPort 1:protocol:string? 2:port:IntOrString? 3:endPort:int?
networking.NetworkPolicySpec 1:podSelector:meta.LabelSelector! 2:ingress:[NetworkPolicyIngressRule]
    3:egress:[NetworkPolicyEgressRule] 4:policyTypes:[string]
networking.ParentReference 1:group:string 2:resource:string 3:namespace:string 4:name:string
networking.ServiceBackendPort 1:name:string 2:number:int
networking.ServiceCIDR 1:metadata:meta.ObjectMeta 2:spec:ServiceCIDRSpec 3:status:ServiceCIDRStatus
networking.ServiceCIDRSpec 1:cidrs:[string]
networking.ServiceCIDRStatus 1:conditions:[meta.Condition]
node.Overhead 1:podFixed:{Quantity}
node.RuntimeClass 1:metadata:meta.ObjectMeta 2:handler:string! 3:overhead:Overhead? 4:scheduling:Scheduling?
node.Scheduling 1:nodeSelector:{string} 2:tolerations:[core.Toleration]
policy.Eviction 1:metadata:meta.ObjectMeta 2:deleteOptions:meta.DeleteOptions?
policy.PodDisruptionBudget 1:metadata:meta.ObjectMeta 2:spec:PodDisruptionBudgetSpec 3:status:PodDisruptionBudgetStatus
policy.PodDisruptionBudgetSpec 1:minAvailable:IntOrString? 2:selector:meta.LabelSelector? 3:maxUnavailable:IntOrString?
    4:unhealthyPodEvictionPolicy:string?
policy.PodDisruptionBudgetStatus 1:observedGeneration:int 2:disruptedPods:{Time} 3:disruptionsAllowed:int!
    4:currentHealthy:int! 5:desiredHealthy:int! 6:expectedPods:int! 7:conditions:[meta.Condition]
rbac.AggregationRule 1:clusterRoleSelectors:[meta.LabelSelector]
rbac.ClusterRole 1:metadata:meta.ObjectMeta 2:rules:[PolicyRule]! 3:aggregationRule:AggregationRule?
rbac.ClusterRoleBinding 1:metadata:meta.ObjectMeta 2:subjects:[Subject] 3:roleRef:RoleRef!
rbac.PolicyRule 1:verbs:[string]! 2:apiGroups:[string] 3:resources:[string] 4:resourceNames:[string]
    5:nonResourceURLs:[string]
rbac.Role 1:metadata:meta.ObjectMeta 2:rules:[PolicyRule]!
rbac.RoleBinding 1:metadata:meta.ObjectMeta 2:subjects:[Subject] 3:roleRef:RoleRef!
rbac.RoleRef 1:apiGroup:string! 2:kind:string! 3:name:string!
rbac.Subject 1:kind:string! 2:apiGroup:string 3:name:string! 4:namespace:string
resource.AllocatedDeviceStatus 1:driver:string! 2:pool:string! 3:device:string! 4:conditions:[meta.Condition]!
    5:data:Raw? 6:networkData:NetworkDeviceData? 7:shareID:string?
resource.AllocationResult 1:devices:DeviceAllocationResult 3:nodeSelector:core.NodeSelector? 5:allocationTimestamp:Time?
resource.CELDeviceSelector 1:expression:string!
resource.CapacityRequestPolicy 1:default:Quantity?! 3:validValues:[Quantity] 4:validRange:CapacityRequestPolicyRange?
resource.CapacityRequestPolicyRange 1:min:Quantity? 2:max:Quantity? 3:step:Quantity?
resource.CapacityRequirements 1:requests:{Quantity}
resource.Counter 1:value:Quantity!
resource.CounterSet 1:name:string! 2:counters:{Counter}
resource.Device 1:name:string! 2:attributes:{DeviceAttribute} 3:capacity:{DeviceCapacity}
    4:consumesCounters:[DeviceCounterConsumption] 5:nodeName:string? 6:nodeSelector:core.NodeSelector? 7:allNodes:bool?
    8:taints:[DeviceTaint] 9:bindsToNode:bool? 10:bindingConditions:[string] 11:bindingFailureConditions:[string]
    12:allowMultipleAllocations:bool? 14:nodeAllocatableResources:{NodeAllocatableResource}
resource.DeviceAllocationConfiguration 1:source:string! 2:requests:[string] 3:deviceConfiguration:&DeviceConfiguration
resource.DeviceAllocationResult 1:results:[DeviceRequestAllocationResult] 2:config:[DeviceAllocationConfiguration]
resource.DeviceAttribute 2:int:int? 3:bool:bool? 4:string:string? 5:version:string? 6:ints:[int] 7:bools:[bool]
    8:strings:[string] 9:versions:[string]
resource.DeviceCapacity 1:value:Quantity! 2:requestPolicy:CapacityRequestPolicy?
resource.DeviceClaim 1:requests:[DeviceRequest]! 2:constraints:[DeviceConstraint] 3:config:[DeviceClaimConfiguration]
resource.DeviceClaimConfiguration 1:requests:[string] 2:deviceConfiguration:&DeviceConfiguration
resource.DeviceClass 1:metadata:meta.ObjectMeta 2:spec:DeviceClassSpec!
resource.DeviceClassConfiguration 1:deviceConfiguration:&DeviceConfiguration
resource.DeviceClassSpec 1:selectors:[DeviceSelector] 2:config:[DeviceClassConfiguration] 4:extendedResourceName:string?
resource.DeviceConfiguration 1:opaque:OpaqueDeviceConfiguration?
resource.DeviceConstraint 1:requests:[string] 2:matchAttribute:string? 3:distinctAttribute:string?
resource.DeviceCounterConsumption 1:counterSet:string! 2:counters:{Counter}
resource.DeviceRequest 1:name:string! 2:exactly:ExactDeviceRequest? 3:firstAvailable:[DeviceSubRequest]
resource.DeviceRequestAllocationResult 1:request:string! 2:driver:string! 3:pool:string! 4:device:string!
    5:adminAccess:bool? 6:tolerations:[DeviceToleration] 7:bindingConditions:[string]
    8:bindingFailureConditions:[string] 9:shareID:string? 10:consumedCapacity:{Quantity} 11:skipNodeOperations:[string]
resource.DeviceSelector 1:cel:CELDeviceSelector?
resource.DeviceSubRequest 1:name:string! 2:deviceClassName:string! 3:selectors:[DeviceSelector] 4:allocationMode:string
    5:count:int 6:tolerations:[DeviceToleration] 7:capacity:CapacityRequirements?
resource.DeviceTaint 1:key:string! 2:value:string 3:effect:string! 4:timeAdded:Time?
resource.DeviceTaintRule 1:metadata:meta.ObjectMeta 2:spec:DeviceTaintRuleSpec! 3:status:DeviceTaintRuleStatus
resource.DeviceTaintRuleSpec 1:deviceSelector:DeviceTaintSelector? 2:taint:DeviceTaint
resource.DeviceTaintRuleStatus 1:conditions:[meta.Condition]
resource.DeviceTaintSelector 2:driver:string? 3:pool:string? 4:device:string?
resource.DeviceToleration 1:key:string 2:operator:string 3:value:string 4:effect:string 5:tolerationSeconds:int?
resource.ExactDeviceRequest 1:deviceClassName:string! 2:selectors:[DeviceSelector] 3:allocationMode:string 4:count:int
    5:adminAccess:bool? 6:tolerations:[DeviceToleration] 7:capacity:CapacityRequirements?
resource.NetworkDeviceData 1:interfaceName:string 2:ips:[string] 3:hardwareAddress:string
resource.NodeAllocatableMapping 1:capacityKey:string? 2:capacityMultiplier:Quantity? 3:deviceMultiplier:Quantity?
resource.NodeAllocatableOverhead 1:perPod:Quantity? 2:perContainer:Quantity?
resource.NodeAllocatableResource 3:mapping:NodeAllocatableMapping? 4:overhead:NodeAllocatableOverhead?
resource.OpaqueDeviceConfiguration 1:driver:string! 2:parameters:Raw!
resource.ResourceClaim 1:metadata:meta.ObjectMeta 2:spec:ResourceClaimSpec! 3:status:ResourceClaimStatus
resource.ResourceClaimConsumerReference 1:apiGroup:string 3:resource:string! 4:name:string! 5:uid:string!
resource.ResourceClaimSpec 1:devices:DeviceClaim!
resource.ResourceClaimStatus 1:allocation:AllocationResult? 2:reservedFor:[ResourceClaimConsumerReference]
    4:devices:[AllocatedDeviceStatus]
resource.ResourceClaimTemplate 1:metadata:meta.ObjectMeta 2:spec:ResourceClaimTemplateSpec!
resource.ResourceClaimTemplateSpec 1:metadata:meta.ObjectMeta 2:spec:ResourceClaimSpec!
resource.ResourcePool 1:name:string! 2:generation:int! 3:resourceSliceCount:int!
resource.ResourceSlice 1:metadata:meta.ObjectMeta 2:spec:ResourceSliceSpec!
resource.ResourceSliceSpec 1:driver:string! 2:pool:ResourcePool! 3:nodeName:string? 4:nodeSelector:core.NodeSelector?
    5:allNodes:bool? 6:devices:[Device] 7:perDeviceNodeSelection:bool? 8:sharedCounters:[CounterSet]
    9:partitionTypeAttribute:string? 10:skipNodeOperations:[string]
scheduling-v1alpha3.TopologyConstraint 1:key:string!
scheduling-v1alpha3.WorkloadPodGroupAllDisruptionMode
scheduling-v1alpha3.WorkloadPodGroupBasicSchedulingPolicy
scheduling-v1alpha3.WorkloadPodGroupDisruptionMode 1:single:WorkloadPodGroupSingleDisruptionMode?
    2:all:WorkloadPodGroupAllDisruptionMode?
scheduling-v1alpha3.WorkloadPodGroupGangSchedulingPolicy 1:minCount:int?
scheduling-v1alpha3.WorkloadPodGroupResourceClaim 1:name:string! 2:resourceClaimName:string?
    3:resourceClaimTemplateName:string?
scheduling-v1alpha3.WorkloadPodGroupSchedulingConstraints 1:topology:[TopologyConstraint]
scheduling-v1alpha3.WorkloadPodGroupSchedulingPolicy 1:basic:WorkloadPodGroupBasicSchedulingPolicy?
    2:gang:WorkloadPodGroupGangSchedulingPolicy?
scheduling-v1alpha3.WorkloadPodGroupSingleDisruptionMode
scheduling.PriorityClass 1:metadata:meta.ObjectMeta 2:value:int! 3:globalDefault:bool 4:description:string
    5:preemptionPolicy:string?
storage.CSIDriver 1:metadata:meta.ObjectMeta 2:spec:CSIDriverSpec!
storage.CSIDriverSpec 1:attachRequired:bool? 2:podInfoOnMount:bool? 3:volumeLifecycleModes:[string]
    4:storageCapacity:bool? 5:fsGroupPolicy:string? 6:tokenRequests:[TokenRequest] 7:requiresRepublish:bool?
    8:seLinuxMount:bool? 9:nodeAllocatableUpdatePeriodSeconds:int? 10:serviceAccountTokenInSecrets:bool?
    11:preventPodSchedulingIfMissing:bool?
storage.CSINode 1:metadata:meta.ObjectMeta 2:spec:CSINodeSpec! 3:status:CSINodeStatus
storage.CSINodeDriver 1:name:string! 2:nodeID:string! 3:topologyKeys:[string]! 4:allocatable:VolumeNodeResources?
storage.CSINodeSpec 1:drivers:[CSINodeDriver]!
storage.CSINodeStatus 1:storageHealth:[StorageHealth]
storage.CSIStorageCapacity 1:metadata:meta.ObjectMeta 2:nodeTopology:meta.LabelSelector? 3:storageClassName:string!
    4:capacity:Quantity? 5:maximumVolumeSize:Quantity?
storage.StorageClass 1:metadata:meta.ObjectMeta 2:provisioner:string! 3:parameters:{string} 4:reclaimPolicy:string?
    5:mountOptions:[string] 6:allowVolumeExpansion:bool? 7:volumeBindingMode:string?
    8:allowedTopologies:[core.TopologySelectorTerm]
storage.StorageHealth 1:name:string! 2:healthConditions:[StorageHealthCondition]
storage.StorageHealthCondition 1:status:string! 2:reason:string! 3:message:string 4:accessMode:string?
    5:volumeMode:string? 6:lastTransitionTime:Time
storage.TokenRequest 1:audience:string! 2:expirationSeconds:int?
storage.VolumeAttachment 1:metadata:meta.ObjectMeta 2:spec:VolumeAttachmentSpec! 3:status:VolumeAttachmentStatus
storage.VolumeAttachmentSource 1:persistentVolumeName:string? 2:inlineVolumeSpec:core.PersistentVolumeSpec?
storage.VolumeAttachmentSpec 1:attacher:string! 2:source:VolumeAttachmentSource! 3:nodeName:string!
storage.VolumeAttachmentStatus 1:attached:bool! 2:attachmentMetadata:{string} 3:attachError:VolumeError?
    4:detachError:VolumeError?
storage.VolumeAttributesClass 1:metadata:meta.ObjectMeta 2:driverName:string! 3:parameters:{string}
storage.VolumeError 1:time:Time 2:message:string 3:errorCode:int?
storage.VolumeNodeResources 1:count:int?
storagemigration.StorageVersionMigration 1:metadata:meta.ObjectMeta 2:spec:StorageVersionMigrationSpec
    3:status:StorageVersionMigrationStatus
storagemigration.StorageVersionMigrationSpec 1:resource:meta.GroupResource!
storagemigration.StorageVersionMigrationStatus 1:conditions:[meta.Condition] 2:resourceVersion:string
"""
