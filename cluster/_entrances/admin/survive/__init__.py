"""Carries out `cluster._experiments.survival` for the command line, the Python API and the live page.

sources    reads manifests, a kustomize folder or a Helm chart
folders    lists the files in a folder, and what is not entered
standing   reads the application of a running cluster
world      chooses between real containers and the simulator, and the pod network
workers    the processes that run the trials side by side
worker     one of these processes
request    the whole job, from the user's arguments to the files of the answer
answer     what that job returns, with its HTML for a notebook
background that job for a running cluster, called from an event loop
"""
