#!/usr/bin/env bash
# Records the data directories and backup locations of a release in test/golden/stored-data. `npm run pin-release` runs it.
# The checkout writes them, unless VERSION is already pinned: then the build of test/suites/external/released.sh must be on the PATH.
# Usage: tools/release/record-stored-data.sh VERSION
set -euo pipefail
version=${1:?usage: tools/release/record-stored-data.sh VERSION}
cd "$(dirname "$0")/../.."
# With CI=true, a missing program fails the recording instead of skipping it.
CI=true RECORD_RELEASE=$version npx vitest run --project interop test/suites/interop/storage/stored-data -t 'is recorded'
