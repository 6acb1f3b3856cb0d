"""The program of the pods of kube-ingress: an HTTP proxy that follows Ingresses, Gateways and HTTPRoutes."""
