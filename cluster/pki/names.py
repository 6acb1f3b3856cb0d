"""The names of the certificates that an apiserver uses for its own calls. They are kubeadm's."""

CA = "ca"
KUBELET_CLIENT = "apiserver-kubelet-client"
FRONT_PROXY_CA, FRONT_PROXY_CLIENT = "front-proxy-ca", "front-proxy-client"
"""Aggregated servers accept users' identities from this client. It has an authority of its own, so that no
CertificateSigningRequest can yield such a certificate."""
