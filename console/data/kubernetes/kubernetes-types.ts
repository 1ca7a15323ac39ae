/** Written by tools/generate/kubernetes-types.mjs; kubernetes-object.ts says how it is read. */

/** The kinds that are described, by `apiVersion`. */
export const KINDS = `
v1 PersistentVolume PersistentVolumeClaim PersistentVolumeClaimTemplate Pod PodTemplateSpec
 PodTemplate ReplicationController Service ServiceAccount Endpoints Node Namespace Event
 LimitRange ResourceQuota Secret ConfigMap ComponentStatus
apps/v1 StatefulSet Deployment DaemonSet ReplicaSet ControllerRevision
batch/v1 Job JobTemplateSpec CronJob
autoscaling/v2 HorizontalPodAutoscaler
networking.k8s.io/v1 NetworkPolicy Ingress IngressClass IPAddress ServiceCIDR
policy/v1 PodDisruptionBudget
rbac.authorization.k8s.io/v1 Role RoleBinding ClusterRole ClusterRoleBinding
coordination.k8s.io/v1 Lease
discovery.k8s.io/v1 EndpointSlice
events.k8s.io/v1 Event=eventsEvent
storage.k8s.io/v1 StorageClass VolumeAttachment CSIDriver CSINode CSIStorageCapacity
 VolumeAttributesClass
scheduling.k8s.io/v1 PriorityClass
node.k8s.io/v1 RuntimeClass
certificates.k8s.io/v1 CertificateSigningRequest
admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding
 ValidatingWebhookConfiguration MutatingWebhookConfiguration
flowcontrol.apiserver.k8s.io/v1 FlowSchema PriorityLevelConfiguration
`

/** The fields of each message. */
export const MESSAGES = `
AWSElasticBlockStoreVolumeSource !volumeID fsType partition# readOnly?
Affinity nodeAffinity.NodeAffinity podAffinity.PodAffinity podAntiAffinity.PodAntiAffinity
AggregationRule *clusterRoleSelectors.LabelSelector
AppArmorProfile !type !localhostProfile
AttachedVolume !name !devicePath
AuditAnnotation !key !valueExpression
AzureDiskVolumeSource !diskName !diskURI !cachingMode !fsType !readOnly? !kind
AzureFilePersistentVolumeSource !secretName !shareName readOnly? !secretNamespace
AzureFileVolumeSource !secretName !shareName readOnly?
CSIDriver metadata.ObjectMeta spec.CSIDriverSpec
CSIDriverSpec !attachRequired? !podInfoOnMount? *volumeLifecycleModes !storageCapacity?
 !fsGroupPolicy *tokenRequests.TokenRequest !requiresRepublish? !seLinuxMount?
 !nodeAllocatableUpdatePeriodSeconds#
CSINode metadata.ObjectMeta spec.CSINodeSpec
CSINodeDriver !name !nodeID !*topologyKeys allocatable.VolumeNodeResources
CSINodeSpec !*drivers.CSINodeDriver
CSIPersistentVolumeSource !driver !volumeHandle readOnly? fsType @volumeAttributes
 controllerPublishSecretRef.SecretReference nodeStageSecretRef.SecretReference
 nodePublishSecretRef.SecretReference controllerExpandSecretRef.SecretReference
 nodeExpandSecretRef.SecretReference
CSIStorageCapacity metadata.ObjectMeta nodeTopology.LabelSelector !storageClassName
 capacity.Quantity maximumVolumeSize.Quantity
CSIVolumeSource !driver !readOnly? !fsType @volumeAttributes
 nodePublishSecretRef.LocalObjectReference
Capabilities *add *drop
CephFSPersistentVolumeSource !*monitors path user secretFile secretRef.SecretReference readOnly?
CephFSVolumeSource !*monitors path user secretFile secretRef.LocalObjectReference readOnly?
CertificateSigningRequest metadata.ObjectMeta spec.CertificateSigningRequestSpec
 status.CertificateSigningRequestStatus
CertificateSigningRequestCondition !type 6:!status 2:reason message !lastUpdateTime.Time
 !lastTransitionTime.Time
CertificateSigningRequestSpec !request~ 7:!signerName !expirationSeconds# 5:*usages 2:username uid
 *groups 6:@extra.Items
CertificateSigningRequestStatus *conditions.CertificateSigningRequestCondition certificate~
CinderPersistentVolumeSource !volumeID fsType readOnly? secretRef.SecretReference
CinderVolumeSource !volumeID fsType readOnly? secretRef.LocalObjectReference
ClientIPConfig !timeoutSeconds#
ClusterRole metadata.ObjectMeta !*rules.PolicyRule aggregationRule.AggregationRule
ClusterRoleBinding metadata.ObjectMeta *subjects.Subject roleRef.RoleRef
ClusterTrustBundleProjection !name !signerName labelSelector.LabelSelector 5:!optional? 4:!path
ComponentCondition !type !status message error
ComponentStatus metadata.ObjectMeta *conditions.ComponentCondition
Condition !type !status observedGeneration# !lastTransitionTime.Time !reason !message
ConfigMap metadata.ObjectMeta 4:!immutable? 2:@data @binaryData~
ConfigMapEnvSource .LocalObjectReference !optional?
ConfigMapKeySelector .LocalObjectReference !key !optional?
ConfigMapNodeConfigSource !namespace !name uid resourceVersion !kubeletConfigKey
ConfigMapProjection .LocalObjectReference *items.KeyToPath 4:!optional?
ConfigMapVolumeSource .LocalObjectReference *items.KeyToPath !defaultMode# !optional?
Container !name image *command *args workingDir *ports.ContainerPort 19:*envFrom.EnvFromSource
 7:*env.EnvVar resources.ResourceRequirements 23:*resizePolicy.ContainerResizePolicy
 !restartPolicy *restartPolicyRules.ContainerRestartRule 9:*volumeMounts.VolumeMount
 21:*volumeDevices.VolumeDevice 10:livenessProbe.Probe readinessProbe.Probe 22:startupProbe.Probe
 12:lifecycle.Lifecycle terminationMessagePath 20:terminationMessagePolicy 14:imagePullPolicy
 securityContext.SecurityContext stdin? stdinOnce? tty?
ContainerExtendedResourceRequest !containerName !resourceName !requestName
ContainerImage !*names sizeBytes#
ContainerPort name hostPort# !containerPort# protocol hostIP
ContainerResizePolicy !resourceName !restartPolicy
ContainerResourceMetricSource !name target.MetricTarget !container
ContainerResourceMetricStatus !name current.MetricValueStatus !container
ContainerRestartRule action exitCodes.ContainerRestartRuleOnExitCodes
ContainerRestartRuleOnExitCodes operator *values#
ContainerState waiting.ContainerStateWaiting running.ContainerStateRunning
 terminated.ContainerStateTerminated
ContainerStateRunning !startedAt.Time
ContainerStateTerminated !exitCode# signal# reason message !startedAt.Time !finishedAt.Time
 containerID
ContainerStateWaiting reason message
ContainerStatus !name state.ContainerState lastState.ContainerState !ready? !restartCount# !image
 !imageID containerID !started? @allocatedResources.Quantity resources.ResourceRequirements
 *volumeMounts.VolumeMountStatus user.ContainerUser *allocatedResourcesStatus.ResourceStatus
 !stopSignal
ContainerUser linux.LinuxContainerUser
ControllerRevision metadata.ObjectMeta data.RawExtension !revision#
CronJob metadata.ObjectMeta spec.CronJobSpec status.CronJobStatus
CronJobSpec !schedule 8:!timeZone 2:!startingDeadlineSeconds# concurrencyPolicy !suspend?
 jobTemplate.JobTemplateSpec !successfulJobsHistoryLimit# !failedJobsHistoryLimit#
CronJobStatus *active.ObjectReference 4:lastScheduleTime.Time lastSuccessfulTime.Time
CrossVersionObjectReference !kind !name apiVersion
DaemonEndpoint !Port#
DaemonSet metadata.ObjectMeta spec.DaemonSetSpec status.DaemonSetStatus
DaemonSetCondition !type !status !lastTransitionTime.Time reason message
DaemonSetSpec selector.LabelSelector template.PodTemplateSpec
 updateStrategy.DaemonSetUpdateStrategy minReadySeconds# 6:!revisionHistoryLimit#
DaemonSetStatus !currentNumberScheduled# !numberMisscheduled# !desiredNumberScheduled#
 !numberReady# observedGeneration# updatedNumberScheduled# numberAvailable# numberUnavailable#
 !collisionCount# *conditions.DaemonSetCondition
DaemonSetUpdateStrategy type rollingUpdate.RollingUpdateDaemonSet
Deployment metadata.ObjectMeta spec.DeploymentSpec status.DeploymentStatus
DeploymentCondition !type !status 6:!lastUpdateTime.Time !lastTransitionTime.Time 4:reason message
DeploymentSpec !replicas# selector.LabelSelector template.PodTemplateSpec
 strategy.DeploymentStrategy minReadySeconds# !revisionHistoryLimit# paused?
 9:!progressDeadlineSeconds#
DeploymentStatus observedGeneration# replicas# updatedReplicas# 7:readyReplicas#
 4:availableReplicas# unavailableReplicas# 9:!terminatingReplicas#
 6:*conditions.DeploymentCondition 8:!collisionCount#
DeploymentStrategy type rollingUpdate.RollingUpdateDeployment
DownwardAPIProjection *items.DownwardAPIVolumeFile
DownwardAPIVolumeFile !path fieldRef.ObjectFieldSelector resourceFieldRef.ResourceFieldSelector
 !mode#
DownwardAPIVolumeSource *items.DownwardAPIVolumeFile !defaultMode#
EmptyDirVolumeSource medium sizeLimit.Quantity
Endpoint !*addresses conditions.EndpointConditions !hostname targetRef.ObjectReference
 @deprecatedTopology !nodeName !zone hints.EndpointHints
EndpointAddress !ip 3:hostname !nodeName 2:targetRef.ObjectReference
EndpointConditions !ready? !serving? !terminating?
EndpointHints *forZones.ForZone *forNodes.ForNode
EndpointPort name !port# protocol !appProtocol
EndpointSlice metadata.ObjectMeta 4:!addressType 2:!*endpoints.Endpoint
 !*ports.discoveryEndpointPort
EndpointSubset *addresses.EndpointAddress *notReadyAddresses.EndpointAddress *ports.EndpointPort
Endpoints metadata.ObjectMeta *subsets.EndpointSubset
EnvFromSource prefix configMapRef.ConfigMapEnvSource secretRef.SecretEnvSource
EnvVar !name value valueFrom.EnvVarSource
EnvVarSource fieldRef.ObjectFieldSelector resourceFieldRef.ResourceFieldSelector
 configMapKeyRef.ConfigMapKeySelector secretKeyRef.SecretKeySelector fileKeyRef.FileKeySelector
EphemeralContainer .EphemeralContainerCommon targetContainerName
EphemeralContainerCommon !name image *command *args workingDir *ports.ContainerPort
 19:*envFrom.EnvFromSource 7:*env.EnvVar resources.ResourceRequirements
 23:*resizePolicy.ContainerResizePolicy !restartPolicy *restartPolicyRules.ContainerRestartRule
 9:*volumeMounts.VolumeMount 21:*volumeDevices.VolumeDevice 10:livenessProbe.Probe
 readinessProbe.Probe 22:startupProbe.Probe 12:lifecycle.Lifecycle terminationMessagePath
 20:terminationMessagePolicy 14:imagePullPolicy securityContext.SecurityContext stdin? stdinOnce?
 tty?
EphemeralVolumeSource volumeClaimTemplate.PersistentVolumeClaimTemplate
Event metadata.ObjectMeta involvedObject.ObjectReference reason message source.EventSource
 !firstTimestamp.Time !lastTimestamp.Time count# type !eventTime.MicroTime series.EventSeries
 action related.ObjectReference !reportingComponent !reportingInstance
EventSeries count# !lastObservedTime.MicroTime
EventSource component host
ExecAction *command
ExemptPriorityLevelConfiguration !nominalConcurrencyShares# !lendablePercent#
ExpressionWarning 2:!fieldRef !warning
ExternalMetricSource metric.MetricIdentifier target.MetricTarget
ExternalMetricStatus metric.MetricIdentifier current.MetricValueStatus
FCVolumeSource *targetWWNs !lun# fsType readOnly? *wwids
FileKeySelector !volumeName !path !key !optional?
FlexPersistentVolumeSource !driver fsType secretRef.SecretReference readOnly? @options
FlexVolumeSource !driver fsType secretRef.LocalObjectReference readOnly? @options
FlockerVolumeSource datasetName datasetUUID
FlowDistinguisherMethod !type
FlowSchema metadata.ObjectMeta spec.FlowSchemaSpec status.FlowSchemaStatus
FlowSchemaCondition type status !lastTransitionTime.Time reason message
FlowSchemaSpec priorityLevelConfiguration.PriorityLevelConfigurationReference !matchingPrecedence#
 distinguisherMethod.FlowDistinguisherMethod *rules.PolicyRulesWithSubjects
FlowSchemaStatus *conditions.FlowSchemaCondition
ForNode !name
ForZone !name
GCEPersistentDiskVolumeSource !pdName fsType partition# readOnly?
GRPCAction !port# !service
GitRepoVolumeSource !repository revision directory
GlusterfsPersistentVolumeSource !endpoints !path readOnly? !endpointsNamespace
GlusterfsVolumeSource !endpoints !path readOnly?
GroupSubject !name
HPAScalingPolicy !type !value# !periodSeconds#
HPAScalingRules 3:!stabilizationWindowSeconds# 1:!selectPolicy *policies.HPAScalingPolicy
 4:tolerance.Quantity
HTTPGetAction path port.IntOrString host scheme *httpHeaders.HTTPHeader
HTTPHeader !name !value
HTTPIngressPath path 3:!pathType 2:backend.IngressBackend
HTTPIngressRuleValue !*paths.HTTPIngressPath
HorizontalPodAutoscaler metadata.ObjectMeta spec.HorizontalPodAutoscalerSpec
 status.HorizontalPodAutoscalerStatus
HorizontalPodAutoscalerBehavior scaleUp.HPAScalingRules scaleDown.HPAScalingRules
HorizontalPodAutoscalerCondition !type !status !lastTransitionTime.Time reason message
HorizontalPodAutoscalerSpec scaleTargetRef.CrossVersionObjectReference !minReplicas# !maxReplicas#
 *metrics.MetricSpec behavior.HorizontalPodAutoscalerBehavior
HorizontalPodAutoscalerStatus !observedGeneration# lastScaleTime.Time currentReplicas#
 !desiredReplicas# !*currentMetrics.MetricStatus *conditions.HorizontalPodAutoscalerCondition
HostAlias !ip *hostnames
HostIP !ip
HostPathVolumeSource !path !type
IPAddress metadata.ObjectMeta spec.IPAddressSpec
IPAddressSpec parentRef.ParentReference
IPBlock !cidr *except
ISCSIPersistentVolumeSource !targetPortal !iqn !lun# iscsiInterface fsType readOnly? *portals
 chapAuthDiscovery? 11:chapAuthSession? 10:secretRef.SecretReference 12:!initiatorName
ISCSIVolumeSource !targetPortal !iqn !lun# iscsiInterface fsType readOnly? *portals
 chapAuthDiscovery? 11:chapAuthSession? 10:secretRef.LocalObjectReference 12:!initiatorName
ImageVolumeSource reference pullPolicy
Ingress metadata.ObjectMeta spec.IngressSpec status.IngressStatus
IngressBackend 4:service.IngressServiceBackend 3:resource.TypedLocalObjectReference
IngressClass metadata.ObjectMeta spec.IngressClassSpec
IngressClassParametersReference !apiGroup !kind !name !scope !namespace
IngressClassSpec controller parameters.IngressClassParametersReference
IngressLoadBalancerIngress ip hostname 4:*ports.IngressPortStatus
IngressLoadBalancerStatus *ingress.IngressLoadBalancerIngress
IngressPortStatus !port# !protocol !error
IngressRule host .IngressRuleValue
IngressRuleValue http.HTTPIngressRuleValue
IngressServiceBackend !name port.ServiceBackendPort
IngressSpec 4:!ingressClassName 1:defaultBackend.IngressBackend *tls.IngressTLS *rules.IngressRule
IngressStatus loadBalancer.IngressLoadBalancerStatus
IngressTLS *hosts secretName
Job metadata.ObjectMeta spec.JobSpec status.JobStatus
JobCondition !type !status !lastProbeTime.Time !lastTransitionTime.Time reason message
JobSpec !parallelism# !completions# !activeDeadlineSeconds# 11:podFailurePolicy.PodFailurePolicy
 16:successPolicy.SuccessPolicy 7:!backoffLimit# 12:!backoffLimitPerIndex# !maxFailedIndexes#
 4:selector.LabelSelector !manualSelector? template.PodTemplateSpec 8:!ttlSecondsAfterFinished#
 !completionMode !suspend? 14:!podReplacementPolicy !managedBy
JobStatus *conditions.JobCondition startTime.Time completionTime.Time active# succeeded# failed#
 11:!terminating# 7:completedIndexes 10:!failedIndexes
 8:uncountedTerminatedPods.UncountedTerminatedPods !ready#
JobTemplateSpec metadata.ObjectMeta spec.JobSpec
KeyToPath !key !path !mode#
LabelSelector @matchLabels *matchExpressions.LabelSelectorRequirement
LabelSelectorRequirement !key !operator *values
Lease metadata.ObjectMeta spec.LeaseSpec
LeaseSpec !holderIdentity !leaseDurationSeconds# acquireTime.MicroTime renewTime.MicroTime
 !leaseTransitions# !strategy !preferredHolder
Lifecycle postStart.LifecycleHandler preStop.LifecycleHandler !stopSignal
LifecycleHandler exec.ExecAction httpGet.HTTPGetAction tcpSocket.TCPSocketAction sleep.SleepAction
LimitRange metadata.ObjectMeta spec.LimitRangeSpec
LimitRangeItem !type @max.Quantity @min.Quantity @default.Quantity @defaultRequest.Quantity
 @maxLimitRequestRatio.Quantity
LimitRangeSpec !*limits.LimitRangeItem
LimitResponse !type queuing.QueuingConfiguration
LimitedPriorityLevelConfiguration !nominalConcurrencyShares# limitResponse.LimitResponse
 !lendablePercent# !borrowingLimitPercent#
LinuxContainerUser !uid# !gid# *supplementalGroups#
LoadBalancerIngress ip hostname !ipMode *ports.PortStatus
LoadBalancerStatus *ingress.LoadBalancerIngress
LocalObjectReference name
LocalVolumeSource !path !fsType
MatchCondition !name !expression
MatchResources namespaceSelector.LabelSelector objectSelector.LabelSelector
 *resourceRules.NamedRuleWithOperations *excludeResourceRules.NamedRuleWithOperations
 7:!matchPolicy
MetricIdentifier !name selector.LabelSelector
MetricSpec !type object.ObjectMetricSource pods.PodsMetricSource resource.ResourceMetricSource
 7:containerResource.ContainerResourceMetricSource 5:external.ExternalMetricSource
MetricStatus !type object.ObjectMetricStatus pods.PodsMetricStatus resource.ResourceMetricStatus
 7:containerResource.ContainerResourceMetricStatus 5:external.ExternalMetricStatus
MetricTarget !type value.Quantity averageValue.Quantity !averageUtilization#
MetricValueStatus value.Quantity averageValue.Quantity !averageUtilization#
ModifyVolumeStatus targetVolumeAttributesClassName !status
MutatingWebhook !name clientConfig.WebhookClientConfig *rules.RuleWithOperations !failurePolicy
 9:!matchPolicy 5:namespaceSelector.LabelSelector 11:objectSelector.LabelSelector 6:!sideEffects
 !timeoutSeconds# !*admissionReviewVersions 10:!reinvocationPolicy
 12:*matchConditions.MatchCondition
MutatingWebhookConfiguration metadata.ObjectMeta *webhooks.MutatingWebhook
NFSVolumeSource !server !path readOnly?
NamedRuleWithOperations *resourceNames .RuleWithOperations
Namespace metadata.ObjectMeta spec.NamespaceSpec status.NamespaceStatus
NamespaceCondition !type !status 4:!lastTransitionTime.Time reason message
NamespaceSpec *finalizers
NamespaceStatus phase *conditions.NamespaceCondition
NetworkPolicy metadata.ObjectMeta spec.NetworkPolicySpec
NetworkPolicyEgressRule *ports.NetworkPolicyPort *to.NetworkPolicyPeer
NetworkPolicyIngressRule *ports.NetworkPolicyPort *from.NetworkPolicyPeer
NetworkPolicyPeer podSelector.LabelSelector namespaceSelector.LabelSelector ipBlock.IPBlock
NetworkPolicyPort !protocol port.IntOrString !endPort#
NetworkPolicySpec podSelector.LabelSelector *ingress.NetworkPolicyIngressRule
 *egress.NetworkPolicyEgressRule *policyTypes
Node metadata.ObjectMeta spec.NodeSpec status.NodeStatus
NodeAddress !type !address
NodeAffinity requiredDuringSchedulingIgnoredDuringExecution.NodeSelector
 *preferredDuringSchedulingIgnoredDuringExecution.PreferredSchedulingTerm
NodeCondition !type !status !lastHeartbeatTime.Time !lastTransitionTime.Time reason message
NodeConfigSource 2:configMap.ConfigMapNodeConfigSource
NodeConfigStatus assigned.NodeConfigSource active.NodeConfigSource lastKnownGood.NodeConfigSource
 error
NodeDaemonEndpoints kubeletEndpoint.DaemonEndpoint
NodeFeatures !supplementalGroupsPolicy?
NodeRuntimeHandler !name features.NodeRuntimeHandlerFeatures
NodeRuntimeHandlerFeatures !recursiveReadOnlyMounts? !userNamespaces?
NodeSelector !*nodeSelectorTerms.NodeSelectorTerm
NodeSelectorRequirement !key !operator *values
NodeSelectorTerm *matchExpressions.NodeSelectorRequirement *matchFields.NodeSelectorRequirement
NodeSpec podCIDR 7:*podCIDRs 3:providerID unschedulable? *taints.Taint
 configSource.NodeConfigSource 2:externalID
NodeStatus @capacity.Quantity @allocatable.Quantity phase *conditions.NodeCondition
 *addresses.NodeAddress daemonEndpoints.NodeDaemonEndpoints nodeInfo.NodeSystemInfo
 *images.ContainerImage *volumesInUse *volumesAttached.AttachedVolume config.NodeConfigStatus
 *runtimeHandlers.NodeRuntimeHandler features.NodeFeatures
NodeSwapStatus !capacity#
NodeSystemInfo !machineID !systemUUID !bootID !kernelVersion !osImage !containerRuntimeVersion
 !kubeletVersion !kubeProxyVersion !operatingSystem !architecture swap.NodeSwapStatus
NonResourcePolicyRule !*verbs 6:!*nonResourceURLs
ObjectFieldSelector apiVersion !fieldPath
ObjectMeta name generateName namespace selfLink uid resourceVersion generation#
 creationTimestamp.Time deletionTimestamp.Time !deletionGracePeriodSeconds# @labels @annotations
 *ownerReferences.OwnerReference *finalizers
ObjectMetricSource describedObject.CrossVersionObjectReference target.MetricTarget
 metric.MetricIdentifier
ObjectMetricStatus metric.MetricIdentifier current.MetricValueStatus
 describedObject.CrossVersionObjectReference
ObjectReference kind namespace name uid apiVersion resourceVersion fieldPath
Overhead @podFixed.Quantity
OwnerReference 5:!apiVersion 1:!kind 3:!name !uid 6:!controller? !blockOwnerDeletion?
ParamKind apiVersion kind
ParamRef name namespace selector.LabelSelector !parameterNotFoundAction
ParentReference group resource namespace name
PersistentVolume metadata.ObjectMeta spec.PersistentVolumeSpec status.PersistentVolumeStatus
PersistentVolumeClaim metadata.ObjectMeta spec.PersistentVolumeClaimSpec
 status.PersistentVolumeClaimStatus
PersistentVolumeClaimCondition !type !status !lastProbeTime.Time !lastTransitionTime.Time reason
 message
PersistentVolumeClaimSpec *accessModes 4:selector.LabelSelector
 2:resources.VolumeResourceRequirements volumeName 5:!storageClassName !volumeMode
 dataSource.TypedLocalObjectReference dataSourceRef.TypedObjectReference
 !volumeAttributesClassName
PersistentVolumeClaimStatus phase *accessModes @capacity.Quantity
 *conditions.PersistentVolumeClaimCondition @allocatedResources.Quantity
 7:@allocatedResourceStatuses !currentVolumeAttributesClassName
 modifyVolumeStatus.ModifyVolumeStatus
PersistentVolumeClaimTemplate metadata.ObjectMeta spec.PersistentVolumeClaimSpec
PersistentVolumeClaimVolumeSource !claimName readOnly?
PersistentVolumeSource gcePersistentDisk.GCEPersistentDiskVolumeSource
 awsElasticBlockStore.AWSElasticBlockStoreVolumeSource hostPath.HostPathVolumeSource
 glusterfs.GlusterfsPersistentVolumeSource nfs.NFSVolumeSource rbd.RBDPersistentVolumeSource
 iscsi.ISCSIPersistentVolumeSource cinder.CinderPersistentVolumeSource
 cephfs.CephFSPersistentVolumeSource fc.FCVolumeSource flocker.FlockerVolumeSource
 flexVolume.FlexPersistentVolumeSource azureFile.AzureFilePersistentVolumeSource
 vsphereVolume.VsphereVirtualDiskVolumeSource quobyte.QuobyteVolumeSource
 azureDisk.AzureDiskVolumeSource photonPersistentDisk.PhotonPersistentDiskVolumeSource
 portworxVolume.PortworxVolumeSource scaleIO.ScaleIOPersistentVolumeSource local.LocalVolumeSource
 storageos.StorageOSPersistentVolumeSource csi.CSIPersistentVolumeSource
PersistentVolumeSpec @capacity.Quantity .PersistentVolumeSource *accessModes
 claimRef.ObjectReference persistentVolumeReclaimPolicy storageClassName *mountOptions !volumeMode
 nodeAffinity.VolumeNodeAffinity !volumeAttributesClassName
PersistentVolumeStatus phase message reason lastPhaseTransitionTime.Time
PhotonPersistentDiskVolumeSource !pdID fsType
Pod metadata.ObjectMeta spec.PodSpec status.PodStatus
PodAffinity *requiredDuringSchedulingIgnoredDuringExecution.PodAffinityTerm
 *preferredDuringSchedulingIgnoredDuringExecution.WeightedPodAffinityTerm
PodAffinityTerm labelSelector.LabelSelector *namespaces !topologyKey
 namespaceSelector.LabelSelector *matchLabelKeys *mismatchLabelKeys
PodAntiAffinity *requiredDuringSchedulingIgnoredDuringExecution.PodAffinityTerm
 *preferredDuringSchedulingIgnoredDuringExecution.WeightedPodAffinityTerm
PodCertificateProjection signerName keyType !maxExpirationSeconds# credentialBundlePath keyPath
 certificateChainPath
PodCondition !type 7:observedGeneration# 2:!status !lastProbeTime.Time !lastTransitionTime.Time
 reason message
PodDNSConfig *nameservers *searches *options.PodDNSConfigOption
PodDNSConfigOption name !value
PodDisruptionBudget metadata.ObjectMeta spec.PodDisruptionBudgetSpec
 status.PodDisruptionBudgetStatus
PodDisruptionBudgetSpec minAvailable.IntOrString selector.LabelSelector maxUnavailable.IntOrString
 !unhealthyPodEvictionPolicy
PodDisruptionBudgetStatus observedGeneration# !@disruptedPods.Time !disruptionsAllowed#
 !currentHealthy# !desiredHealthy# !expectedPods# *conditions.Condition
PodExtendedResourceClaimStatus !*requestMappings.ContainerExtendedResourceRequest
 !resourceClaimName
PodFailurePolicy !*rules.PodFailurePolicyRule
PodFailurePolicyOnExitCodesRequirement !containerName !operator !*values#
PodFailurePolicyOnPodConditionsPattern !type !status
PodFailurePolicyRule !action onExitCodes.PodFailurePolicyOnExitCodesRequirement
 *onPodConditions.PodFailurePolicyOnPodConditionsPattern
PodIP !ip
PodOS !name
PodReadinessGate !conditionType
PodResourceClaim !name 3:!resourceClaimName !resourceClaimTemplateName
PodResourceClaimStatus !name !resourceClaimName
PodSchedulingGate !name
PodSecurityContext seLinuxOptions.SELinuxOptions 8:windowsOptions.WindowsSecurityContextOptions
 2:!runAsUser# 6:!runAsGroup# 3:!runAsNonRoot? *supplementalGroups# 12:!supplementalGroupsPolicy
 5:!fsGroup# 7:*sysctls.Sysctl 9:!fsGroupChangePolicy seccompProfile.SeccompProfile
 appArmorProfile.AppArmorProfile 13:!seLinuxChangePolicy
PodSpec *volumes.Volume 20:*initContainers.Container 2:!*containers.Container
 34:*ephemeralContainers.EphemeralContainer 3:restartPolicy !terminationGracePeriodSeconds#
 !activeDeadlineSeconds# dnsPolicy @nodeSelector serviceAccountName serviceAccount
 21:!automountServiceAccountToken? 10:nodeName hostNetwork? hostPID? hostIPC?
 27:!shareProcessNamespace? 14:securityContext.PodSecurityContext
 *imagePullSecrets.LocalObjectReference hostname subdomain affinity.Affinity schedulerName
 22:*tolerations.Toleration *hostAliases.HostAlias priorityClassName !priority#
 dnsConfig.PodDNSConfig 28:*readinessGates.PodReadinessGate !runtimeClassName !enableServiceLinks?
 !preemptionPolicy @overhead.Quantity *topologySpreadConstraints.TopologySpreadConstraint
 35:!setHostnameAsFQDN? os.PodOS !hostUsers? *schedulingGates.PodSchedulingGate
 *resourceClaims.PodResourceClaim resources.ResourceRequirements !hostnameOverride
PodStatus 17:observedGeneration# 1:phase *conditions.PodCondition message reason
 11:nominatedNodeName 5:hostIP 16:*hostIPs.HostIP 6:podIP 12:*podIPs.PodIP 7:startTime.Time
 10:*initContainerStatuses.ContainerStatus 8:*containerStatuses.ContainerStatus qosClass
 13:*ephemeralContainerStatuses.ContainerStatus resize
 *resourceClaimStatuses.PodResourceClaimStatus
 18:extendedResourceClaimStatus.PodExtendedResourceClaimStatus
PodTemplate metadata.ObjectMeta template.PodTemplateSpec
PodTemplateSpec metadata.ObjectMeta spec.PodSpec
PodsMetricSource metric.MetricIdentifier target.MetricTarget
PodsMetricStatus metric.MetricIdentifier current.MetricValueStatus
PolicyRule !*verbs *apiGroups *resources *resourceNames *nonResourceURLs
PolicyRulesWithSubjects !*subjects.flowcontrolSubject *resourceRules.ResourcePolicyRule
 *nonResourceRules.NonResourcePolicyRule
PortStatus !port# !protocol !error
PortworxVolumeSource !volumeID fsType readOnly?
PreferredSchedulingTerm !weight# preference.NodeSelectorTerm
PriorityClass metadata.ObjectMeta !value# globalDefault? description !preemptionPolicy
PriorityLevelConfiguration metadata.ObjectMeta spec.PriorityLevelConfigurationSpec
 status.PriorityLevelConfigurationStatus
PriorityLevelConfigurationCondition type status !lastTransitionTime.Time reason message
PriorityLevelConfigurationReference !name
PriorityLevelConfigurationSpec !type limited.LimitedPriorityLevelConfiguration
 exempt.ExemptPriorityLevelConfiguration
PriorityLevelConfigurationStatus *conditions.PriorityLevelConfigurationCondition
Probe .ProbeHandler initialDelaySeconds# timeoutSeconds# periodSeconds# successThreshold#
 failureThreshold# !terminationGracePeriodSeconds#
ProbeHandler exec.ExecAction httpGet.HTTPGetAction tcpSocket.TCPSocketAction grpc.GRPCAction
ProjectedVolumeSource !*sources.VolumeProjection !defaultMode#
QueuingConfiguration !queues# !handSize# !queueLengthLimit#
QuobyteVolumeSource !registry !volume readOnly? user group tenant
RBDPersistentVolumeSource !*monitors !image fsType pool user keyring secretRef.SecretReference
 readOnly?
RBDVolumeSource !*monitors !image fsType pool user keyring secretRef.LocalObjectReference
 readOnly?
ReplicaSet metadata.ObjectMeta spec.ReplicaSetSpec status.ReplicaSetStatus
ReplicaSetCondition !type !status !lastTransitionTime.Time reason message
ReplicaSetSpec !replicas# 4:minReadySeconds# 2:selector.LabelSelector template.PodTemplateSpec
ReplicaSetStatus !replicas# fullyLabeledReplicas# 4:readyReplicas# availableReplicas#
 7:!terminatingReplicas# 3:observedGeneration# 6:*conditions.ReplicaSetCondition
ReplicationController metadata.ObjectMeta spec.ReplicationControllerSpec
 status.ReplicationControllerStatus
ReplicationControllerCondition !type !status !lastTransitionTime.Time reason message
ReplicationControllerSpec !replicas# 4:minReadySeconds# 2:@selector template.PodTemplateSpec
ReplicationControllerStatus !replicas# fullyLabeledReplicas# 4:readyReplicas# availableReplicas#
 3:observedGeneration# 6:*conditions.ReplicationControllerCondition
ResourceClaim !name request
ResourceFieldSelector containerName !resource divisor.Quantity
ResourceHealth !resourceID health
ResourceMetricSource !name target.MetricTarget
ResourceMetricStatus !name current.MetricValueStatus
ResourcePolicyRule !*verbs !*apiGroups !*resources clusterScope? !*namespaces
ResourceQuota metadata.ObjectMeta spec.ResourceQuotaSpec status.ResourceQuotaStatus
ResourceQuotaSpec @hard.Quantity *scopes scopeSelector.ScopeSelector
ResourceQuotaStatus @hard.Quantity @used.Quantity
ResourceRequirements @limits.Quantity @requests.Quantity *claims.ResourceClaim
ResourceStatus !name *resources.ResourceHealth
Role metadata.ObjectMeta !*rules.PolicyRule
RoleBinding metadata.ObjectMeta *subjects.Subject roleRef.RoleRef
RoleRef !apiGroup !kind !name
RollingUpdateDaemonSet maxUnavailable.IntOrString maxSurge.IntOrString
RollingUpdateDeployment maxUnavailable.IntOrString maxSurge.IntOrString
RollingUpdateStatefulSetStrategy !partition# maxUnavailable.IntOrString
Rule *apiGroups *apiVersions *resources !scope
RuleWithOperations *operations .Rule
RuntimeClass metadata.ObjectMeta !handler overhead.Overhead scheduling.Scheduling
SELinuxOptions user role type level
ScaleIOPersistentVolumeSource !gateway !system secretRef.SecretReference sslEnabled?
 protectionDomain storagePool storageMode volumeName fsType readOnly?
ScaleIOVolumeSource !gateway !system secretRef.LocalObjectReference sslEnabled? protectionDomain
 storagePool storageMode volumeName fsType readOnly?
Scheduling @nodeSelector *tolerations.Toleration
ScopeSelector *matchExpressions.ScopedResourceSelectorRequirement
ScopedResourceSelectorRequirement !scopeName !operator *values
SeccompProfile !type !localhostProfile
Secret metadata.ObjectMeta 5:!immutable? 2:@data~ 4:@stringData 3:type
SecretEnvSource .LocalObjectReference !optional?
SecretKeySelector .LocalObjectReference !key !optional?
SecretProjection .LocalObjectReference *items.KeyToPath 4:!optional?
SecretReference name namespace
SecretVolumeSource secretName *items.KeyToPath !defaultMode# !optional?
SecurityContext capabilities.Capabilities !privileged? seLinuxOptions.SELinuxOptions
 10:windowsOptions.WindowsSecurityContextOptions 4:!runAsUser# 8:!runAsGroup# 5:!runAsNonRoot?
 !readOnlyRootFilesystem? !allowPrivilegeEscalation? 9:!procMount 11:seccompProfile.SeccompProfile
 appArmorProfile.AppArmorProfile
Service metadata.ObjectMeta spec.ServiceSpec status.ServiceStatus
ServiceAccount metadata.ObjectMeta *secrets.ObjectReference *imagePullSecrets.LocalObjectReference
 !automountServiceAccountToken?
ServiceAccountSubject !namespace !name
ServiceAccountTokenProjection audience !expirationSeconds# !path
ServiceBackendPort name number#
ServiceCIDR metadata.ObjectMeta spec.ServiceCIDRSpec status.ServiceCIDRStatus
ServiceCIDRSpec *cidrs
ServiceCIDRStatus *conditions.Condition
ServicePort name protocol 6:!appProtocol 3:!port# targetPort.IntOrString nodePort#
ServiceReference !namespace !name !path !port#
ServiceSpec *ports.ServicePort @selector clusterIP 18:*clusterIPs 4:type *externalIPs
 7:sessionAffinity loadBalancerIP *loadBalancerSourceRanges externalName externalTrafficPolicy
 healthCheckNodePort# publishNotReadyAddresses? sessionAffinityConfig.SessionAffinityConfig
 19:*ipFamilies 17:!ipFamilyPolicy 20:!allocateLoadBalancerNodePorts? !loadBalancerClass
 !internalTrafficPolicy !trafficDistribution
ServiceStatus loadBalancer.LoadBalancerStatus *conditions.Condition
SessionAffinityConfig clientIP.ClientIPConfig
SleepAction !seconds#
StatefulSet metadata.ObjectMeta spec.StatefulSetSpec status.StatefulSetStatus
StatefulSetCondition !type !status !lastTransitionTime.Time reason message
StatefulSetOrdinals !start#
StatefulSetPersistentVolumeClaimRetentionPolicy whenDeleted whenScaled
StatefulSetSpec !replicas# selector.LabelSelector template.PodTemplateSpec
 *volumeClaimTemplates.PersistentVolumeClaim !serviceName podManagementPolicy
 updateStrategy.StatefulSetUpdateStrategy !revisionHistoryLimit# minReadySeconds#
 persistentVolumeClaimRetentionPolicy.StatefulSetPersistentVolumeClaimRetentionPolicy
 ordinals.StatefulSetOrdinals
StatefulSetStatus observedGeneration# !replicas# readyReplicas# currentReplicas# updatedReplicas#
 currentRevision updateRevision 9:!collisionCount# *conditions.StatefulSetCondition
 !availableReplicas#
StatefulSetUpdateStrategy type rollingUpdate.RollingUpdateStatefulSetStrategy
StorageClass metadata.ObjectMeta !provisioner @parameters !reclaimPolicy *mountOptions
 !allowVolumeExpansion? !volumeBindingMode *allowedTopologies.TopologySelectorTerm
StorageOSPersistentVolumeSource volumeName volumeNamespace fsType readOnly?
 secretRef.ObjectReference
StorageOSVolumeSource volumeName volumeNamespace fsType readOnly? secretRef.LocalObjectReference
Subject !kind apiGroup !name namespace
SuccessPolicy !*rules.SuccessPolicyRule
SuccessPolicyRule !succeededIndexes !succeededCount#
Sysctl !name !value
TCPSocketAction port.IntOrString host
Taint !key value !effect timeAdded.Time
TokenRequest !audience !expirationSeconds#
Toleration key operator value effect !tolerationSeconds#
TopologySelectorLabelRequirement !key !*values
TopologySelectorTerm *matchLabelExpressions.TopologySelectorLabelRequirement
TopologySpreadConstraint !maxSkew# !topologyKey !whenUnsatisfiable labelSelector.LabelSelector
 !minDomains# !nodeAffinityPolicy !nodeTaintsPolicy *matchLabelKeys
TypeChecking *expressionWarnings.ExpressionWarning
TypedLocalObjectReference !apiGroup !kind !name
TypedObjectReference !apiGroup !kind !name !namespace
UncountedTerminatedPods *succeeded *failed
Unknown metadata.ObjectMeta
UserSubject !name
ValidatingAdmissionPolicy metadata.ObjectMeta spec.ValidatingAdmissionPolicySpec
 status.ValidatingAdmissionPolicyStatus
ValidatingAdmissionPolicyBinding metadata.ObjectMeta spec.ValidatingAdmissionPolicyBindingSpec
ValidatingAdmissionPolicyBindingSpec policyName paramRef.ParamRef matchResources.MatchResources
 *validationActions
ValidatingAdmissionPolicySpec paramKind.ParamKind matchConstraints.MatchResources
 *validations.Validation !failurePolicy *auditAnnotations.AuditAnnotation
 *matchConditions.MatchCondition *variables.Variable
ValidatingAdmissionPolicyStatus observedGeneration# typeChecking.TypeChecking
 *conditions.Condition
ValidatingWebhook !name clientConfig.WebhookClientConfig *rules.RuleWithOperations !failurePolicy
 9:!matchPolicy 5:namespaceSelector.LabelSelector 10:objectSelector.LabelSelector 6:!sideEffects
 !timeoutSeconds# !*admissionReviewVersions 11:*matchConditions.MatchCondition
ValidatingWebhookConfiguration metadata.ObjectMeta *webhooks.ValidatingWebhook
Validation !expression message !reason messageExpression
Variable !name !expression
Volume !name .VolumeSource
VolumeAttachment metadata.ObjectMeta spec.VolumeAttachmentSpec status.VolumeAttachmentStatus
VolumeAttachmentSource !persistentVolumeName inlineVolumeSpec.PersistentVolumeSpec
VolumeAttachmentSpec !attacher source.VolumeAttachmentSource !nodeName
VolumeAttachmentStatus !attached? @attachmentMetadata attachError.VolumeError
 detachError.VolumeError
VolumeAttributesClass metadata.ObjectMeta !driverName @parameters
VolumeDevice !name !devicePath
VolumeError !time.Time message !errorCode#
VolumeMount !name readOnly? 7:!recursiveReadOnly 3:!mountPath subPath !mountPropagation
 subPathExpr
VolumeMountStatus !name !mountPath readOnly? !recursiveReadOnly
VolumeNodeAffinity required.NodeSelector
VolumeNodeResources !count#
VolumeProjection secret.SecretProjection downwardAPI.DownwardAPIProjection
 configMap.ConfigMapProjection serviceAccountToken.ServiceAccountTokenProjection
 clusterTrustBundle.ClusterTrustBundleProjection podCertificate.PodCertificateProjection
VolumeResourceRequirements @limits.Quantity @requests.Quantity
VolumeSource hostPath.HostPathVolumeSource emptyDir.EmptyDirVolumeSource
 gcePersistentDisk.GCEPersistentDiskVolumeSource
 awsElasticBlockStore.AWSElasticBlockStoreVolumeSource gitRepo.GitRepoVolumeSource
 secret.SecretVolumeSource nfs.NFSVolumeSource iscsi.ISCSIVolumeSource
 glusterfs.GlusterfsVolumeSource persistentVolumeClaim.PersistentVolumeClaimVolumeSource
 rbd.RBDVolumeSource flexVolume.FlexVolumeSource cinder.CinderVolumeSource
 cephfs.CephFSVolumeSource flocker.FlockerVolumeSource downwardAPI.DownwardAPIVolumeSource
 fc.FCVolumeSource azureFile.AzureFileVolumeSource configMap.ConfigMapVolumeSource
 vsphereVolume.VsphereVirtualDiskVolumeSource quobyte.QuobyteVolumeSource
 azureDisk.AzureDiskVolumeSource photonPersistentDisk.PhotonPersistentDiskVolumeSource
 26:projected.ProjectedVolumeSource 24:portworxVolume.PortworxVolumeSource
 scaleIO.ScaleIOVolumeSource 27:storageos.StorageOSVolumeSource csi.CSIVolumeSource
 ephemeral.EphemeralVolumeSource image.ImageVolumeSource
VsphereVirtualDiskVolumeSource !volumePath fsType storagePolicyName storagePolicyID
WebhookClientConfig 3:!url 1:service.ServiceReference caBundle~
WeightedPodAffinityTerm !weight# podAffinityTerm.PodAffinityTerm
WindowsSecurityContextOptions !gmsaCredentialSpecName !gmsaCredentialSpec !runAsUserName
 !hostProcess?
discoveryEndpointPort !name !protocol !port# !appProtocol
eventsEvent metadata.ObjectMeta !eventTime.MicroTime series.eventsEventSeries reportingController
 reportingInstance action reason regarding.ObjectReference related.ObjectReference note type
 deprecatedSource.EventSource !deprecatedFirstTimestamp.Time !deprecatedLastTimestamp.Time
 deprecatedCount#
eventsEventSeries !count# !lastObservedTime.MicroTime
flowcontrolSubject !kind user.UserSubject group.GroupSubject serviceAccount.ServiceAccountSubject
`
