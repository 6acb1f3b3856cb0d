# Without `objects` or -f, the cluster gets a DaemonSet and two Deployments, of which one is pinned to a node.
capstan: 1
name: timers
title: Grace periods and tolerations under drawn faults
nemesis: {themes: [timers]}
