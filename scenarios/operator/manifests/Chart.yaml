apiVersion: v2
name: notes
description: A small operator with a custom resource, an elected leader and an admission webhook
version: 1.0.0
