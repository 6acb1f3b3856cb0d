# The places that need real processes, charts or a federation. It is read, and never run.
capstan: 1
worlds: [proc]
cluster:
  profile: fast
  charts: [{chart: ., release: shop, values: {auth: {password: Zq7mark-chart}}}]
  objects: [app.yaml]
  members:
    east:
      labels: {password: Zq7mark-label}
      objects: [{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {login: Zq7mark-member}}]
workloads:
- {type: command, options: {command: [probe, --password, Zq7mark-command]}}
- type: register
  cluster: east
  client: {command: [client, --token=Zq7mark-client], env: {DB_PASSWORD: Zq7mark-client-variable}}
  generator: [generate, --password, Zq7mark-generator]
timeline:
- cluster: east
  http:
    targets: pod:web
    phase: request
    ifRequestHeaders: {Authorization: Zq7mark-if-request}
    setHeaders: {Cookie: Zq7mark-set-header}
    addHeaders: {X-Token: [Zq7mark-add-header]}
    setQuery: {token: Zq7mark-set-query}
    addQuery: {token: Zq7mark-add-query}
    mergeJson: {password: Zq7mark-merge}
- cluster: east
  http: {targets: pod:web, ifResponseHeaders: {Set-Cookie: Zq7mark-if-response}, body: password=Zq7mark-body}
checks:
- own: {name: mine, run: [judge, --password, Zq7mark-check]}
