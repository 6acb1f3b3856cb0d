"""What controllers, kubelets and proxies promise."""
