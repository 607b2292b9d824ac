# Runs the guide for the jury in a contest whose problem `sum` has a wrong testcase.
GAVEL_KEY=$(gavel admin key add --role operator --data "$DATA")
export GAVEL_KEY
api() { curl -sS --fail-with-body -H "Authorization: Bearer $GAVEL_KEY" "$GAVEL_URL/api/v1/$1" "${@:2}"; }

echo 41 >sum/data/secret/01.ans
gavel problem upload sum
echo 42 >sum/data/secret/01.ans
CONTEST=$(gavel contest create --name Jury --problems sum --start 2047-01-09T09:00:00Z --duration 5h)
api "contests/$CONTEST/teams" -H 'Content-Type: application/json' -d '{"id": "otters"}'
gavel contest start "$CONTEST"
# The verdict is WA.
gavel submit --watch --contest "$CONTEST" --team otters --problem sum sum/submissions/accepted/sum.py ||
  [ $? = 1 ]
SUBMISSION=$(api "submissions?contest=$CONTEST&verdict=WA" | jq -er '.submissions[0].id')

# The reader copies two ids from the output.
gavel() {
  command gavel "$@" | tee printed
  case "$1 $2" in
    'decide pause') DECISION=$(awk '/sum: paused/ { print $2 }' printed) ;;
    'rejudge start') REJUDGING=$(sed -n 's/.*gavel rejudge apply //p' printed) ;;
  esac
}

guide

twice() { for _ in 1 2; do api "$1" | jq -r "$2"; done | xargs; }
echo "solved: $(twice "contests/$CONTEST/scoreboard" '.rows[0].numSolved')"
echo "verdicts: $(twice "submissions/$SUBMISSION" .verdict)"
