#!/usr/bin/env bash
# Runs the command of a CI step, and appends its elapsed time and CPU time to FILE. Exits with the command's code.
# Usage: tools/ci/timed.sh FILE normal|low NAME COMMAND...
file=$1 priority=$2 name=$3
shift 3
if [ "$priority" = low ]; then
  # Linux divides CPU time among sessions first, so with nice alone this session would still get half of it.
  echo 19 2>/dev/null >/proc/self/autogroup
  set -- nice -n 19 "$@"
fi
SECONDS=0
"$@"
code=$?
# Through a file, because `times` in a pipeline would report a subshell. Its second line has the times of the children.
times >"$file.$$"
awk -F '[ms ]+' -v name="$name" -v elapsed="$SECONDS" \
  'NR == 2 { printf "%d s %s, %d s of CPU time\n", elapsed, name, $1 * 60 + $2 + $3 * 60 + $4 }' "$file.$$" >>"$file"
rm -f "$file.$$"
exit "$code"
