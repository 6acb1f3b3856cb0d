"""The fields of the group certificates.k8s.io."""

FIELDS = """
CertificateSigningRequest        Asks for a certificate. It is issued after the request has been approved.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          CertificateSigningRequestSpec
  status                         CertificateSigningRequestStatus
CertificateSigningRequestSpec
  request!                       base64                The certificate request in PEM, base64 encoded. Cannot be
                                                       changed.
  signerName                     string                The signer, such as kubernetes.io/kube-apiserver-client.
  usages                         [string]              What the certificate is for, such as client auth or server auth.
  expirationSeconds              int                   How long the certificate should be valid, at least 600 seconds.
  username                       string                The user that created the request. Set by the server.
  uid                            string                The uid of that user. Set by the server.
  groups                         [string]              The groups of that user. Set by the server.
  extra                          {[string]}            More data about that user. Set by the server.
CertificateSigningRequestStatus
  conditions                     [CertificateSigningRequestCondition] by type
                                                       Whether the request is approved, denied or failed.
  certificate                    base64                The certificate in PEM, base64 encoded, after it was issued.
CertificateSigningRequestCondition
  type!                          string                Approved, Denied or Failed.
  status!                        False|True|Unknown    Always True for these types.
  reason                         string                The cause as one CamelCase word.
  message                        string                The cause, for people.
  lastUpdateTime                 time                  When the condition was last written.
  lastTransitionTime             time                  When `status` last changed.

ClusterTrustBundle               Certificates of authorities, for the whole cluster to read.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ClusterTrustBundleSpec
ClusterTrustBundleSpec
  signerName                     string                The signer that they belong to. With colons for slashes, it
                                                       begins the bundle's name.
  trustBundle!                   string                The certificates, as PEM.

PodCertificateRequest            Asks a signer for a pod's certificate. The kubelets of this cluster create none.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          PodCertificateRequestSpec
  status                         PodCertificateRequestStatus
PodCertificateRequestSpec
  signerName!                    string                The signer.
  podName!                       dns-subdomain         The name of the pod.
  podUID!                        string                The uid of the pod.
  serviceAccountName!            dns-subdomain         The name of its ServiceAccount.
  serviceAccountUID!             string                The uid of its ServiceAccount.
  nodeName!                      dns-subdomain         The name of its node.
  nodeUID!                       string                The uid of its node.
  maxExpirationSeconds           int(3600..7862400) = 86400  The longest that the certificate may be valid.
  unverifiedUserAnnotations      {string}              Wishes of the pod's author, for the signer.
  stubPKCS10Request!             base64                A request in DER that carries the public key.
PodCertificateRequestStatus
  conditions                     [Condition] by type   Whether it is issued, denied or has failed.
  certificateChain               string                The certificates, as PEM.
  notBefore                      time                  When the certificate becomes valid.
  beginRefreshAt                 time                  When to ask for the next one.
  notAfter                       time                  When the certificate expires.
"""
