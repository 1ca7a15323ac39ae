# Applies e2e-known-failures.txt to the output of a Go test. Source it in the root of the repository.

# known_failure KIND VERSION TEST LOG: prints the reason if the list covers every failure in LOG, and fails otherwise.
# For KIND `timing`, expected failures of other subtests are covered too.
known_failure() {
  local kind=$1 version=$2 failures name reason
  # A test that crashed or timed out has no result line.
  failures=$(sed -n 's/^ *--- FAIL: \([^ ]*\) .*/\1/p' "$4")
  [ -n "$failures" ] || failures=$3
  while read -r name; do
    # A test also fails when one of its subtests does.
    [[ $'\n'$failures != *$'\n'"$name"/* ]] || continue
    reason=$(listed_reason "$kind" "$version" "$name" || listed_reason expected "$version" "$name") || return 1
  done <<<"$failures"
  echo "$reason"
}

# listed_reason KIND VERSION NAME
listed_reason() {
  local kind suites tests reason patterns pattern
  while IFS='|' read -r kind suites tests reason; do
    [[ $kind = "$1 " && " $2 " = $suites ]] || continue
    read -ra patterns <<<"$tests"
    for pattern in "${patterns[@]}"; do
      if [[ $3 = $pattern || $3 = $pattern/* ]]; then
        echo "${reason# }"
        return
      fi
    done
  done <test/suites/external/e2e-known-failures.txt
  return 1
}
