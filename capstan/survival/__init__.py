"""Answers "does my application survive?" by writing ordinary scenarios for it, and reading their runs.

Each stage imports only those before it. `command/study.py` shows the whole way.

application   what the user's objects mean, and the cluster that they get
sources       reads these objects from manifests, charts, kustomize folders and running clusters
trials        turns faults into runs, and measures their harm
causes        finds why a run has done harm
patches       tries the mends, and makes one diff of them
report        the answer, its gate and its formats
cuts          answers another question from the same parts: what each side of a partition can still do (`cap -f`)
command       takes the user's arguments through these stages
"""
