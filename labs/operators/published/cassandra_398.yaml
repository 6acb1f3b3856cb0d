{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 1}}
---
expect: {status: {ready: 1}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {size: 0}}
---
expect: {status: {ready: 0}}
