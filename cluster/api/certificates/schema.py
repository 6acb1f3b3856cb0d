"""The fields of the group certificates.k8s.io."""

FIELDS = """
CertificateSigningRequest        Asks for a certificate. It is issued after the request has been approved.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          CertificateSigningRequestSpec = {}
  status                         CertificateSigningRequestStatus
CertificateSigningRequestSpec
  request!0                      base64                The certificate request in PEM, base64 encoded. Cannot be
                                                       changed.
  signerName!                    signer-name           The signer, such as kubernetes.io/kube-apiserver-client.
  usages!                        [ruled]               What the certificate is for, such as client auth or server auth.
  expirationSeconds              int32                 How long the certificate should be valid, at least 600 seconds.
  username                       text                  The user that created the request. Set by the server.
  uid                            text                  The uid of that user. Set by the server.
  groups                         [text]                The groups of that user. Set by the server.
  extra                          {[text]}              More data about that user. Set by the server.
CertificateSigningRequestStatus
  conditions                     [CertificateSigningRequestCondition] by type
                                                       Whether the request is approved, denied or failed.
  certificate                    base64                The certificate in PEM, base64 encoded, after it was issued.
CertificateSigningRequestCondition
  type!                          text                  Approved, Denied or Failed.
  status!                        ruled                 Always True for these types.
  reason                         text                  The cause as one CamelCase word.
  message                        text                  The cause, for people.
  lastUpdateTime                 time                  When the condition was last written.
  lastTransitionTime             time                  When `status` last changed.

ClusterTrustBundle               Certificates of authorities, for the whole cluster to read.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ClusterTrustBundleSpec
ClusterTrustBundleSpec
  signerName                     signer-name           The signer that they belong to. With colons for slashes, it
                                                       begins the bundle's name.
  trustBundle!                   text                  The certificates, as PEM.

PodCertificateRequest            Asks a signer for a pod's certificate. The kubelets of this cluster create none.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          PodCertificateRequestSpec
  status                         PodCertificateRequestStatus
PodCertificateRequestSpec
  signerName!                    signer-name           The signer.
  podName!                       dns-subdomain         The name of the pod.
  podUID!                        text                  The uid of the pod.
  serviceAccountName!            dns-subdomain         The name of its ServiceAccount.
  serviceAccountUID!             text                  The uid of its ServiceAccount.
  nodeName!                      dns-subdomain         The name of its node.
  nodeUID!                       text                  The uid of its node.
  maxExpirationSeconds           int32(3600..7862400) = 86400  The longest that the certificate may be valid.
  unverifiedUserAnnotations      {text}                Wishes of the pod's author, for the signer.
  stubPKCS10Request!             base64                A request in DER that carries the public key.
PodCertificateRequestStatus
  conditions                     [MetaCondition] by type  Whether it is issued, denied or has failed.
  certificateChain               text                  The certificates, as PEM.
  notBefore                      time                  When the certificate becomes valid.
  beginRefreshAt                 time                  When to ask for the next one.
  notAfter                       time                  When the certificate expires.
"""
