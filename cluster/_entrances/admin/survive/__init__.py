"""Carries out `cluster._experiments.survival` for the command line, the Python API and the live page.

sources        reads the application from the paths that the user names
folders        lists the files in a folder, and what is not entered
installations  finds the charts, kustomize folders and plain manifests among these files
choice         takes a set of these installations that fit together
likeness       decides whether two installations are variants of one application
manifest_files reads one file, and tells manifests from templates, patches and other tools' YAML
charts         renders a Helm chart as `helm install` does
kustomizations finds what a kustomize folder includes, and renders it
rendering      runs helm or kubectl for those two
exported       turns objects that a cluster has returned into manifests
left_out       the account of what was read and what was not, and its notes
origins        finds the line of a rendered field among the files of a kustomize folder
settings_files reads survive.yaml, and an earlier answer
arguments      checks the user's arguments, and joins them with survive.yaml
standing       reads the application of a running cluster
world          chooses between real containers and the simulator, and the pod network
workshop       has the trials made by the pool of the hunts, or by Dask
job            one trial in a worker, with parcels to pack what it observed
cache          keeps what simulated trials observed
editor         drafts one diff of the user's files, and reads the application from it again
drafts         the user's files as that diff would leave them, with yaml_edits to change a text
hunks          the hunks of that diff, without secret lines as their context
mend_files     puts patches into plain manifests
mend_overlay   puts patches into a kustomize folder
mend_chart     turns patches into values of a chart, with chart_values to list these
output_filter  keeps secret values out of the answer, the errors and the files
answer_folder  makes the folder of an answer, and tells its files from the user's
answer_files   writes the answer into its folder
request        the whole job, from the user's arguments to the files of the answer
answer         what that job returns, with its HTML for a notebook
background     that job for a running cluster, called from an event loop
"""
