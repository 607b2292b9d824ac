#!/usr/bin/env bash
# Sourced by the tests of the guides to races and apps. Provides what they list as prerequisites,
# with a mock model, and then runs their steps.
umask 022
chmod 755 .
unset GAVEL_URL
read -r model < <(python3 "$REPOSITORY/testdata/builders/model.py")
install -D "$REPOSITORY/testdata/builders/agent.py" tools/claude
echo made-up >key
cat >gavel.toml <<END
[apps]
model_url = "http://127.0.0.1:$model/v1"
model = "mock"
[workspaces]
tools = ["tools"]
repositories = ["shop"]
[[workspaces.secrets]]
name = "claude"
url = "http://127.0.0.1:$model"
header = "x-api-key"
file = "key"
END
git init -q shop
echo 'int main() {}' >shop/shop.c
printf 'shop:\ntest: shop\n\t./shop\n' >shop/Makefile
git -C shop add .
git -C shop -c user.name=a -c user.email=a commit -qm one
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
export REPO=$PWD/shop GAVEL_URL=http://127.0.0.1:$port no_proxy=127.0.0.1,localhost

start() {
  gavel serve --listen "127.0.0.1:$port" --data "$DATA" >>server.log 2>&1 &
  server=$!
  until curl -sfo /dev/null "$GAVEL_URL/readyz"; do kill -0 "$server" && sleep 0.1; done
}
stop() { kill "$server" && wait "$server"; }
sudo() { [ "$*" = "systemctl restart gavel" ] && stop && start; }

start
trap stop EXIT
guide
