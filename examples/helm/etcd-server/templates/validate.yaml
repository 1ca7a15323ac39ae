{{- /* Checks that the schema cannot express, or would report without a reason. This template renders nothing. */}}
{{- $name := include "etcd.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $tls := .Values.tls }}
{{- $restore := .Values.restore }}
{{- $restores := include "etcd.restores" . }}

{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,46}[a-z0-9])?$" $name) }}
{{- fail (printf "%q cannot name the members: use at most 48 lowercase letters, digits and hyphens, starting with a letter. Choose another release name, or set fullnameOverride." $name) }}
{{- end }}
{{- if eq (mod $replicas 2) 0 }}
{{- fail (printf "replicas must be odd: %d members tolerate no more failures than %d. Use %d or %d." $replicas (sub $replicas 1) (sub $replicas 1) (add1 $replicas)) }}
{{- end }}
{{- if and $tls.enabled (not (or $tls.secretName $tls.certManager.enabled)) }}
{{- fail "tls.enabled needs a certificate: set tls.secretName or tls.certManager.enabled." }}
{{- end }}
{{- if and (not $tls.enabled) (or $tls.secretName $tls.peerSecretName $tls.certManager.enabled) }}
{{- fail "A certificate is configured, but the members would not use it: set tls.enabled=true." }}
{{- end }}
{{- /* Policies add up, so one that only closed the peer port would open the client port that another policy has closed. */}}
{{- if and .Values.auth.secretName (not $tls.enabled) (not .Values.networkPolicy.enabled) }}
{{- fail "Without TLS, any pod could take the place of a member that is joining. Set networkPolicy.enabled=true, and list the clients of other namespaces in networkPolicy.clients. For a new release, you can set tls.enabled=true instead." }}
{{- end }}
{{- if and (eq .Values.autoCompaction.mode "revision") (regexMatch "[hms]" (toString .Values.autoCompaction.retention)) }}
{{- fail "With autoCompaction.mode=revision, autoCompaction.retention must be a number of revisions." }}
{{- end }}
{{- with .Values.backup }}
{{- if and .s3.bucket .volume.existingClaim }}
{{- fail "Backups have one destination: set either backup.s3.bucket or backup.volume.existingClaim." }}
{{- end }}
{{- if and (not .enabled) (or .s3.bucket .volume.existingClaim) }}
{{- fail "A backup destination is configured, but no backups would be saved: set backup.enabled=true." }}
{{- end }}
{{- end }}
{{- if and $restore.existingClaim $restore.s3.bucket }}
{{- fail "A restore has one source: set either restore.existingClaim or restore.s3.bucket." }}
{{- end }}
{{- if and (not $restores) (or $restore.path $restore.toTime $restore.toRevision $restore.identitySecretName) }}
{{- fail "The restore has no source: set restore.existingClaim or restore.s3.bucket." }}
{{- end }}
{{- if and $restores (not $restore.path) }}
{{- fail "Set restore.path to the backup directory of a member, such as etcd-0, or to a snapshot file." }}
{{- end }}
{{- if and $restore.toTime $restore.toRevision }}
{{- fail "Set either restore.toTime or restore.toRevision." }}
{{- end }}
{{- range $label := list "app" "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
{{- if hasKey $.Values.podLabels $label }}
{{- fail (printf "podLabels must not contain %s, which the chart sets." $label) }}
{{- end }}
{{- end }}

{{- /* The remaining checks compare with the cluster. `helm template` skips them. */}}
{{- $orphan := printf "Run `kubectl delete statefulset %s --namespace %s --cascade=orphan`, which keeps the pods running" $name .Release.Namespace }}
{{- $statefulSet := (lookup "apps/v1" "StatefulSet" .Release.Namespace $name).spec }}
{{- with $statefulSet }}
{{- if $.Release.IsInstall }}
{{- /* An adopted StatefulSet would keep fields that the chart does not set, and Helm could not change those that kubectl set. */}}
{{- fail (printf "The StatefulSet %s exists. %s, and try again to adopt its members." $name $orphan) }}
{{- end }}
{{- if ne (gt (len .volumeClaimTemplates) 1) (eq (include "etcd.backupTarget" $) "own") }}
{{- fail (printf "Kubernetes cannot add or remove the backup volumes of a StatefulSet. %s, and try again. Then delete the pods one at a time." $orphan) }}
{{- end }}
{{- end }}
{{- if and .Release.IsInstall (lookup "v1" "Pod" .Release.Namespace (printf "%s-%d" $name $replicas)) }}
{{- fail (printf "The running cluster has more members than replicas=%d. Install with its current number, then scale down with helm upgrade." $replicas) }}
{{- end }}
{{- if .Release.IsInstall }}
{{- $surplus := list }}
{{- $count := $replicas }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name }}
{{- if $restores }}
{{- fail (printf "A restore needs empty volumes, but the claim %s exists. Choose another release name, or delete the claim if its data is no longer needed." .metadata.name) }}
{{- end }}
{{- $ordinal := regexFind "[0-9]+$" .metadata.name | atoi }}
{{- if ge $ordinal $replicas }}
{{- $surplus = append $surplus .metadata.name }}
{{- $count = max $count (add $ordinal 1 (mod $ordinal 2)) }}
{{- end }}
{{- end }}
{{- end }}
{{- with $surplus }}
{{- fail (printf "The existing volumes are those of a cluster with more members than replicas=%d, and members without a pod would count toward the quorum. Install with replicas=%d, then scale down with helm upgrade. If an earlier scale-down removed those members, delete their claims instead: %s." $replicas $count (join " " .)) }}
{{- end }}
{{- end }}
{{- with (lookup "v1" "Pod" .Release.Namespace (printf "%s-0" $name)).spec }}
{{- if ne (contains "--listen-peer-urls=https" (toJson .containers)) $tls.enabled }}
{{- fail "tls.enabled cannot be changed in a running cluster, because the members would no longer reach each other. Restore a backup into a new release instead." }}
{{- end }}
{{- end }}

{{- /*
A StatefulSet replaces its pods from the highest ordinal down, and ignores the state of those with lower ordinals. The hook
repeats this check for rollbacks, which render no templates.
*/}}
{{- $unready := "" }}
{{- range $ordinal := until (int (max $replicas ($statefulSet).replicas)) }}
{{- $podName := printf "%s-%d" $name $ordinal }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
{{- $isReady := false }}
{{- range ($pod.status).conditions }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if not $isReady }}
{{- $unready = $unready | default $podName }}
{{- else if ge $ordinal $replicas }}
{{- if not $.Values.removeMembersOnScaleDown }}
{{- fail (printf "%s is still a member, and would count toward the quorum without its pod. Set removeMembersOnScaleDown=true, or remove the member first." $podName) }}
{{- end }}
{{- else if and $unready (ne (toString (($statefulSet).updateStrategy).type) "OnDelete") }}
{{- fail (printf "%s is not ready, and a rolling update would stop %s as well. Wait for the pod or repair it. If the repair needs this upgrade, see \"Upgrade while a member is down\" in docs/operate/kubernetes.md." $unready $podName) }}
{{- end }}
{{- end }}
