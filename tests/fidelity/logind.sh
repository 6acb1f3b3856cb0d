#!/bin/sh -e
# Plays systemd-logind for a machine's kubelet, with python-dbusmock on a bus that only this machine has.
# It returns once that is set up. When /var/lib/shutdown.wanted appears, it announces a shutdown, and creates
# /var/lib/shutdown.allowed as soon as no program holds a lock against it.
name=org.freedesktop.login1 path=/org/freedesktop/login1
call() { dbus-send --system --print-reply --dest=$name $path "$@"; }

rm -f /var/lib/shutdown.wanted /var/lib/shutdown.allowed
mkdir /run/dbus
cat >/run/dbus/bus.conf <<END
<busconfig>
  <listen>unix:path=/run/dbus/system_bus_socket</listen>
  <policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy>
</busconfig>
END
dbus-daemon --config-file=/run/dbus/bus.conf --fork
/usr/bin/python3 -m dbusmock --system --template logind >/dev/null &
longest_delay=variant:uint64:600000000
until call org.freedesktop.DBus.Mock.AddProperty string:$name.Manager string:InhibitDelayMaxUSec $longest_delay; do
    sleep 0.2
done
(
    until [ -e /var/lib/shutdown.wanted ]; do sleep 0.2; done
    dbus-send --system --type=signal $path $name.Manager.PrepareForShutdown boolean:true
    while call $name.Manager.ListInhibitors | grep -q kubelet; do sleep 0.2; done
    touch /var/lib/shutdown.allowed
) &
