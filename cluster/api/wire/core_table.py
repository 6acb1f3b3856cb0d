"""The messages of metadata and the core group. Written by tests/cluster/api/wire/upstream.py."""

TABLE = """
core.AWSElasticBlockStoreVolumeSource 1:volumeID:string! 2:fsType:string 3:partition:int 4:readOnly:bool
core.Affinity 1:nodeAffinity:NodeAffinity? 2:podAffinity:PodAffinity? 3:podAntiAffinity:PodAntiAffinity?
core.AppArmorProfile 1:type:string! 2:localhostProfile:string?
core.AttachedVolume 1:name:string! 2:devicePath:string!
core.AzureDiskVolumeSource 1:diskName:string! 2:diskURI:string! 3:cachingMode:string? 4:fsType:string? 5:readOnly:bool?
    6:kind:string?
core.AzureFilePersistentVolumeSource 1:secretName:string! 2:shareName:string! 3:readOnly:bool 4:secretNamespace:string?!
core.AzureFileVolumeSource 1:secretName:string! 2:shareName:string! 3:readOnly:bool
core.Binding 1:metadata:meta.ObjectMeta 2:target:ObjectReference!
core.CSIPersistentVolumeSource 1:driver:string! 2:volumeHandle:string! 3:readOnly:bool 4:fsType:string
    5:volumeAttributes:{string} 6:controllerPublishSecretRef:SecretReference? 7:nodeStageSecretRef:SecretReference?
    8:nodePublishSecretRef:SecretReference? 9:controllerExpandSecretRef:SecretReference?
    10:nodeExpandSecretRef:SecretReference?
core.CSIVolumeSource 1:driver:string! 2:readOnly:bool? 3:fsType:string? 4:volumeAttributes:{string}
    5:nodePublishSecretRef:LocalObjectReference?
core.Capabilities 1:add:[string] 2:drop:[string]
core.CephFSPersistentVolumeSource 1:monitors:[string]! 2:path:string 3:user:string 4:secretFile:string
    5:secretRef:SecretReference? 6:readOnly:bool
core.CephFSVolumeSource 1:monitors:[string]! 2:path:string 3:user:string 4:secretFile:string
    5:secretRef:LocalObjectReference? 6:readOnly:bool
core.CinderPersistentVolumeSource 1:volumeID:string! 2:fsType:string 3:readOnly:bool 4:secretRef:SecretReference?
core.CinderVolumeSource 1:volumeID:string! 2:fsType:string 3:readOnly:bool 4:secretRef:LocalObjectReference?
core.ClientIPConfig 1:timeoutSeconds:int?
core.ClusterTrustBundleProjection 1:name:string? 2:signerName:string? 3:labelSelector:meta.LabelSelector? 4:path:string!
    5:optional:bool? 6:user:int?
core.ComponentCondition 1:type:string! 2:status:string! 3:message:string 4:error:string
core.ComponentStatus 1:metadata:meta.ObjectMeta 2:conditions:[ComponentCondition]
core.ConfigMap 1:metadata:meta.ObjectMeta 2:data:{string} 3:binaryData:{bytes} 4:immutable:bool?
core.ConfigMapEnvSource 1:localObjectReference:&LocalObjectReference 2:optional:bool?
core.ConfigMapKeySelector 1:localObjectReference:&LocalObjectReference 2:key:string! 3:optional:bool?
core.ConfigMapNodeConfigSource 1:namespace:string! 2:name:string! 3:uid:string 4:resourceVersion:string
    5:kubeletConfigKey:string!
core.ConfigMapProjection 1:localObjectReference:&LocalObjectReference 2:items:[KeyToPath] 4:optional:bool?
core.ConfigMapVolumeSource 1:localObjectReference:&LocalObjectReference 2:items:[KeyToPath] 3:defaultMode:int?
    4:optional:bool? 5:defaultUser:int?
core.Container 1:name:string! 2:image:string 3:command:[string] 4:args:[string] 5:workingDir:string
    6:ports:[ContainerPort] 7:env:[EnvVar] 8:resources:ResourceRequirements 9:volumeMounts:[VolumeMount]
    10:livenessProbe:Probe? 11:readinessProbe:Probe? 12:lifecycle:Lifecycle? 13:terminationMessagePath:string
    14:imagePullPolicy:string 15:securityContext:SecurityContext? 16:stdin:bool 17:stdinOnce:bool 18:tty:bool
    19:envFrom:[EnvFromSource] 20:terminationMessagePolicy:string 21:volumeDevices:[VolumeDevice] 22:startupProbe:Probe?
    23:resizePolicy:[ContainerResizePolicy] 24:restartPolicy:string? 25:restartPolicyRules:[ContainerRestartRule]
core.ContainerExtendedResourceRequest 1:containerName:string! 2:resourceName:string! 3:requestName:string!
core.ContainerImage 1:names:[string]! 2:sizeBytes:int
core.ContainerPort 1:name:string 2:hostPort:int 3:containerPort:int! 4:protocol:string 5:hostIP:string
core.ContainerResizePolicy 1:resourceName:string! 2:restartPolicy:string!
core.ContainerRestartRule 1:action:string 2:exitCodes:ContainerRestartRuleOnExitCodes?
core.ContainerRestartRuleOnExitCodes 1:operator:string 2:values:[int]
core.ContainerState 1:waiting:ContainerStateWaiting? 2:running:ContainerStateRunning?
    3:terminated:ContainerStateTerminated?
core.ContainerStateRunning 1:startedAt:Time
core.ContainerStateTerminated 1:exitCode:int! 2:signal:int 3:reason:string 4:message:string 5:startedAt:Time
    6:finishedAt:Time 7:containerID:string
core.ContainerStateWaiting 1:reason:string 2:message:string
core.ContainerStatus 1:name:string! 2:state:ContainerState 3:lastState:ContainerState 4:ready:bool! 5:restartCount:int!
    6:image:string! 7:imageID:string! 8:containerID:string 9:started:bool? 10:allocatedResources:{Quantity}
    11:resources:ResourceRequirements? 12:volumeMounts:[VolumeMountStatus] 13:user:ContainerUser?
    14:allocatedResourcesStatus:[ResourceStatus] 15:stopSignal:string?
core.ContainerUser 1:linux:LinuxContainerUser?
core.DaemonEndpoint 1:Port:int!
core.DownwardAPIProjection 1:items:[DownwardAPIVolumeFile]
core.DownwardAPIVolumeFile 1:path:string! 2:fieldRef:ObjectFieldSelector? 3:resourceFieldRef:ResourceFieldSelector?
    4:mode:int? 5:user:int?
core.DownwardAPIVolumeSource 1:items:[DownwardAPIVolumeFile] 2:defaultMode:int? 3:defaultUser:int?
core.EmptyDirVolumeSource 1:medium:string 2:sizeLimit:Quantity? 3:mode:int?
core.EndpointAddress 1:ip:string! 2:targetRef:ObjectReference? 3:hostname:string 4:nodeName:string?
core.EndpointPort 1:name:string 2:port:int! 3:protocol:string 4:appProtocol:string?
core.EndpointSubset 1:addresses:[EndpointAddress] 2:notReadyAddresses:[EndpointAddress] 3:ports:[EndpointPort]
core.Endpoints 1:metadata:meta.ObjectMeta 2:subsets:[EndpointSubset]
core.EnvFromSource 1:prefix:string 2:configMapRef:ConfigMapEnvSource? 3:secretRef:SecretEnvSource?
core.EnvVar 1:name:string! 2:value:string 3:valueFrom:EnvVarSource?
core.EnvVarSource 1:fieldRef:ObjectFieldSelector? 2:resourceFieldRef:ResourceFieldSelector?
    3:configMapKeyRef:ConfigMapKeySelector? 4:secretKeyRef:SecretKeySelector? 5:fileKeyRef:FileKeySelector?
core.EphemeralContainer 1:ephemeralContainerCommon:&EphemeralContainerCommon 2:targetContainerName:string
core.EphemeralContainerCommon 1:name:string! 2:image:string 3:command:[string] 4:args:[string] 5:workingDir:string
    6:ports:[ContainerPort] 7:env:[EnvVar] 8:resources:ResourceRequirements 9:volumeMounts:[VolumeMount]
    10:livenessProbe:Probe? 11:readinessProbe:Probe? 12:lifecycle:Lifecycle? 13:terminationMessagePath:string
    14:imagePullPolicy:string 15:securityContext:SecurityContext? 16:stdin:bool 17:stdinOnce:bool 18:tty:bool
    19:envFrom:[EnvFromSource] 20:terminationMessagePolicy:string 21:volumeDevices:[VolumeDevice] 22:startupProbe:Probe?
    23:resizePolicy:[ContainerResizePolicy] 24:restartPolicy:string? 25:restartPolicyRules:[ContainerRestartRule]
core.EphemeralVolumeSource 1:volumeClaimTemplate:PersistentVolumeClaimTemplate?
core.Event 1:metadata:meta.ObjectMeta! 2:involvedObject:ObjectReference! 3:reason:string 4:message:string
    5:source:EventSource 6:firstTimestamp:Time 7:lastTimestamp:Time 8:count:int 9:type:string 10:eventTime:MicroTime
    11:series:EventSeries? 12:action:string 13:related:ObjectReference? 14:reportingComponent:string!
    15:reportingInstance:string!
core.EventSeries 1:count:int 2:lastObservedTime:MicroTime
core.EventSource 1:component:string 2:host:string
core.EvictionResponder 1:name:string! 2:priority:int?!
core.ExecAction 1:command:[string]
core.FCVolumeSource 1:targetWWNs:[string] 2:lun:int? 3:fsType:string 4:readOnly:bool 5:wwids:[string]
core.FileKeySelector 1:volumeName:string! 2:path:string! 3:key:string! 4:optional:bool?
core.FlexPersistentVolumeSource 1:driver:string! 2:fsType:string 3:secretRef:SecretReference? 4:readOnly:bool
    5:options:{string}
core.FlexVolumeSource 1:driver:string! 2:fsType:string 3:secretRef:LocalObjectReference? 4:readOnly:bool
    5:options:{string}
core.FlockerVolumeSource 1:datasetName:string 2:datasetUUID:string
core.GCEPersistentDiskVolumeSource 1:pdName:string! 2:fsType:string 3:partition:int 4:readOnly:bool
core.GRPCAction 1:port:int! 2:service:string?! 3:mode:string?
core.GitRepoVolumeSource 1:repository:string! 2:revision:string 3:directory:string
core.GlusterfsPersistentVolumeSource 1:endpoints:string! 2:path:string! 3:readOnly:bool 4:endpointsNamespace:string?
core.GlusterfsVolumeSource 1:endpoints:string! 2:path:string! 3:readOnly:bool
core.HTTPGetAction 1:path:string 2:port:IntOrString! 3:host:string 4:scheme:string 5:httpHeaders:[HTTPHeader]
    6:protocol:string?
core.HTTPHeader 1:name:string! 2:value:string!
core.HostAlias 1:ip:string! 2:hostnames:[string]
core.HostIP 1:ip:string!
core.HostPathVolumeSource 1:path:string! 2:type:string?
core.ISCSIPersistentVolumeSource 1:targetPortal:string! 2:iqn:string! 3:lun:int! 4:iscsiInterface:string 5:fsType:string
    6:readOnly:bool 7:portals:[string] 8:chapAuthDiscovery:bool 10:secretRef:SecretReference? 11:chapAuthSession:bool
    12:initiatorName:string?
core.ISCSIVolumeSource 1:targetPortal:string! 2:iqn:string! 3:lun:int! 4:iscsiInterface:string 5:fsType:string
    6:readOnly:bool 7:portals:[string] 8:chapAuthDiscovery:bool 10:secretRef:LocalObjectReference?
    11:chapAuthSession:bool 12:initiatorName:string?
core.ImageVolumeSource 1:reference:string 2:pullPolicy:string
core.ImageVolumeStatus 1:imageRef:string
core.KeyToPath 1:key:string! 2:path:string! 3:mode:int? 4:user:int?
core.Lifecycle 1:postStart:LifecycleHandler? 2:preStop:LifecycleHandler? 3:stopSignal:string?
core.LifecycleHandler 1:exec:ExecAction? 2:httpGet:HTTPGetAction? 3:tcpSocket:TCPSocketAction? 4:sleep:SleepAction?
core.LimitRange 1:metadata:meta.ObjectMeta 2:spec:LimitRangeSpec
core.LimitRangeItem 1:type:string! 2:max:{Quantity} 3:min:{Quantity} 4:default:{Quantity} 5:defaultRequest:{Quantity}
    6:maxLimitRequestRatio:{Quantity}
core.LimitRangeSpec 1:limits:[LimitRangeItem]!
core.LinuxContainerUser 1:uid:int! 2:gid:int! 3:supplementalGroups:[int]
core.LoadBalancerIngress 1:ip:string 2:hostname:string 3:ipMode:string? 4:ports:[PortStatus]
core.LoadBalancerStatus 1:ingress:[LoadBalancerIngress]
core.LocalObjectReference 1:name:string
core.LocalVolumeSource 1:path:string! 2:fsType:string?
core.ModifyVolumeStatus 1:targetVolumeAttributesClassName:string 2:status:string!
core.NFSVolumeSource 1:server:string! 2:path:string! 3:readOnly:bool
core.Namespace 1:metadata:meta.ObjectMeta 2:spec:NamespaceSpec 3:status:NamespaceStatus
core.NamespaceCondition 1:type:string! 2:status:string! 4:lastTransitionTime:Time 5:reason:string 6:message:string
core.NamespaceSpec 1:finalizers:[string]
core.NamespaceStatus 1:phase:string 2:conditions:[NamespaceCondition]
core.Node 1:metadata:meta.ObjectMeta 2:spec:NodeSpec 3:status:NodeStatus
core.NodeAddress 1:type:string! 2:address:string!
core.NodeAffinity 1:requiredDuringSchedulingIgnoredDuringExecution:NodeSelector?
    2:preferredDuringSchedulingIgnoredDuringExecution:[PreferredSchedulingTerm]
core.NodeAllocatableMappedResources 1:name:string! 2:quantity:Quantity?!
core.NodeAllocatableOverheadResources 1:name:string! 2:perPod:Quantity? 3:perContainer:Quantity?
core.NodeAllocatableResourceClaimStatus 1:resourceClaimName:string! 2:containers:[string]
    4:mapping:[NodeAllocatableMappedResources] 5:overhead:[NodeAllocatableOverheadResources]
core.NodeCondition 1:type:string! 2:status:string! 3:lastHeartbeatTime:Time 4:lastTransitionTime:Time 5:reason:string
    6:message:string
core.NodeConfigSource 2:configMap:ConfigMapNodeConfigSource?
core.NodeConfigStatus 1:assigned:NodeConfigSource? 2:active:NodeConfigSource? 3:lastKnownGood:NodeConfigSource?
    4:error:string
core.NodeDaemonEndpoints 1:kubeletEndpoint:DaemonEndpoint
core.NodeFeatures 1:supplementalGroupsPolicy:bool?
core.NodePodPreemptionPolicy 1:disableResizePreemption:[string]
core.NodeRuntimeHandler 1:name:string! 2:features:NodeRuntimeHandlerFeatures?
core.NodeRuntimeHandlerFeatures 1:recursiveReadOnlyMounts:bool? 2:userNamespaces:bool?
core.NodeSelector 1:nodeSelectorTerms:[NodeSelectorTerm]!
core.NodeSelectorRequirement 1:key:string! 2:operator:string! 3:values:[string]
core.NodeSelectorTerm 1:matchExpressions:[NodeSelectorRequirement] 2:matchFields:[NodeSelectorRequirement]
core.NodeSpec 1:podCIDR:string 2:externalID:string 3:providerID:string 4:unschedulable:bool 5:taints:[Taint]
    6:configSource:NodeConfigSource? 7:podCIDRs:[string] 8:podPreemptionPolicy:NodePodPreemptionPolicy?
core.NodeStatus 1:capacity:{Quantity} 2:allocatable:{Quantity} 3:phase:string 4:conditions:[NodeCondition]
    5:addresses:[NodeAddress] 6:daemonEndpoints:NodeDaemonEndpoints 7:nodeInfo:NodeSystemInfo 8:images:[ContainerImage]
    9:volumesInUse:[string] 10:volumesAttached:[AttachedVolume] 11:config:NodeConfigStatus?
    12:runtimeHandlers:[NodeRuntimeHandler] 13:features:NodeFeatures? 14:declaredFeatures:[string]
core.NodeSwapStatus 1:capacity:int?
core.NodeSystemInfo 1:machineID:string! 2:systemUUID:string! 3:bootID:string! 4:kernelVersion:string! 5:osImage:string!
    6:containerRuntimeVersion:string! 7:kubeletVersion:string! 8:kubeProxyVersion:string! 9:operatingSystem:string!
    10:architecture:string! 11:swap:NodeSwapStatus?
core.ObjectFieldSelector 1:apiVersion:string 2:fieldPath:string!
core.ObjectReference 1:kind:string 2:namespace:string 3:name:string 4:uid:string 5:apiVersion:string
    6:resourceVersion:string 7:fieldPath:string
core.PersistentVolume 1:metadata:meta.ObjectMeta 2:spec:PersistentVolumeSpec 3:status:PersistentVolumeStatus
core.PersistentVolumeClaim 1:metadata:meta.ObjectMeta 2:spec:PersistentVolumeClaimSpec
    3:status:PersistentVolumeClaimStatus
core.PersistentVolumeClaimCondition 1:type:string! 2:status:string! 3:lastProbeTime:Time 4:lastTransitionTime:Time
    5:reason:string 6:message:string
core.PersistentVolumeClaimSpec 1:accessModes:[string] 2:resources:VolumeResourceRequirements 3:volumeName:string
    4:selector:meta.LabelSelector? 5:storageClassName:string? 6:volumeMode:string?
    7:dataSource:TypedLocalObjectReference? 8:dataSourceRef:TypedObjectReference? 9:volumeAttributesClassName:string?
core.PersistentVolumeClaimStatus 1:phase:string 2:accessModes:[string] 3:capacity:{Quantity}
    4:conditions:[PersistentVolumeClaimCondition] 5:allocatedResources:{Quantity} 7:allocatedResourceStatuses:{string}
    8:currentVolumeAttributesClassName:string? 9:modifyVolumeStatus:ModifyVolumeStatus?
    10:healthStatus:VolumeHealthStatus?
core.PersistentVolumeClaimTemplate 1:metadata:meta.ObjectMeta 2:spec:PersistentVolumeClaimSpec!
core.PersistentVolumeClaimVolumeSource 1:claimName:string! 2:readOnly:bool
core.PersistentVolumeSource 1:gcePersistentDisk:GCEPersistentDiskVolumeSource?
    2:awsElasticBlockStore:AWSElasticBlockStoreVolumeSource? 3:hostPath:HostPathVolumeSource?
    4:glusterfs:GlusterfsPersistentVolumeSource? 5:nfs:NFSVolumeSource? 6:rbd:RBDPersistentVolumeSource?
    7:iscsi:ISCSIPersistentVolumeSource? 8:cinder:CinderPersistentVolumeSource? 9:cephfs:CephFSPersistentVolumeSource?
    10:fc:FCVolumeSource? 11:flocker:FlockerVolumeSource? 12:flexVolume:FlexPersistentVolumeSource?
    13:azureFile:AzureFilePersistentVolumeSource? 14:vsphereVolume:VsphereVirtualDiskVolumeSource?
    15:quobyte:QuobyteVolumeSource? 16:azureDisk:AzureDiskVolumeSource?
    17:photonPersistentDisk:PhotonPersistentDiskVolumeSource? 18:portworxVolume:PortworxVolumeSource?
    19:scaleIO:ScaleIOPersistentVolumeSource? 20:local:LocalVolumeSource? 21:storageos:StorageOSPersistentVolumeSource?
    22:csi:CSIPersistentVolumeSource?
core.PersistentVolumeSpec 1:capacity:{Quantity} 2:persistentVolumeSource:&PersistentVolumeSource 3:accessModes:[string]
    4:claimRef:ObjectReference? 5:persistentVolumeReclaimPolicy:string 6:storageClassName:string 7:mountOptions:[string]
    8:volumeMode:string? 9:nodeAffinity:VolumeNodeAffinity? 10:volumeAttributesClassName:string?
core.PersistentVolumeStatus 1:phase:string 2:message:string 3:reason:string 4:lastPhaseTransitionTime:Time?
core.PhotonPersistentDiskVolumeSource 1:pdID:string! 2:fsType:string
core.Pod 1:metadata:meta.ObjectMeta 2:spec:PodSpec 3:status:PodStatus
core.PodAffinity 1:requiredDuringSchedulingIgnoredDuringExecution:[PodAffinityTerm]
    2:preferredDuringSchedulingIgnoredDuringExecution:[WeightedPodAffinityTerm]
core.PodAffinityTerm 1:labelSelector:meta.LabelSelector? 2:namespaces:[string] 3:topologyKey:string!
    4:namespaceSelector:meta.LabelSelector? 5:matchLabelKeys:[string] 6:mismatchLabelKeys:[string]
core.PodAntiAffinity 1:requiredDuringSchedulingIgnoredDuringExecution:[PodAffinityTerm]
    2:preferredDuringSchedulingIgnoredDuringExecution:[WeightedPodAffinityTerm]
core.PodCertificateProjection 1:signerName:string 2:keyType:string 3:maxExpirationSeconds:int?
    4:credentialBundlePath:string 5:keyPath:string 6:certificateChainPath:string 7:userAnnotations:{string} 8:user:int?
core.PodCondition 1:type:string! 2:status:string! 3:lastProbeTime:Time 4:lastTransitionTime:Time 5:reason:string
    6:message:string 7:observedGeneration:int
core.PodDNSConfig 1:nameservers:[string] 2:searches:[string] 3:options:[PodDNSConfigOption]
core.PodDNSConfigOption 1:name:string 2:value:string?
core.PodExtendedResourceClaimStatus 1:requestMappings:[ContainerExtendedResourceRequest]! 2:resourceClaimName:string!
core.PodIP 1:ip:string!
core.PodOS 1:name:string!
core.PodReadinessGate 1:conditionType:string!
core.PodResourceClaim 1:name:string! 3:resourceClaimName:string? 4:resourceClaimTemplateName:string?
core.PodResourceClaimStatus 1:name:string! 2:resourceClaimName:string?
core.PodSchedulingGate 1:name:string!
core.PodSchedulingGroup 1:podGroupName:string?
core.PodSecurityContext 1:seLinuxOptions:SELinuxOptions? 2:runAsUser:int? 3:runAsNonRoot:bool?
    4:supplementalGroups:[int] 5:fsGroup:int? 6:runAsGroup:int? 7:sysctls:[Sysctl]
    8:windowsOptions:WindowsSecurityContextOptions? 9:fsGroupChangePolicy:string? 10:seccompProfile:SeccompProfile?
    11:appArmorProfile:AppArmorProfile? 12:supplementalGroupsPolicy:string? 13:seLinuxChangePolicy:string?
core.PodSpec 1:volumes:[Volume] 2:containers:[Container]! 3:restartPolicy:string 4:terminationGracePeriodSeconds:int?
    5:activeDeadlineSeconds:int? 6:dnsPolicy:string 7:nodeSelector:{string} 8:serviceAccountName:string
    9:serviceAccount:string 10:nodeName:string 11:hostNetwork:bool 12:hostPID:bool 13:hostIPC:bool
    14:securityContext:PodSecurityContext? 15:imagePullSecrets:[LocalObjectReference] 16:hostname:string
    17:subdomain:string 18:affinity:Affinity? 19:schedulerName:string 20:initContainers:[Container]
    21:automountServiceAccountToken:bool? 22:tolerations:[Toleration] 23:hostAliases:[HostAlias]
    24:priorityClassName:string 25:priority:int? 26:dnsConfig:PodDNSConfig? 27:shareProcessNamespace:bool?
    28:readinessGates:[PodReadinessGate] 29:runtimeClassName:string? 30:enableServiceLinks:bool?
    31:preemptionPolicy:string? 32:overhead:{Quantity} 33:topologySpreadConstraints:[TopologySpreadConstraint]
    34:ephemeralContainers:[EphemeralContainer] 35:setHostnameAsFQDN:bool? 36:os:PodOS? 37:hostUsers:bool?
    38:schedulingGates:[PodSchedulingGate] 39:resourceClaims:[PodResourceClaim] 40:resources:ResourceRequirements?
    41:hostnameOverride:string? 43:schedulingGroup:PodSchedulingGroup? 44:evictionResponders:[EvictionResponder]
core.PodStatus 1:phase:string 2:conditions:[PodCondition] 3:message:string 4:reason:string 5:hostIP:string
    6:podIP:string 7:startTime:Time? 8:containerStatuses:[ContainerStatus] 9:qosClass:string
    10:initContainerStatuses:[ContainerStatus] 11:nominatedNodeName:string 12:podIPs:[PodIP]
    13:ephemeralContainerStatuses:[ContainerStatus] 14:resize:string 15:resourceClaimStatuses:[PodResourceClaimStatus]
    16:hostIPs:[HostIP] 17:observedGeneration:int 18:extendedResourceClaimStatus:PodExtendedResourceClaimStatus?
    19:allocatedResources:{Quantity} 20:resources:ResourceRequirements?
    21:nodeAllocatableResourceClaimStatuses:[NodeAllocatableResourceClaimStatus] 22:volumeHealth:[PodVolumeHealth]
core.PodTemplate 1:metadata:meta.ObjectMeta 2:template:PodTemplateSpec
core.PodTemplateSpec 1:metadata:meta.ObjectMeta 2:spec:PodSpec
core.PodVolumeHealth 1:name:string! 2:healthConditions:[VolumeHealthCondition] 3:lastTransitionTime:Time
core.PortStatus 1:port:int! 2:protocol:string! 3:error:string?
core.PortworxVolumeSource 1:volumeID:string! 2:fsType:string 3:readOnly:bool
core.PreferredSchedulingTerm 1:weight:int! 2:preference:NodeSelectorTerm!
core.Probe 1:handler:&ProbeHandler 2:initialDelaySeconds:int 3:timeoutSeconds:int 4:periodSeconds:int
    5:successThreshold:int 6:failureThreshold:int 7:terminationGracePeriodSeconds:int?
core.ProbeHandler 1:exec:ExecAction? 2:httpGet:HTTPGetAction? 3:tcpSocket:TCPSocketAction? 4:grpc:GRPCAction?
core.ProjectedVolumeSource 1:sources:[VolumeProjection]! 2:defaultMode:int? 3:defaultUser:int?
core.QuobyteVolumeSource 1:registry:string! 2:volume:string! 3:readOnly:bool 4:user:string 5:group:string
    6:tenant:string
core.RBDPersistentVolumeSource 1:monitors:[string]! 2:image:string! 3:fsType:string 4:pool:string 5:user:string
    6:keyring:string 7:secretRef:SecretReference? 8:readOnly:bool
core.RBDVolumeSource 1:monitors:[string]! 2:image:string! 3:fsType:string 4:pool:string 5:user:string 6:keyring:string
    7:secretRef:LocalObjectReference? 8:readOnly:bool
core.ReplicationController 1:metadata:meta.ObjectMeta 2:spec:ReplicationControllerSpec
    3:status:ReplicationControllerStatus
core.ReplicationControllerCondition 1:type:string! 2:status:string! 3:lastTransitionTime:Time 4:reason:string
    5:message:string
core.ReplicationControllerSpec 1:replicas:int? 2:selector:{string} 3:template:PodTemplateSpec? 4:minReadySeconds:int
core.ReplicationControllerStatus 1:replicas:int! 2:fullyLabeledReplicas:int 3:observedGeneration:int 4:readyReplicas:int
    5:availableReplicas:int 6:conditions:[ReplicationControllerCondition]
core.ResourceClaim 1:name:string! 2:request:string
core.ResourceFieldSelector 1:containerName:string 2:resource:string! 3:divisor:Quantity
core.ResourceHealth 1:resourceID:string! 2:health:string 6:message:string?
core.ResourceQuota 1:metadata:meta.ObjectMeta 2:spec:ResourceQuotaSpec 3:status:ResourceQuotaStatus
core.ResourceQuotaSpec 1:hard:{Quantity} 2:scopes:[string] 3:scopeSelector:ScopeSelector?
core.ResourceQuotaStatus 1:hard:{Quantity} 2:used:{Quantity}
core.ResourceRequirements 1:limits:{Quantity} 2:requests:{Quantity} 3:claims:[ResourceClaim]
core.ResourceStatus 1:name:string! 2:resources:[ResourceHealth]
core.SELinuxOptions 1:user:string 2:role:string 3:type:string 4:level:string
core.ScaleIOPersistentVolumeSource 1:gateway:string! 2:system:string! 3:secretRef:SecretReference?! 4:sslEnabled:bool
    5:protectionDomain:string 6:storagePool:string 7:storageMode:string 8:volumeName:string 9:fsType:string
    10:readOnly:bool
core.ScaleIOVolumeSource 1:gateway:string! 2:system:string! 3:secretRef:LocalObjectReference?! 4:sslEnabled:bool
    5:protectionDomain:string 6:storagePool:string 7:storageMode:string 8:volumeName:string 9:fsType:string
    10:readOnly:bool
core.ScopeSelector 1:matchExpressions:[ScopedResourceSelectorRequirement]
core.ScopedResourceSelectorRequirement 1:scopeName:string! 2:operator:string! 3:values:[string]
core.SeccompProfile 1:type:string! 2:localhostProfile:string?
core.Secret 1:metadata:meta.ObjectMeta 2:data:{bytes} 3:type:string 4:stringData:{string} 5:immutable:bool?
core.SecretEnvSource 1:localObjectReference:&LocalObjectReference 2:optional:bool?
core.SecretKeySelector 1:localObjectReference:&LocalObjectReference 2:key:string! 3:optional:bool?
core.SecretProjection 1:localObjectReference:&LocalObjectReference 2:items:[KeyToPath] 4:optional:bool?
core.SecretReference 1:name:string 2:namespace:string
core.SecretVolumeSource 1:secretName:string 2:items:[KeyToPath] 3:defaultMode:int? 4:optional:bool? 5:defaultUser:int?
core.SecurityContext 1:capabilities:Capabilities? 2:privileged:bool? 3:seLinuxOptions:SELinuxOptions? 4:runAsUser:int?
    5:runAsNonRoot:bool? 6:readOnlyRootFilesystem:bool? 7:allowPrivilegeEscalation:bool? 8:runAsGroup:int?
    9:procMount:string? 10:windowsOptions:WindowsSecurityContextOptions? 11:seccompProfile:SeccompProfile?
    12:appArmorProfile:AppArmorProfile?
core.Service 1:metadata:meta.ObjectMeta 2:spec:ServiceSpec 3:status:ServiceStatus
core.ServiceAccount 1:metadata:meta.ObjectMeta 2:secrets:[ObjectReference] 3:imagePullSecrets:[LocalObjectReference]
    4:automountServiceAccountToken:bool?
core.ServiceAccountTokenProjection 1:audience:string 2:expirationSeconds:int? 3:path:string! 4:user:int?
core.ServicePort 1:name:string 2:protocol:string 3:port:int! 4:targetPort:IntOrString 5:nodePort:int
    6:appProtocol:string?
core.ServiceSpec 1:ports:[ServicePort] 2:selector:{string} 3:clusterIP:string 4:type:string 5:externalIPs:[string]
    7:sessionAffinity:string 8:loadBalancerIP:string 9:loadBalancerSourceRanges:[string] 10:externalName:string
    11:externalTrafficPolicy:string 12:healthCheckNodePort:int 13:publishNotReadyAddresses:bool
    14:sessionAffinityConfig:SessionAffinityConfig? 17:ipFamilyPolicy:string? 18:clusterIPs:[string]
    19:ipFamilies:[string] 20:allocateLoadBalancerNodePorts:bool? 21:loadBalancerClass:string?
    22:internalTrafficPolicy:string? 23:trafficDistribution:string?
core.ServiceStatus 1:loadBalancer:LoadBalancerStatus 2:conditions:[meta.Condition]
core.SessionAffinityConfig 1:clientIP:ClientIPConfig?
core.SleepAction 1:seconds:int!
core.StorageOSPersistentVolumeSource 1:volumeName:string 2:volumeNamespace:string 3:fsType:string 4:readOnly:bool
    5:secretRef:ObjectReference?
core.StorageOSVolumeSource 1:volumeName:string 2:volumeNamespace:string 3:fsType:string 4:readOnly:bool
    5:secretRef:LocalObjectReference?
core.Sysctl 1:name:string! 2:value:string!
core.TCPSocketAction 1:port:IntOrString! 2:host:string
core.Taint 1:key:string! 2:value:string 3:effect:string! 4:timeAdded:Time?
core.Toleration 1:key:string 2:operator:string 3:value:string 4:effect:string 5:tolerationSeconds:int?
core.TopologySelectorLabelRequirement 1:key:string! 2:values:[string]!
core.TopologySelectorTerm 1:matchLabelExpressions:[TopologySelectorLabelRequirement]
core.TopologySpreadConstraint 1:maxSkew:int! 2:topologyKey:string! 3:whenUnsatisfiable:string!
    4:labelSelector:meta.LabelSelector? 5:minDomains:int? 6:nodeAffinityPolicy:string? 7:nodeTaintsPolicy:string?
    8:matchLabelKeys:[string]
core.TypedLocalObjectReference 1:apiGroup:string?! 2:kind:string! 3:name:string!
core.TypedObjectReference 1:apiGroup:string?! 2:kind:string! 3:name:string! 4:namespace:string?
core.Volume 1:name:string! 2:volumeSource:&VolumeSource
core.VolumeDevice 1:name:string! 2:devicePath:string!
core.VolumeHealthCondition 1:status:string! 2:reason:string! 3:message:string
core.VolumeHealthStatus 1:healthConditions:[VolumeHealthCondition] 2:lastTransitionTime:Time
core.VolumeMount 1:name:string! 2:readOnly:bool 3:mountPath:string! 4:subPath:string 5:mountPropagation:string?
    6:subPathExpr:string 7:recursiveReadOnly:string? 8:bindMountOptions:[string]
core.VolumeMountStatus 1:name:string! 2:mountPath:string! 3:readOnly:bool 4:recursiveReadOnly:string?
    5:volumeStatus:VolumeStatus?
core.VolumeNodeAffinity 1:required:NodeSelector?
core.VolumeProjection 1:secret:SecretProjection? 2:downwardAPI:DownwardAPIProjection? 3:configMap:ConfigMapProjection?
    4:serviceAccountToken:ServiceAccountTokenProjection? 5:clusterTrustBundle:ClusterTrustBundleProjection?
    6:podCertificate:PodCertificateProjection?
core.VolumeResourceRequirements 1:limits:{Quantity} 2:requests:{Quantity}
core.VolumeSource 1:hostPath:HostPathVolumeSource? 2:emptyDir:EmptyDirVolumeSource?
    3:gcePersistentDisk:GCEPersistentDiskVolumeSource? 4:awsElasticBlockStore:AWSElasticBlockStoreVolumeSource?
    5:gitRepo:GitRepoVolumeSource? 6:secret:SecretVolumeSource? 7:nfs:NFSVolumeSource? 8:iscsi:ISCSIVolumeSource?
    9:glusterfs:GlusterfsVolumeSource? 10:persistentVolumeClaim:PersistentVolumeClaimVolumeSource?
    11:rbd:RBDVolumeSource? 12:flexVolume:FlexVolumeSource? 13:cinder:CinderVolumeSource? 14:cephfs:CephFSVolumeSource?
    15:flocker:FlockerVolumeSource? 16:downwardAPI:DownwardAPIVolumeSource? 17:fc:FCVolumeSource?
    18:azureFile:AzureFileVolumeSource? 19:configMap:ConfigMapVolumeSource?
    20:vsphereVolume:VsphereVirtualDiskVolumeSource? 21:quobyte:QuobyteVolumeSource? 22:azureDisk:AzureDiskVolumeSource?
    23:photonPersistentDisk:PhotonPersistentDiskVolumeSource? 24:portworxVolume:PortworxVolumeSource?
    25:scaleIO:ScaleIOVolumeSource? 26:projected:ProjectedVolumeSource? 27:storageos:StorageOSVolumeSource?
    28:csi:CSIVolumeSource? 29:ephemeral:EphemeralVolumeSource? 30:image:ImageVolumeSource?
core.VolumeStatus 1:image:ImageVolumeStatus?
core.VsphereVirtualDiskVolumeSource 1:volumePath:string! 2:fsType:string 3:storagePolicyName:string
    4:storagePolicyID:string
core.WeightedPodAffinityTerm 1:weight:int! 2:podAffinityTerm:PodAffinityTerm!
core.WindowsSecurityContextOptions 1:gmsaCredentialSpecName:string? 2:gmsaCredentialSpec:string? 3:runAsUserName:string?
    4:hostProcess:bool?
meta.Condition 1:type:string! 2:status:string! 3:observedGeneration:int 4:lastTransitionTime:Time! 5:reason:string!
    6:message:string!
meta.DeleteOptions 1:gracePeriodSeconds:int? 2:preconditions:Preconditions? 3:orphanDependents:bool?
    4:propagationPolicy:string? 5:dryRun:[string] 6:ignoreStoreReadErrorWithClusterBreakingPotential:bool?
meta.FieldSelectorRequirement 1:key:string! 2:operator:string! 3:values:[string]
meta.GroupResource 1:group:string! 2:resource:string!
meta.LabelSelector 1:matchLabels:{string} 2:matchExpressions:[LabelSelectorRequirement]
meta.LabelSelectorRequirement 1:key:string! 2:operator:string! 3:values:[string]
meta.ManagedFieldsEntry 1:manager:string 2:operation:string 3:apiVersion:string 4:time:Time? 6:fieldsType:string
    7:fieldsV1:Raw? 8:subresource:string
meta.ObjectMeta 1:name:string 2:generateName:string 3:namespace:string 4:selfLink:string 5:uid:string
    6:resourceVersion:string 7:generation:int 8:creationTimestamp:Time? 9:deletionTimestamp:Time?
    10:deletionGracePeriodSeconds:int? 11:labels:{string} 12:annotations:{string} 13:ownerReferences:[OwnerReference]
    14:finalizers:[string] 17:managedFields:[ManagedFieldsEntry]
meta.OwnerReference 1:kind:string! 3:name:string! 4:uid:string! 5:apiVersion:string! 6:controller:bool?
    7:blockOwnerDeletion:bool?
meta.Preconditions 1:uid:string? 2:resourceVersion:string?
"""
