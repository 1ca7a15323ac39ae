// Goal: a command inherits what it would inherit from etcd's etcdctl. Method: a shell records its
// state as the launcher does, and a command that is started with that record prints its own.
import { execFileSync } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { runChild } from '../../../../src/cmd/etcdctl/session/child-process.js'
import type { Environment } from '../../../../src/cmd/etcdctl/session/environment.js'
import { inheritanceOf } from '../../../../src/cmd/etcdctl/session/inheritance.js'

const ORIGINAL = {
  PATH: process.env.PATH,
  SHELLOPTS: 'errexit',
  IFS: ':',
  'odd.name': 'a=b\nc',
  'BASH_FUNC_job%%': '() { :; }',
}

/** The environment that the launcher gives to Node.js after `setUp`, as if to this process. */
function recorded(setUp: string): Environment {
  const script = `${setUp}; . bin/record-inheritance.sh; printf %s "$SIGHUP_IGNORED:$INHERITED_STATE"`
  const output = execFileSync('/bin/sh', ['-c', script], { env: ORIGINAL, encoding: 'utf8' })
  const [SIGHUP_IGNORED, _pid, ...fields] = output.split(':')
  return { SIGHUP_IGNORED, INHERITED_STATE: [process.pid, ...fields].join(':') }
}

describe.runIf(process.platform === 'linux')('a command', () => {
  test('inherits ignored signals, the limit of open files, descriptors and variables', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'etcdctl-child-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const output = openSync(join(directory, 'output'), 'w')
    onTestFinished(() => closeSync(output))
    const record = recorded("trap '' HUP TTOU TERM; ulimit -S -n 321; exec 7</dev/null")
    expect(inheritanceOf(record).descriptors).toContain(7)
    // This process has other descriptors than that shell.
    const INHERITED_STATE = record.INHERITED_STATE?.split(':').with(3, String(output)).join(':')
    const environment = { ...record, INHERITED_STATE }
    const files = ['status', 'limits', 'environ'].map((name) => `/proc/self/${name}`)
    const command = ['sort', '-o', `/dev/fd/${output}`, ...files]
    expect(await runChild(command, { environment, variables: (all) => all })).toBeUndefined()
    const state = readFileSync(join(directory, 'output'), 'utf8')
    expect(state).toMatch(/^SigIgn:\s+0+200001$/m)
    expect(state).toMatch(/^Max open files +321 /m)
    expect(state).toContain('odd.name=a=b')
    expect(state).toContain('SHELLOPTS=errexit\0')
    expect(state).toContain('IFS=:\0')
    expect(state).toContain('BASH_FUNC_job%%=')
    expect(state).not.toMatch(/INHERITED_STATE|SIGHUP_IGNORED/)
  })

  test("that cannot start fails with etcd's message", async () => {
    const options = { environment: { SIGHUP_IGNORED: '1' }, variables: () => ORIGINAL }
    expect(await runChild(['no-such-program'], options)).toEqual({
      text: 'exec: "no-such-program": executable file not found in $PATH',
      exitCode: undefined,
    })
  })

  test('gets nothing from the record of another process', () => {
    expect(inheritanceOf({ A: 'b', INHERITED_STATE: '0:321:2: 7:' })).toEqual({
      environment: { A: 'b' },
      ignoredSignals: [],
      openFilesMax: undefined,
      descriptors: [],
    })
  })
})
