"""The group node.k8s.io: container runtimes. (The kind Node is in the core group.)"""
