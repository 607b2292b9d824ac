# Runs the guide to a live scoreboard, with its two programs in the background.
cp "$REPOSITORY/deploy/examples/scoreboard_client.mjs" .

# shows_solved DESCRIPTOR COUNT: reads a client's tables until the team has solved this many.
shows_solved() {
  local line='' row="Overflowing Otters[^0-9]+$2 "
  until [[ $line =~ $row ]]; do
    read -r -u "$1" line
    echo "$line"
  done
}

# Starts each program twice, so that a load balancer connects it to both gateways.
node() {
  local program client
  for program in board.mjs client.mjs; do
    for _ in 1 2; do
      exec {client}< <(command node "${@/board.mjs/$program}")
      clients+=("$client")
      shows_solved "$client" 0
    done
  done
}

clients=()
guide

[ "${#clients[@]}" = 4 ]
for client in "${clients[@]}"; do shows_solved "$client" 1; done
rm etag
poll() {
  curl -s --compressed --etag-compare etag --etag-save etag -o board.json -w '%{http_code}' \
    "$GAVEL_URL/api/v1/contests/demo/scoreboard?to=50"
}
echo "polled: $(poll) $(poll) $(poll)"
