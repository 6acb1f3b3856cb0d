# Each seed draws the members, which of them pull, whether failover is on, and the policies of an application.
capstan: 1
name: federation
title: A federation under drawn faults
nemesis: {federation: true}
