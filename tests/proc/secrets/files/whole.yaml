# The places that a simulated run can use.
capstan: 1
title: logs in with password=Zq7mark-title
teaches: it has token=Zq7mark-teaches
cluster:
  profile: fast
  masters: 1
  workers: 1
  add:
    teller: {run: hosts.py:tell, at: masters, args: {password: Zq7mark-argument, db: {apiKey: Zq7mark-nested}}}
  objects:
  - app.yaml
  - {apiVersion: v1, kind: Secret, metadata: {name: inline}, stringData: {login: Zq7mark-inline}}
workload:
  type: http
  clients: 1
  rate: 1
  options:
    service: web
    path: /?token=Zq7mark-path
    headers: {Authorization: Bearer Zq7mark-header}
    secretHeaders: {X-Login: "${TOKEN}"}
standIns: [nginx]
warmUp:
- apply: {object: {apiVersion: v1, kind: Secret, metadata: {name: warm}, stringData: {login: Zq7mark-warm-up}}}
timeline:
- apply: {object: {apiVersion: v1, kind: Secret, metadata: {name: later}, stringData: {login: Zq7mark-apply}}}
- patch: {object: secret/later, patch: {stringData: {other: Zq7mark-patch}}}
- apply:
    object:
      apiVersion: v1
      kind: Pod
      metadata: {name: later}
      spec: {containers: [{name: a, image: nginx, env: [{name: LOGIN, value: Zq7literal-apply}]}]}
- apply: {object: {apiVersion: v1, kind: ConfigMap, metadata: {name: later}, data: {login: Zq7literal-setting}}}
- say: now with password=Zq7mark-say
- {name: password=Zq7mark-name, pause: scheduler-0, for: 500ms}
duration: 2s
settle: 1s
checks:
- own: {name: mine, run: hosts.py:judge, objects: [Pod]}
  because: of password=Zq7mark-because
controls:
- name: other
  env: {DB_PASSWORD: Zq7mark-control-variable}
  objects: [{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {login: Zq7mark-control}}]
