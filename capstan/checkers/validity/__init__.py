"""Whether a run has tested what its checks judge. These make a verdict unknown, or add its lines "Not tested"."""
