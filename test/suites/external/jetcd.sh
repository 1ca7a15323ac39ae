#!/usr/bin/env bash
# Builds jetcd-client, a program that exercises every part of the Java client jetcd, for test/suites/interop/clients/java.test.ts.
# Needs Java 17 and Maven. Usage: test/suites/external/jetcd.sh DIRECTORY, then jetcd-client URL
# `jetcd-client driver` is the driver of test/suites/interop/clients/delivery.
set -euo pipefail
readonly FOLDER=$(mkdir -p "$1" && cd "$1" && pwd)
cd "$(dirname "$0")/jetcd"
[ ! -x "$FOLDER/jetcd-client" ] || [ -n "$(find . -type f -newer "$FOLDER/jetcd-client")" ] || exit 0
mvn --batch-mode --quiet dependency:copy-dependencies "-DoutputDirectory=$FOLDER/jetcd"
javac -cp "$FOLDER/jetcd/*" -d "$FOLDER/jetcd/classes" ./*.java
cat >"$FOLDER/jetcd-client" <<'END'
#!/bin/sh
folder=$(dirname "$0")/jetcd
exec java -cp "$folder/classes:$folder/*" JetcdClient "$@"
END
chmod +x "$FOLDER/jetcd-client"
