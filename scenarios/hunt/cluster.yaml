# Without `objects` or -f, the cluster gets an application with every kind of workload.
capstan: 1
name: cluster
title: A whole cluster under drawn faults
nemesis: all
