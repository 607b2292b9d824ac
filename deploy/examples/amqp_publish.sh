#!/usr/bin/env bash
# Submits a Python program for the problem hello and prints the verdict. Needs Debian's amqp-tools
# and jq.
#
# These tools cannot set `user_id`, so only a server without accounts accepts the request. They have
# no message ID or publisher confirms either. The request is therefore a CloudEvent, which has its
# own ID, and the reply `submission.accepted.v1` confirms it. If that reply does not arrive, publish
# the same event again: duplicates are harmless. The reply queue is named by a UUID, which every
# producer may declare.
set -euo pipefail
url=${AMQP_URL:-amqp://guest:guest@localhost:5672/%2f}
id=$(cat /proc/sys/kernel/random/uuid)
replies=$(cat /proc/sys/kernel/random/uuid)

amqp-declare-queue --url "$url" -q "$replies" -d >/dev/null
trap 'amqp-delete-queue --url "$url" -q "$replies" >/dev/null' EXIT
jq -n --arg id "$id" --rawfile source "$1" '{specversion: "1.0", type: "submission.create.v1", source: "/amqp-publish", $id,
  data: {problem: "hello", language: "python3", $source}}' |
  amqp-publish --url "$url" -e "${GAVEL_INTAKE:-gavel.v1.intake}" -r submit.shell -p -C application/cloudevents+json -t "$replies"

while reply=$(timeout 60 amqp-consume --url "$url" -q "$replies" -c 1 cat); do
  case $(jq -r .status <<<"$reply") in
    rejected) jq -r '"rejected: " + .error.detail' <<<"$reply" >&2 && exit 1 ;;
    done) jq -r .verdict <<<"$reply" && [ "$(jq -r .verdict <<<"$reply")" = AC ] && exit || exit 1 ;;
  esac
done
echo "no reply in a minute" >&2
exit 1
