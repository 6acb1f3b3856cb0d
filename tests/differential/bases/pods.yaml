# Valid pods. Together they use every struct of a pod's spec and status.
apiVersion: v1
kind: Pod
metadata:
  name: plain
  labels: {app: web, example.com/tier: front}
  annotations: {note: some text, controller.kubernetes.io/pod-deletion-cost: "5"}
  finalizers: [example.com/keep]
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: owner-1, controller: true, blockOwnerDeletion: true}]
spec:
  nodeName: worker-0
  initContainers: [{name: migrate, image: busybox}]
  containers:
    - name: web
      image: nginx:1.27
      command: [nginx]
      args: [-g, daemon off;]
      workingDir: /srv
      imagePullPolicy: Always
      terminationMessagePath: /tmp/end
      terminationMessagePolicy: FallbackToLogsOnError
      stdin: true
      tty: true
      ports: [{name: http, containerPort: 80}, {name: dns, containerPort: 53, protocol: UDP, hostPort: 5353, hostIP: 192.0.2.1}]
      resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: 500m, memory: 128Mi}}
status:
  phase: Running
  qosClass: Burstable
  observedGeneration: 1
  hostIP: 192.0.2.1
  hostIPs: [{ip: 192.0.2.1}]
  podIP: 198.51.100.4
  podIPs: [{ip: 198.51.100.4}, {ip: "2001:db8::4"}]
  startTime: "2020-01-01T00:00:00Z"
  conditions: [{type: Ready, status: "True", lastTransitionTime: "2020-01-01T00:00:00Z", reason: Fine, message: fine, observedGeneration: 1}]
  initContainerStatuses:
    - {name: migrate, image: busybox, imageID: id, ready: true, restartCount: 0, state: {terminated: {exitCode: 0, reason: Completed, startedAt: "2020-01-01T00:00:00Z", finishedAt: "2020-01-01T00:00:01Z"}}}
  containerStatuses:
    - name: web
      image: nginx:1.27
      imageID: id
      containerID: containerd://1
      ready: true
      started: true
      restartCount: 1
      state: {running: {startedAt: "2020-01-01T00:00:02Z"}}
      lastState: {waiting: {reason: CrashLoopBackOff, message: waits}}
      allocatedResources: {cpu: 100m}
      resources: {requests: {cpu: 100m}}
      user: {linux: {uid: 1, gid: 1, supplementalGroups: [2]}}
      volumeMounts: [{name: data, mountPath: /data, readOnly: true, recursiveReadOnly: Disabled}]
---
apiVersion: v1
kind: Pod
metadata: {name: probes}
spec:
  terminationGracePeriodSeconds: 20
  os: {name: linux}
  readinessGates: [{conditionType: example.com/ready}]
  initContainers:
    - {name: sidecar, image: envoy:1, restartPolicy: Always, startupProbe: {tcpSocket: {port: 9000, host: localhost}, failureThreshold: 30}}
  containers:
    - name: web
      image: example.com/web@sha256:0000000000000000000000000000000000000000000000000000000000000000
      livenessProbe:
        httpGet: {path: /live, port: http, scheme: HTTPS, httpHeaders: [{name: X-Probe, value: live}]}
        initialDelaySeconds: 3
        periodSeconds: 5
        timeoutSeconds: 2
        successThreshold: 1
        terminationGracePeriodSeconds: 5
      readinessProbe: {exec: {command: [cat, /ready]}, successThreshold: 2}
      startupProbe: {grpc: {port: 9090, service: health}}
      lifecycle: {postStart: {httpGet: {port: 80}}, preStop: {sleep: {seconds: 10}}, stopSignal: SIGUSR1}
    - {name: helper, image: busybox:latest, lifecycle: {postStart: {exec: {command: ["true"]}}, preStop: {tcpSocket: {port: 80}}}}
---
apiVersion: v1
kind: Pod
metadata: {name: environment}
spec:
  serviceAccountName: builder
  automountServiceAccountToken: false
  enableServiceLinks: false
  imagePullSecrets: [{name: registry}]
  volumes: [{name: scratch, emptyDir: {medium: Memory, sizeLimit: 1Gi}}]
  containers:
    - name: web
      image: nginx
      env:
        - {name: PLAIN, value: text}
        - {name: FIELD, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}}
        - {name: LABEL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}}
        - {name: LIMIT, valueFrom: {resourceFieldRef: {containerName: web, resource: limits.memory, divisor: 1Mi}}}
        - {name: SETTING, valueFrom: {configMapKeyRef: {name: settings, key: color, optional: true}}}
        - {name: SECRET, valueFrom: {secretKeyRef: {name: words, key: word}}}
        - {name: FILE, valueFrom: {fileKeyRef: {volumeName: scratch, path: vars.env, key: FILE}}}
      envFrom: [{prefix: MAP_, configMapRef: {name: settings}}, {secretRef: {name: words, optional: true}}]
---
apiVersion: v1
kind: Pod
metadata: {name: volumes}
spec:
  containers:
    - name: web
      image: nginx
      volumeMounts:
        - {name: settings, mountPath: /etc/web, readOnly: true, recursiveReadOnly: IfPossible, subPath: web}
        - {name: host, mountPath: /host, mountPropagation: HostToContainer, subPathExpr: $(POD)}
        - {name: picture, mountPath: /picture}
      volumeDevices: [{name: claim, devicePath: /dev/disk}]
  volumes:
    - {name: settings, configMap: {name: settings, defaultMode: 420, optional: true, items: [{key: color, path: a/color, mode: 256}]}}
    - {name: words, secret: {secretName: words, defaultMode: 256, items: [{key: word, path: word}]}}
    - {name: host, hostPath: {path: /var/log, type: Directory}}
    - {name: claim, persistentVolumeClaim: {claimName: data, readOnly: true}}
    - {name: picture, image: {reference: example.com/data:1, pullPolicy: Never}}
    - name: about
      downwardAPI:
        items:
          - {path: labels, fieldRef: {fieldPath: metadata.labels}, mode: 292}
          - {path: cpu, resourceFieldRef: {containerName: web, resource: requests.cpu, divisor: 1m}}
    - name: all
      projected:
        defaultMode: 420
        sources:
          - configMap: {name: settings, items: [{key: color, path: color}]}
          - secret: {name: words, items: [{key: word, path: word}]}
          - downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}
          - serviceAccountToken: {path: token, audience: vault, expirationSeconds: 7200}
          - clusterTrustBundle: {signerName: example.com/signer, labelSelector: {matchLabels: {live: "yes"}}, path: roots.pem}
    - name: own
      ephemeral:
        volumeClaimTemplate:
          metadata: {labels: {app: web}}
          spec: {accessModes: [ReadWriteOnce], storageClassName: fast, resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: drivers}
spec:
  containers: [{name: web, image: nginx}]
  volumes:
    - {name: nfs, nfs: {server: nfs.example.com, path: /export}}
    - {name: csi, csi: {driver: csi.example.com, fsType: ext4, volumeAttributes: {size: small}, nodePublishSecretRef: {name: words}}}
    - {name: iscsi, iscsi: {targetPortal: "192.0.2.9:3260", iqn: "iqn.2001-04.com.example:disk", lun: 1, chapAuthSession: true, secretRef: {name: words}}}
    - {name: fc, fc: {targetWWNs: ["500a0982991b8dc5"], lun: 2}}
    - {name: aws, awsElasticBlockStore: {volumeID: vol-1, partition: 1}}
    - {name: gce, gcePersistentDisk: {pdName: disk, partition: 1}}
    - {name: azure-disk, azureDisk: {diskName: disk, diskURI: "https://example.com/disk.vhd", cachingMode: None, kind: Shared}}
    - {name: azure-file, azureFile: {secretName: words, shareName: share}}
    - {name: cephfs, cephfs: {monitors: ["192.0.2.9:6789"], secretRef: {name: words}}}
    - {name: cinder, cinder: {volumeID: one, secretRef: {name: words}}}
    - {name: flex, flexVolume: {driver: example.com/flex, options: {size: small}}}
    - {name: flocker, flocker: {datasetName: data}}
    - {name: git, gitRepo: {repository: "https://example.com/a.git", directory: a}}
    - {name: gluster, glusterfs: {endpoints: gluster, path: data}}
    - {name: photon, photonPersistentDisk: {pdID: one}}
    - {name: portworx, portworxVolume: {volumeID: one}}
    - {name: quobyte, quobyte: {registry: "registry.example.com:7861", volume: data, tenant: shop}}
    - {name: rbd, rbd: {monitors: ["192.0.2.9:6789"], image: data}}
    - {name: scaleio, scaleIO: {gateway: "https://example.com", system: one, volumeName: data, secretRef: {name: words}}}
    - {name: storageos, storageos: {volumeName: data, volumeNamespace: shop, secretRef: {name: words}}}
    - {name: vsphere, vsphereVolume: {volumePath: "[store] data.vmdk"}}
---
apiVersion: v1
kind: Pod
metadata: {name: placement, labels: {app: web, track: stable}}
spec:
  schedulerName: packer
  priorityClassName: high
  schedulingGates: [{name: example.com/quota}]
  nodeSelector: {disk: ssd}
  containers: [{name: web, image: nginx}]
  tolerations:
    - {key: example.com/busy, operator: Equal, value: very, effect: NoSchedule}
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{key: zone, operator: In, values: [a, b]}, {key: cores, operator: Gt, values: ["4"]}]
            matchFields: [{key: metadata.name, operator: NotIn, values: [worker-9]}]
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 10, preference: {matchExpressions: [{key: gpu, operator: Exists}]}}]
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: zone, labelSelector: {matchLabels: {app: cache}}, namespaces: [shop], matchLabelKeys: [track]}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector: {matchExpressions: [{key: app, operator: In, values: [web]}]}
            namespaceSelector: {matchLabels: {team: a}}
            mismatchLabelKeys: [track]
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, minDomains: 2, labelSelector: {matchLabels: {app: web}}, matchLabelKeys: [track]}
    - {maxSkew: 2, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway, nodeAffinityPolicy: Ignore, nodeTaintsPolicy: Honor}
status: {phase: Pending, qosClass: BestEffort, nominatedNodeName: worker-1, reason: Waiting, message: waits}
---
apiVersion: v1
kind: Pod
metadata: {name: security}
spec:
  runtimeClassName: sandbox
  shareProcessNamespace: true
  hostUsers: false
  securityContext:
    runAsUser: 1000
    runAsGroup: 1000
    runAsNonRoot: true
    fsGroup: 2000
    fsGroupChangePolicy: OnRootMismatch
    supplementalGroups: [3000]
    supplementalGroupsPolicy: Strict
    seLinuxChangePolicy: Recursive
    seLinuxOptions: {user: u, role: r, type: t, level: "s0:c1"}
    seccompProfile: {type: RuntimeDefault}
    appArmorProfile: {type: RuntimeDefault}
    sysctls: [{name: net.ipv4.tcp_syncookies, value: "1"}, {name: kernel.shm_rmid_forced, value: "1"}]
  containers:
    - name: web
      image: nginx
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        runAsUser: 1001
        procMount: Unmasked
        capabilities: {add: [NET_BIND_SERVICE], drop: [ALL]}
        seccompProfile: {type: Localhost, localhostProfile: profiles/web.json}
        appArmorProfile: {type: Localhost, localhostProfile: web}
    - {name: admin, image: busybox, securityContext: {privileged: true}}
---
apiVersion: v1
kind: Pod
metadata: {name: names}
spec:
  hostname: web-0
  subdomain: web
  setHostnameAsFQDN: true
  dnsPolicy: None
  dnsConfig: {nameservers: [192.0.2.53], searches: [shop.example.com], options: [{name: ndots, value: "2"}]}
  hostAliases: [{ip: 192.0.2.8, hostnames: [db.example.com]}]
  containers: [{name: web, image: nginx}]
---
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  hostNetwork: true
  hostPID: true
  hostIPC: true
  dnsPolicy: ClusterFirstWithHostNet
  containers: [{name: agent, image: agent:2, ports: [{containerPort: 9100}, {containerPort: 9101, hostPort: 9101}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: windows}
spec:
  os: {name: windows}
  hostNetwork: true
  securityContext: {windowsOptions: {hostProcess: true, runAsUserName: 'NT AUTHORITY\SYSTEM'}}
  containers: [{name: agent, image: agent:2, securityContext: {windowsOptions: {gmsaCredentialSpecName: web, gmsaCredentialSpec: "{}"}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: resources}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 600
  hostnameOverride: trainer.example.com
  resources: {requests: {cpu: "2", memory: 1Gi}, limits: {cpu: "4", memory: 2Gi}}
  resourceClaims: [{name: gpu, resourceClaimName: gpu}, {name: nic, resourceClaimTemplateName: nic}]
  containers:
    - name: trainer
      image: trainer:3
      restartPolicy: Never
      restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [42]}}]
      resizePolicy: [{resourceName: cpu, restartPolicy: NotRequired}]
      resources:
        claims: [{name: gpu, request: big}]
        requests: {cpu: "1", ephemeral-storage: 1Gi}
        limits: {memory: 512Mi, example.com/widget: "1", hugepages-2Mi: 4Mi}
status:
  phase: Pending
  qosClass: Burstable
  resourceClaimStatuses: [{name: nic, resourceClaimName: resources-nic}]
