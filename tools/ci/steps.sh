# The step runner of .ci/run. Source it in the root of the repository, with two variables set:
#   REPORTS        absolute path of the directory for outcomes, logs and vitest reports; it is emptied
#   LIMIT_SECONDS  time limit for all steps together

readonly REPORTERS=(--reporter=default --reporter=json --reporter=./tools/ci/unhandled-reporter.mjs)
readonly STARTED=$SECONDS
rm -rf "$REPORTS"
mkdir -p "$REPORTS"
touch "$REPORTS/steps.tsv" "$REPORTS/times.txt"

# The seed is derived from the commit. It is fixed here, so that all steps use the same one.
TEST_SEED=$(node -e 'import("./test/support/test-seed.mjs").then(({ testSeed }) => console.log(String(testSeed())))') || {
  echo '0 passed, 1 failed, 0 skipped'
  exit 1
}
export TEST_SEED
echo "=== TEST_SEED=$TEST_SEED"

# The process group of the step that this shell is waiting for.
group=''
priority=normal
# The process ids of the background steps, by name.
declare -A pending=()
# The vitest arguments that exclude the files which `sample_files` has omitted.
EXCLUDES=()

kill_group() {
  [ -z "$group" ] || kill -KILL -- "-$group" 2>/dev/null
  group=''
}
# Each background job kills the process group of its own step when it gets SIGTERM.
trap 'kill_group; kill $(jobs -pr) 2>/dev/null; wait' EXIT
trap 'exit 130' INT TERM

# record NAME OUTCOME: adds a step to the summary. OUTCOME is `passed`, `skipped: REASON`, `omitted: REASON` or `failed: REASON`.
record() {
  [ "$2" = passed ] || echo "=== $1 $2"
  printf '%s\t%s\n' "$1" "$2" >>"$REPORTS/steps.tsv"
}

# record_exit NAME CODE
record_exit() {
  if [ "$2" -eq 0 ]; then record "$1" passed; else record "$1" "failed: exit code $2"; fi
}

# skip NAME REASON: a check that cannot run here.
skip() { record "$1" "skipped: $2"; }

# omit NAME REASON: a check that is left out to save time.
omit() { record "$1" "omitted: $2"; }

# sample_files N FILE...: keeps every Nth file, at an offset that the test seed chooses. Omits the others, and adds them to EXCLUDES.
sample_files() {
  local file position=$TEST_SEED
  for file in "${@:2}"; do
    ((position++ % $1 == 0)) && continue
    omit "$file" 'too slow for CI'
    EXCLUDES+=("--exclude=$file")
  done
}

# setup NAME COMMAND...: runs a command in this session, where sudo can ask for a password.
setup() {
  echo "=== $1"
  tools/ci/timed.sh "$REPORTS/times.txt" normal "$@"
  record_exit "$1" $?
}

# step NAME COMMAND...: runs a command within the remaining time, and then kills what is left of its process group.
step() {
  local name=$1 left=$((LIMIT_SECONDS - (SECONDS - STARTED))) code
  if [ "$left" -le 0 ]; then
    record "$name" 'failed: no time left'
    return
  fi
  echo "=== $name ($left s left)"
  # Without job control a background command is no group leader, so setsid does not fork and $! is the id of the new group.
  setsid timeout --kill-after=10 "$left" tools/ci/timed.sh "$REPORTS/times.txt" "$priority" "$@" &
  group=$!
  wait "$group"
  code=$?
  kill_group
  record_exit "$name" "$code"
}

# suite NAME ARGUMENT...: a step that runs vitest and writes a JSON report for the summary.
suite() {
  step "$1" npx vitest run "${@:2}" "${REPORTERS[@]}" --outputFile.json="$REPORTS/$1.json"
}

# background step|suite NAME ...: starts a step and continues. `wait_for` or `finish` prints its output.
background() {
  (
    trap 'kill_group; exit 143' TERM
    "$@"
  ) >"$REPORTS/$2.log" 2>&1 &
  pending[$2]=$!
}

# low_priority step|suite NAME ...: a background step that gets only the CPU time that the other steps leave.
low_priority() {
  local priority=low
  background "$@"
}

# wait_for NAME...: waits for background steps and prints their output.
wait_for() {
  local name
  for name in "$@"; do
    wait "${pending[$name]}"
    unset "pending[$name]"
    cat "$REPORTS/$name.log"
    grep -q "^$name"$'\t' "$REPORTS/steps.tsv" || record "$name" 'failed: killed before it recorded an outcome'
  done
}

# Waits for the remaining background steps, prints the summary and exits with its code.
finish() {
  wait_for "${!pending[@]}"
  echo "$((SECONDS - STARTED)) s in total" >>"$REPORTS/times.txt"
  node tools/ci/summary.mjs "$REPORTS"
  exit
}

# A shallow clone may lack the commits of the earlier releases.
has_release_commits() {
  local commit
  for commit in $(awk '/^[0-9]/ { print $2 }' test/suites/release/releases.txt); do
    git cat-file -e "$commit^{commit}" 2>/dev/null || return 1
  done
}
