// Goal: `etcdctl doctor -w json` keeps its stable fields, and the manual lists all of them. Method:
// examine a member that has backups and a learner that never starts, so that every field appears.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { startMember } from '../../client/test-member.js'
import { RecordedConsole } from './recorded-console.js'

/** The paths of the fields in a report, such as `members[].name`. */
function fieldsOf(report: Readonly<Record<string, unknown>>): readonly string[] {
  const paths = Object.entries(report).flatMap(([name, value]) =>
    Array.isArray(value) && typeof value[0] === 'object'
      ? value.flatMap((item) => Object.keys(item).map((field) => `${name}[].${field}`))
      : [name],
  )
  return [...new Set(paths)].sort()
}

function documentedFields(): readonly string[] {
  const page = readFileSync(
    new URL('../../../docs/reference/file-formats.md', import.meta.url),
    'utf8',
  )
  const section = page.split('\n## ').find((text) => text.startsWith('Doctor report')) ?? ''
  const firstCells = section.match(/^\| `[^|]*/gm)?.join('') ?? ''
  return [...firstCells.matchAll(/`([^`]+)`/g)].map(([, field = '']) => field).sort()
}

test('the JSON report has exactly the documented fields', async () => {
  const backupDir = mkdtempSync(join(tmpdir(), 'etcd-backups-'))
  const member = await startMember({ backupDir, backupInterval: '100ms' })
  onTestFinished(async () => {
    await member.stop()
    rmSync(backupDir, { recursive: true })
  })
  const etcdctl = async (...words: readonly string[]): Promise<string> => {
    const console = new RecordedConsole('')
    await runEtcdctl(words, { console, environment: { ETCDCTL_ENDPOINTS: member.url } })
    return console.stdout
  }
  const peerUrl = `unix://${join(backupDir, 'absent.sock')}`
  await etcdctl('member', 'add', 'absent', '--learner', '--peer-urls', peerUrl)
  await expect
    .poll(async () => fieldsOf(JSON.parse(await etcdctl('doctor', '-w', 'json'))))
    .toEqual(documentedFields())
})
