"""The cluster's name server, which runs in the pods of the Deployment kube-dns."""
