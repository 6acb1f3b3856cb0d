{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 1}}
---
delete: {apiVersion: example.com/v1, kind: Database, metadata: {name: db}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 1}}
