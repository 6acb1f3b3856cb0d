{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 1, replicationFactor: 1}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 2, replicationFactor: 2}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 1, replicationFactor: 2}}
