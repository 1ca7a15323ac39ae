// Goal: etcd's end-to-end suite passes only if all of its failures are listed. Method: the shell function that applies the list
// reads result lines in Go's format.
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { expect, test } from 'vitest'

const cwd = resolve(import.meta.dirname, '../..')
const SCRIPT =
  '. test/suites/external/e2e-known-failures.sh; known_failure "$1" "$2" "$3" <(echo "$4")'
const LIVEZ = 'TestHTTPLivezReadyzHandler'

test.runIf(process.platform === 'linux').each([
  ['expected', '3.7', ['TestAuthority'], true],
  ['expected', '3.7', ['TestAuthority', 'TestAuthority/one'], true],
  ['expected', '3.7', ['TestLeaseRevoke_IgnoreOldLeader'], true],
  ['expected', '3.7', ['TestAuthorityOther'], false],
  ['expected', '3.7', [LIVEZ, `${LIVEZ}/corrupt`, `${LIVEZ}/raft_loop_deadlock`], true],
  ['expected', '3.7', [LIVEZ, `${LIVEZ}/no_failures`, `${LIVEZ}/corrupt`], false],
  ['expected', '3.7', [LIVEZ], false],
  ['expected', '3.5', ['TestCtlV3Version'], true],
  ['expected', '3.7', ['TestCtlV3Version'], false],
  ['expected', '3.7', ['TestCtlV3Lock'], false],
  ['timing', '3.7', ['TestCtlV3Lock'], true],
])('kind %s in suite %s covers the failures %j: %s', (kind, version, names, isCovered) => {
  const log = names.map((name, at) => `${at === 0 ? '' : '    '}--- FAIL: ${name} (1.00s)`)
  const args = ['-euc', SCRIPT, 'test', kind, version, names[0] ?? '', log.join('\n')]
  const { status, stdout } = spawnSync('bash', args, { cwd, encoding: 'utf8' })
  expect([status, stdout !== '']).toEqual([isCovered ? 0 : 1, isCovered])
})
