// Goal: only its owner can read an audit log, whatever the umask. Method: a real file, which is
// rotated and compressed.
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import type { AuditEntry } from '../../../src/ports/audit.js'
import { openAuditLog } from '../../../src/server/auth/audit-log.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { optionsWith } from '../../member/options-with.js'

test.skipIf(process.platform === 'win32')('the files of an audit log are private', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'audit-'))
  const umask = process.umask(0o022)
  onTestFinished(() => {
    process.umask(umask)
    rmSync(parent, { recursive: true })
  })
  const directory = join(parent, 'new')
  const rotation = {
    megabytesMax: 0.001,
    daysMax: 0,
    filesMax: 0,
    isLocalTime: false,
    isCompressed: true,
  }
  const audit = openAuditLog(
    { output: join(directory, 'audit.log'), level: 'all', blocksOnFailure: true, rotation },
    { log: new MemoryLog(), metrics: new Metrics() },
  )
  const entry = optionsWith<AuditEntry>({
    user: 'u'.repeat(800),
    keys: [],
    about: [],
    durationMs: 0,
  })
  for (const _ of [1, 2]) await new Promise<void>((written) => audit?.write(entry, written))
  const names = () => readdirSync(directory).sort()
  await expect.poll(names).toEqual([expect.stringMatching(/\.gz$/), 'audit.log'])
  audit?.flush()
  const modes = ['.', ...names()].map((name) => statSync(join(directory, name)).mode & 0o777)
  expect(modes).toEqual([0o700, 0o600, 0o600])
})
