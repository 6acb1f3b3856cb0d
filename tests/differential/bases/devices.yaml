# Valid objects of the group resource.k8s.io.
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu.example.com}
spec:
  selectors: [{cel: {expression: device.driver == "gpu.example.com"}}]
  config: [{opaque: {driver: gpu.example.com, parameters: {mode: shared}}}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: gpu}
spec:
  devices:
    requests:
      - name: big
        exactly: {deviceClassName: gpu.example.com, allocationMode: ExactCount, count: 2, selectors: [{cel: {expression: "true"}}], tolerations: [{key: broken, operator: Exists}]}
      - {name: any, firstAvailable: [{name: all, deviceClassName: gpu.example.com, allocationMode: All}]}
    constraints: [{requests: [big], matchAttribute: example.com/numa}]
    config: [{requests: [any/all], opaque: {driver: gpu.example.com, parameters: {mode: shared}}}]
status:
  allocation:
    devices: {results: [{request: big, driver: gpu.example.com, pool: worker-0, device: gpu-0}]}
    nodeSelector: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}
  reservedFor: [{resource: pods, name: trainer, uid: pod-1}]
  devices: [{driver: gpu.example.com, pool: worker-0, device: gpu-0, networkData: {interfaceName: eth1, ips: [198.51.100.4/24]}}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: nic}
spec:
  metadata: {labels: {app: web}}
  spec: {devices: {requests: [{name: nic, exactly: {deviceClassName: nic.example.com}}]}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: of-a-node}
spec:
  driver: gpu.example.com
  nodeName: worker-0
  pool: {name: worker-0, generation: 1, resourceSliceCount: 1}
  devices:
    - name: gpu-0
      attributes: {model: {string: big}, cores: {int: 8}, shared: {bool: true}, example.com/firmware: {version: 1.2.3}}
      capacity: {memory: {value: 16Gi}}
      taints: [{key: broken, effect: NoSchedule, timeAdded: "2020-01-01T00:00:00Z"}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: of-a-zone}
spec:
  driver: nic.example.com
  nodeSelector: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}
  pool: {name: zone/a, generation: 0, resourceSliceCount: 2}
