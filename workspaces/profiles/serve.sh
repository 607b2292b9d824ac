# Starts the app in the current directory on $PORT.
# shellcheck shell=sh
if [ -f start.sh ]; then exec bash start.sh; fi
if [ -f app.py ]; then exec python3 app.py; fi
if [ -f server.js ]; then exec node server.js; fi
if grep -qs '"start"' package.json; then exec npm start; fi
exec python3 /tmp/gavel/serve.py
