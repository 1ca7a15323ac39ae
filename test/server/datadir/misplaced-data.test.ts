// Goal: data that was copied one level too deep is noticed. Method: directories as `cp -r backup
// DIR` leaves them.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { checkForMisplacedData } from '../../../src/server/datadir/misplaced-data.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync('.tmp/misplaced-data-')
afterAll(() => rmSync(directory, { recursive: true }))

/** The warnings of a start with these flags. */
function check(name: string, ...flags: readonly string[]): readonly string[] {
  const argv = ['--data-dir', join(directory, name), ...flags]
  const outcome = parseServerConfig(argv, {}, () => new Uint8Array(0))
  if (outcome.kind !== 'run') throw new Error('the flags are refused')
  const said: string[] = []
  checkForMisplacedData(nodeDisk, outcome.config, { warn: (message) => void said.push(message) })
  return said
}

test('member data in a subdirectory is reported with its path', () => {
  mkdirSync(join(directory, 'm1/backup/member/snap'), { recursive: true })
  const problem = `data directory ${directory}/m1 has no member data, but ${directory}/m1/backup has`
  expect(() => check('m1', '--force-new-cluster')).toThrow(`${problem}: point --data-dir at`)
  expect(check('m1')).toEqual([`${problem}; starting a new member`])
  mkdirSync(join(directory, 'm1/member/snap'), { recursive: true })
  expect(check('m1', '--force-new-cluster')).toEqual([])
  mkdirSync(join(directory, 'm2/lost+found'), { recursive: true })
  writeFileSync(join(directory, 'm2/server.crt'), '')
  expect([check('m2', '--force-new-cluster'), check('none')]).toEqual([[], []])
})
