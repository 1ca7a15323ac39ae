#!/usr/bin/env bash
# Runs shellcheck on the shell code that users run: the launchers, the package scripts and the chart's scripts.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
code=0
# SC2016 reports a dollar sign in single quotes, which these scripts use for text that another program expands.
check() { shellcheck --external-sources --source-path=SCRIPTDIR:bin --exclude=SC2016 "$@" || code=1; }

# Only these lines of the launchers are shell code; the rest is JavaScript.
check --shell=sh <(grep "^':' //;" bin/etcd)
check --shell=sh <(grep "^':' //;" bin/etcdctl)
check --shell=sh bin/*.sh tools/package/archive/*.sh tools/package/debian/{post*,pre*,*.sh} \
  examples/helm/etcd-server/files/start-member.sh
# The image's other scripts share variables, so they are checked where they are sourced.
check --shell=sh --check-sourced examples/image/{entrypoint,launcher}
check --shell=bash tools/debian-package.sh tools/package/name-node.sh \
  examples/helm/etcd-server/files/{prepare-release,test-cluster}.sh
exit "$code"
