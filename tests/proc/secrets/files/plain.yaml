# It runs no code of the user's, so it can be replayed.
capstan: 1
cluster: {masters: 1, workers: 1, objects: [app.yaml], profile: fast}
timeline: [{pause: scheduler-0, for: 500ms}]
duration: 6s
checks: [replicas-reached]
