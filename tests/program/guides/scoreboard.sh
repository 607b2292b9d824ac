# Runs the guide to a live scoreboard, with its client in the background.
cp "$REPOSITORY/deploy/examples/scoreboard_client.mjs" .
ln -s "$REPOSITORY/testdata" .

# shows_solved DESCRIPTOR COUNT: reads a client's tables until the team has solved this many.
shows_solved() {
  local line='' row="Overflowing Otters[^0-9]+$2 "
  until [[ $line =~ $row ]]; do
    read -r -u "$1" line
    echo "$line"
  done
}

# Starts two clients, so that a load balancer connects one to each gateway.
node() {
  exec 3< <(command node "$@") 4< <(command node "$@")
  shows_solved 3 0
  shows_solved 4 0
}

guide

shows_solved 3 1
shows_solved 4 1
rm etag
poll() {
  curl -s --compressed --etag-compare etag --etag-save etag -o board.json -w '%{http_code}' \
    "$GAVEL_URL/api/v1/contests/demo/scoreboard?to=50"
}
echo "polled: $(poll) $(poll) $(poll)"
