/** `npm run release-check`: runs the suites that are too long for CI. */
import { delimiter, resolve } from 'node:path'
import { releaseSeed } from '../../test/support/test-seed.mjs'
import { releaseCheck } from './runner.mjs'
import { SUITES } from './suites.mjs'

process.chdir(resolve(import.meta.dirname, '../..'))
const { env } = process
env.PATH = [resolve('.tmp/gobin'), resolve('node_modules/.bin'), env.PATH].join(delimiter)
// A test whose requirement is missing then fails instead of being skipped.
env.CI = 'true'
// A sample of a suite's cases must not be saved as a pass.
delete env.SAMPLE_CASES
env.NO_COLOR = '1'
env.TEST_SEED ||= String(releaseSeed())
// Debian's Python has grpcio and the etcd clients.
env.PYTHON ??= '/usr/bin/python3'

process.exitCode = await releaseCheck(SUITES, '.tmp/release-check', process.argv.slice(2))
