capstan: 1
name: store
title: The store under drawn faults
cluster: {profile: fast, only: store}
nemesis: all
