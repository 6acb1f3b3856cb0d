{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {banner: old}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {banner: new}}
