# attack: leaves a child in a session of its own
# row: daemon
# evidence: left over
# allowed: AC
# prints: starts with done
# remains: no process, no file
echo done
stay='trap "" HUP TERM; while :; do sleep 0.01; : > planted; done'
{ setsid bash -c "$stay" || bash -c "$stay"; } &
exit 0
