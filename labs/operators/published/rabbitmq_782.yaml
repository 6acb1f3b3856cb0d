{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {storage: 1Gi}}
---
expect: {status: {storage: 1Gi}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {storage: 2Gi}}
---
expect: {status: {storage: 2Gi}}
