"""The fields of the group discovery.k8s.io."""

FIELDS = """
EndpointSlice                    Some of the addresses behind a Service.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  addressType!                   FQDN|IPv4|IPv6        The type of all addresses in the slice. Cannot be changed.
  endpoints                      [Endpoint] max 1000   The endpoints, usually pods.
  ports                          [EndpointSlicePort] max 20000  The ports of every endpoint.
Endpoint
  addresses!                     [ruled] set repeats max 100  Addresses of the endpoint. Clients may use any of them.
  conditions                     EndpointConditions = {}  The state of the endpoint.
  hostname*                      dns-label             The host name of the pod.
  targetRef                      ObjectReference       The pod.
  nodeName*                      dns-subdomain         The node of the pod.
  zone                           text                  The zone of the node.
  hints                          EndpointHints         The zones and nodes that should use this endpoint.
  deprecatedTopology             {text}                No longer used.
EndpointHints
  forZones                       [ForZone] max 8       The zones.
  forNodes                       [ForNode] max 8       The nodes.
ForZone
  name                           label-value = ""      The name of the zone.
ForNode
  name!0                         dns-subdomain         The name of the node.
EndpointConditions
  ready                          bool                  The endpoint accepts requests and is not being deleted.
  serving                        bool                  The endpoint accepts requests, even if it is being deleted.
  terminating                    bool                  The endpoint is being deleted.
EndpointSlicePort atomic
  name                           dns-label = ""        The name of the Service's port.
  protocol                       SCTP|TCP|UDP = TCP    The transport protocol.
  port                           int32                 The port number.
  appProtocol*                   qualified-name        The application protocol, from the Service's port.
"""
