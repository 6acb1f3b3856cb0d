"""The fields of the group networking.k8s.io."""

FIELDS = """
Ingress                          Routes HTTP requests from outside the cluster to Services, by host and path. Needs an
                                 ingress controller.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          IngressSpec = {}
  status                         IngressStatus
IngressSpec
  ingressClassName*              dns-subdomain         The IngressClass, which selects the ingress controller.
  defaultBackend                 IngressBackend        Gets the requests that match no rule.
  tls                            [IngressTLS]          Hosts that are served by HTTPS, with their certificates.
  rules                          [IngressRule]         Which requests go to which backend.
IngressTLS
  hosts                          [wildcard-host]       The hosts of the certificate.
  secretName                     dns-subdomain         The Secret with the certificate (tls.crt) and its key (tls.key).
IngressRule
  host                           ingress-host          The host of the request; *.example.com matches one more label,
                                                       and every host matches if it is missing.
  http                           HTTPIngressRuleValue  The paths.
HTTPIngressRuleValue
  paths!                         [HTTPIngressPath]     The longest path that matches applies.
HTTPIngressPath
  path                           ruled                 The path of the request, beginning with /.
  pathType!*                     Exact|ImplementationSpecific|Prefix
                                                       Exact compares the whole path, Prefix compares it element by
                                                       element from the start. ImplementationSpecific is up to the
                                                       ingress controller.
  backend!                       IngressBackend = {}   Gets the matching requests.
IngressBackend
  service                        IngressServiceBackend  A Service.
  resource                       TypedLocalObjectReference unchecked
                                                       Another object, if the ingress controller supports it.
IngressServiceBackend
  name!                          dns-label             The name of the Service, in the same namespace.
  port                           ServiceBackendPort    The port of the Service.
ServiceBackendPort atomic
  name                           ruled                 The name of the port. Cannot be combined with `number`.
  number?                        int32                 The number of the port.
IngressStatus
  loadBalancer                   IngressLoadBalancerStatus  The addresses at which the Ingress is reachable.
IngressLoadBalancerStatus
  ingress                        [IngressLoadBalancerIngress]  The addresses at which the load balancer is reachable.
IngressLoadBalancerIngress
  ip                             ip                    An IP address.
  hostname                       host-name             A DNS name.
  ports                          [PortStatus]          The state of each port.

IngressClass                     Selects the ingress controller for Ingresses.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          IngressClassSpec = {}
IngressClassSpec
  controller!                    ruled                 The name of the ingress controller, such as
                                                       example.com/ingress-controller. Cannot be changed.
  parameters                     IngressClassParametersReference  An object with settings for the ingress controller.
IngressClassParametersReference
  apiGroup                       ruled                 The API group of the object; empty for the core group.
  kind                           ruled                 The kind of the object.
  name                           ruled                 The name of the object.
  scope                          Cluster|Namespace = Cluster
                                                       Whether the object is in a namespace or belongs to the cluster.
  namespace                      ruled                 The namespace of the object, for the scope Namespace.

NetworkPolicy                    The connections that pods may accept and open.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           NetworkPolicySpec = {}
NetworkPolicySpec
  podSelector                    LabelSelector = {}    The pods that the policy is about; {} selects all pods of the
                                                       namespace.
  ingress                        [NetworkPolicyIngressRule]  Connections that the pods may accept; none if it is empty.
  egress                         [NetworkPolicyEgressRule]  Connections that the pods may open; none if it is empty.
  policyTypes                    [Egress|Ingress]      Whether the policy restricts Ingress, Egress or both. Defaults to
                                                       Ingress, and to both if there are egress rules.
NetworkPolicyIngressRule
  ports                          [NetworkPolicyPort]   The ports of the pods; all if it is empty.
  from                           [NetworkPolicyPeer]   The sources; all if it is empty.
NetworkPolicyEgressRule
  ports                          [NetworkPolicyPort]   The ports of the destinations; all if it is empty.
  to                             [NetworkPolicyPeer]   The destinations; all if it is empty.
NetworkPolicyPort
  protocol                       SCTP|TCP|UDP = TCP    The transport protocol.
  port                           port-or-name          The number or the name of the port; all ports if it is missing.
  endPort                        int32                 The last port of a range that begins at `port`.
NetworkPolicyPeer
  podSelector                    LabelSelector         Pods, of this namespace or of those that namespaceSelector
                                                       selects.
  namespaceSelector              LabelSelector         Namespaces; {} selects all.
  ipBlock                        IPBlock               A range of addresses. Cannot be combined with the selectors.
IPBlock
  cidr!                          cidr                  The range, such as 192.168.1.0/24.
  except                         [ruled]               Ranges inside it that are excluded.

ServiceCIDR                      A range of addresses for Services. This cluster allocates from `kubernetes` only.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ServiceCIDRSpec = {}
  status                         ServiceCIDRStatus
ServiceCIDRSpec
  cidrs!                         [canonical-cidr]      At most one range for each IP family.
ServiceCIDRStatus
  conditions                     [Condition] by type repeats  Whether addresses are allocated from it.

IPAddress                        An address that is in use. Its name is the address.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          IPAddressSpec = {}
IPAddressSpec
  parentRef!*                    ParentReference       The object that has the address.
ParentReference
  group                          dns-subdomain         The API group of the object.
  resource!                      path-segment          Such as services.
  namespace                      path-segment          The namespace of the object.
  name!                          path-segment          The name of the object.
"""
