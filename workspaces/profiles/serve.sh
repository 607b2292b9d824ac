# Starts the app in the current directory on $PORT.
# shellcheck shell=sh
if [ -f start.sh ]; then exec bash start.sh; fi
if command -v python3 >/dev/null; then
  for file in Procfile Dockerfile render.yaml package.json ./*.py ./*/*.py; do
    if [ -f "$file" ]; then exec python3 /tmp/gavel/app_launcher.py; fi
  done
fi
if grep -qs '^web:' Procfile; then
  exec sh -ec "$([ -n "${GAVEL_RELEASED:-}" ] || sed -n 's/^release://p' Procfile; sed -n 's/^web://p' Procfile)"
fi
if grep -qs '"start"' package.json; then exec npm start; fi
if [ -f server.js ]; then exec node server.js; fi
exec python3 /tmp/gavel/app_static.py
