"""The core group: pods, nodes, services, configuration, volumes."""
