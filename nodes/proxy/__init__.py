"""The public part of kube-proxy: `table`, from which the lab on Services imports. The rest is in `nodes._proxy`."""
