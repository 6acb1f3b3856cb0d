{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {tls: true}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {tls: false}}
---
{apiVersion: example.com/v1, kind: Database, metadata: {name: db}, spec: {tls: true}}
