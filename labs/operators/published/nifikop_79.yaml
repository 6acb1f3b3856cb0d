{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 1}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 0}}
