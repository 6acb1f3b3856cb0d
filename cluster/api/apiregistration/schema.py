"""The fields of the group apiregistration.k8s.io."""

FIELDS = """
APIService                       Which server handles an API group and version.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           APIServiceSpec
  status                         APIServiceStatus
APIServiceSpec
  group                          string                The API group.
  version                        string                The API version.
  service                        APIServiceReference   The Service that handles requests; the API server itself if it is
                                                       missing.
  groupPriorityMinimum           int                   Groups with a higher number come first in discovery.
  versionPriority                int                   Versions with a higher number come first in their group.
  caBundle                       base64                Certificates of the authorities that may have signed the
                                                       Service's certificate, as PEM.
  insecureSkipTLSVerify          bool                  Do not verify the Service's certificate.
APIServiceReference
  namespace                      string                The namespace of the Service.
  name                           string                The name of the Service.
  port                           port = 443            The port of the Service.
APIServiceStatus
  conditions                     [Condition] by type   Whether the API is available.
"""
