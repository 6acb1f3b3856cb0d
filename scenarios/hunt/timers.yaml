# The application of hunt/cluster, with one more Deployment that is pinned to a node.
capstan: 1
name: timers
title: Grace periods and tolerations under drawn faults
nemesis: {themes: [timers]}
