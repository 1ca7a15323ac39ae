// Goal: the examples in docs/develop/client.md are correct. Method: run them unchanged except for
// the member's address, from files inside the package, where Node.js resolves the package by its
// own name.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startMember, type TestMember } from '../../../client/test-member.js'
import { examplesOf } from '../../../docs/examples.js'
import { ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'

const EXAMPLE_ADDRESS = '127.0.0.1:2379'

describeWith(['daemon'], 'the client manual', () => {
  let member: TestMember
  beforeAll(async () => {
    const peerUrl = `http://127.0.0.1:${await freePort()}`
    member = await startMember({
      name: 'default',
      listenPeerUrls: [peerUrl],
      initialAdvertisePeerUrls: [peerUrl],
      initialCluster: `default=${peerUrl}`,
    })
  })
  afterAll(() => member.stop())

  test('has examples that run and print the documented output', async () => {
    mkdirSync(join(ROOT, '.tmp'), { recursive: true })
    const directory = mkdtempSync(join(ROOT, '.tmp', 'client-'))
    const { host } = new URL(member.url)
    const run = async (code: string): Promise<string> => {
      writeFileSync(join(directory, 'example.mjs'), code.replaceAll(EXAMPLE_ADDRESS, host))
      const child = spawn(process.execPath, ['example.mjs'], {
        cwd: directory,
        stdio: ['ignore', 'pipe', 'inherit'],
        timeout: 60_000,
      })
      const [out, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'exit')])
      // The process exits by itself, so no handle is left open.
      expect(exitCode).toBe(0)
      return out
    }
    try {
      for (const { line, code, printed } of examplesOf('docs/develop/client.md'))
        expect([line, await run(code)]).toEqual([line, printed])
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})
