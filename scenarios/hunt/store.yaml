capstan: 1
name: store
title: The store under drawn faults
cluster: {only: store}
nemesis: all
