# Three nodes of Erlang. Each names itself after its address on eth0, and finds the others through a headless Service.
apiVersion: v1
kind: ConfigMap
metadata:
  name: erlang
data:
  node.escript: |
    #!/usr/bin/env escript
    %%! -setcookie example +S 1 +sbwt none -kernel inet_dist_listen_min 9100
    main([Service]) ->
        {ok, Interfaces} = inet:getifaddrs(),
        {"eth0", Options} = lists:keyfind("eth0", 1, Interfaces),
        [Address | _] = [Each || {addr, {_, _, _, _} = Each} <- Options],
        os:cmd("epmd -daemon"),
        {ok, _} = net_kernel:start(name(Address), #{name_domain => longnames, net_ticktime => 12}),
        io:format("started as ~s~n", [node()]),
        serve(Service).

    name(Address) -> list_to_atom("app@" ++ inet:ntoa(Address)).

    serve(Service) ->
        case inet:getaddrs(Service, inet) of
            {ok, Addresses} -> [spawn(net_kernel, connect_node, [name(Each)]) || Each <- Addresses];
            {error, _} -> []
        end,
        %% The leader is the process that holds this name. When two meet, one loses the name and gets a message.
        global:register_name(leader, self(), fun global:random_notify_name/3),
        Role = case global:whereis_name(leader) =:= self() of true -> leader; false -> follower end,
        ok = file:write_file("/tmp/next", io_lib:format("~s of ~b~n", [Role, 1 + length(nodes())])),
        ok = file:rename("/tmp/next", "/tmp/status"),
        receive {global_name_conflict, leader} -> io:format("met another leader~n") after 1000 -> ok end,
        serve(Service).
---
apiVersion: v1
kind: Service
metadata:
  name: erlang
spec:
  clusterIP: None
  selector: {app: erlang}
  ports:
  - {name: epmd, port: 4369}
  - {name: distribution, port: 9100}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: erlang
spec:
  replicas: 3
  selector:
    matchLabels: {app: erlang}
  template:
    metadata:
      labels: {app: erlang}
    spec:
      containers:
      - name: erlang
        image: erlang:25
        command: [escript, /app/node.escript, erlang.default.svc.cluster.local]
        ports:
        - {name: epmd, containerPort: 4369}
        - {name: distribution, containerPort: 9100}
        readinessProbe:
          exec:
            command: [cat, /tmp/status]
          periodSeconds: 2
        volumeMounts:
        - {name: app, mountPath: /app}
      volumes:
      - name: app
        configMap: {name: erlang}
