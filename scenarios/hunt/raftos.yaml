capstan: 1
name: raftos
title: The repaired raftos under drawn faults
cluster: {profile: fast, only: store, engine: raftos-repaired}
nemesis: all
