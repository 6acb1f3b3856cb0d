# The masters are nodes, and the kubelets get a shutdownGracePeriod unless `cluster.kubelet` is given.
capstan: 1
name: machines
title: Lost masters, orderly shutdowns and failing runtimes under drawn faults
nemesis: {themes: [machines]}
