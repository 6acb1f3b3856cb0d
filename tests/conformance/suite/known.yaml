# The tests that are known to fail, by their numbers in tests.tsv. A run fails if one of them passes.
capstan:
  - tests: [54]
    reason: Server-side apply accepts an unknown field in the metadata of a resource that is embedded in a custom one.
  - tests: [161]
    reason: The OpenID document names the keys at the apiserver's address in 127/8, which a pod of the network `private` does not reach.
  - tests: [181]
    reason: The gitCommit of /version is empty.
  - tests: [280, 281, 282, 283, 284, 285]
    reason: A container has no cgroup of its own, so it does not find its CPU and memory limits there.
# These fail on the control plane of Kubernetes 1.34.
control:
  - tests: [63, 64, 65, 66]
    reason: Release 1.34 does not serve MutatingAdmissionPolicy in v1.
