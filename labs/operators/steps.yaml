{apiVersion: example.com/v1, kind: Pool, metadata: {name: blue}, spec: {size: 1}}
---
expect: {status: {size: 1}}
---
{apiVersion: example.com/v1, kind: Pool, metadata: {name: blue}, spec: {size: 2}}
---
expect: {status: {size: 2}}
---
delete: {apiVersion: example.com/v1, kind: Pool, metadata: {name: blue}}
