"""The fields of the group apiregistration.k8s.io."""

FIELDS = """
APIService                       Which server handles an API group and version.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           APIServiceSpec = {}
  status                         APIServiceStatus
APIServiceSpec
  group                          dns-subdomain         The API group.
  version!0                      dns-1035-label        The API version.
  service                        APIServiceReference   The Service that handles requests; the API server itself if it is
                                                       missing.
  groupPriorityMinimum           int32                 Groups with a higher number come first in discovery.
  versionPriority                int32                 Versions with a higher number come first in their group.
  caBundle                       base64                Certificates of the authorities that may have signed the
                                                       Service's certificate, as PEM.
  insecureSkipTLSVerify          bool                  Do not verify the Service's certificate.
APIServiceReference
  namespace!                     text                  The namespace of the Service.
  name!                          text                  The name of the Service.
  port                           port = 443            The port of the Service.
APIServiceStatus
  conditions                     [Condition] by type repeats  Whether the API is available.
"""
