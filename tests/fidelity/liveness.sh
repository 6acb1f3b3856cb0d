#!/bin/sh
# liveness.sh PROGRAM STARTUP_URL LIVENESS_URL
# Ends a master's program as a kubelet would, by the probes in the manifests that kubeadm 1.34 writes.
period=10 timeout=15 startup_failures=24 liveness_failures=8 grace=30
probed=
while :; do
    sleep $period &
    read -r pid <"/run/$1.pid"
    if [ "$pid" != "$probed" ]; then
        probed=$pid url=$2 left=$startup_failures
    elif curl --silent --fail --insecure --max-time $timeout --output /dev/null "$url"; then
        url=$3 left=$liveness_failures
    elif [ $((left -= 1)) = 0 ] && kill "$pid"; then
        echo "$(date +%T) $1 has failed its probe"
        timeout $grace tail --pid "$pid" --follow /dev/null || kill -KILL "$pid"
    fi
    wait
done
