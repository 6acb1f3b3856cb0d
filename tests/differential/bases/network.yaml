# Valid objects of the kinds that describe traffic.
apiVersion: v1
kind: Service
metadata: {name: cluster-ip}
spec:
  selector: {app: web}
  ports: [{name: http, port: 80, targetPort: http, appProtocol: http}, {name: dns, port: 53, protocol: UDP, targetPort: 5353}]
  sessionAffinity: ClientIP
  sessionAffinityConfig: {clientIP: {timeoutSeconds: 600}}
  internalTrafficPolicy: Local
  trafficDistribution: PreferClose
  ipFamilyPolicy: SingleStack
  ipFamilies: [IPv4]
  externalIPs: [192.0.2.20]
---
apiVersion: v1
kind: Service
metadata: {name: fixed}
spec: {clusterIP: 127.77.240.77, clusterIPs: [127.77.240.77], ports: [{port: 443}]}
---
apiVersion: v1
kind: Service
metadata: {name: headless}
spec: {clusterIP: None, selector: {app: web}, publishNotReadyAddresses: true, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: node-port}
spec: {type: NodePort, selector: {app: web}, externalTrafficPolicy: Local, ports: [{port: 80, nodePort: 30071}]}
---
apiVersion: v1
kind: Service
metadata: {name: balancer}
spec:
  type: LoadBalancer
  selector: {app: web}
  ports: [{port: 80}]
  externalTrafficPolicy: Local
  healthCheckNodePort: 30072
  allocateLoadBalancerNodePorts: true
  loadBalancerClass: example.com/metal
  loadBalancerIP: 192.0.2.21
  loadBalancerSourceRanges: [198.51.100.0/24]
status:
  loadBalancer: {ingress: [{ip: 192.0.2.21, ipMode: VIP, ports: [{port: 80, protocol: TCP, error: example.com/Busy}]}, {hostname: lb.example.com}]}
  conditions: [{type: Ready, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z"}]
---
apiVersion: v1
kind: Service
metadata: {name: external}
spec: {type: ExternalName, externalName: db.example.com}
---
apiVersion: v1
kind: Endpoints
metadata: {name: web}
subsets:
  - addresses: [{ip: 198.51.100.4, hostname: web-0, nodeName: worker-0, targetRef: {kind: Pod, name: web-0, namespace: shop}}]
    notReadyAddresses: [{ip: 198.51.100.5}]
    ports: [{name: http, port: 80, protocol: TCP, appProtocol: http}, {name: dns, port: 53, protocol: UDP}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: four, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{name: http, port: 80, protocol: TCP, appProtocol: kubernetes.io/h2c}]
endpoints:
  - addresses: [198.51.100.4]
    conditions: {ready: true, serving: true, terminating: false}
    hostname: web-0
    nodeName: worker-0
    zone: a
    targetRef: {kind: Pod, name: web-0}
    hints: {forZones: [{name: a}], forNodes: [{name: worker-0}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: six}
addressType: IPv6
endpoints: [{addresses: ["2001:db8::4"]}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: named}
addressType: FQDN
endpoints: [{addresses: [db.example.com]}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  ingressClassName: nginx
  defaultBackend: {resource: {apiGroup: example.com, kind: Bucket, name: static}}
  tls: [{hosts: [shop.example.com], secretName: certificate}]
  rules:
    - host: shop.example.com
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}
          - {path: /api, pathType: ImplementationSpecific, backend: {service: {name: api, port: {name: http}}}}
    - {host: "*.example.com"}
status: {loadBalancer: {ingress: [{ip: 192.0.2.21, ports: [{port: 80, protocol: TCP}]}, {hostname: lb.example.com}]}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: edge}
spec: {controller: example.com/edge, parameters: {apiGroup: example.com, kind: Settings, name: edge, scope: Namespace, namespace: shop}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web}
spec:
  podSelector: {matchLabels: {app: web}}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: front}}, namespaceSelector: {matchExpressions: [{key: team, operator: Exists}]}}]
      ports: [{port: http}]
  egress:
    - to: [{ipBlock: {cidr: 198.51.100.0/24, except: [198.51.100.128/25]}}]
      ports: [{protocol: UDP, port: 5000, endPort: 5100}]
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: more}
spec: {cidrs: [203.0.113.0/24, "2001:db8:1::/112"]}
status: {conditions: [{type: Ready, status: "True", reason: Fine, message: fine, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: {name: 203.0.113.9}
spec: {parentRef: {group: example.com, resource: gateways, namespace: shop, name: edge}}
