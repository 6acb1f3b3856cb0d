"""A pretend cloud: instances, routes and load balancers, behind an API that can be slow, refuse or lie."""
