// Goal: the Raft core prints the same output as etcd-io/raft at every step. Method: replay that
// project's test transcripts, which are kept outside the repository.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { goModuleDirectory } from '../../../support/go-module.js'
import { createConfChangeDriver } from './confchange-driver.js'
import { type Command, playTranscript } from './datadriven.js'
import { InteractionEnvironment } from './environment.js'
import { runQuorumCommand } from './quorum-driver.js'

/** A checkout of etcd-io/raft, or its Go module. docs/internals/testing.md says how to get it. */
const { RAFT_TRANSCRIPTS = goModuleDirectory('go.etcd.io/raft/v3@v3.7.0') ?? '' } = process.env

function directoryOf(name: string): string {
  return join(RAFT_TRANSCRIPTS, name === 'interaction' ? '' : name, 'testdata')
}

const drivers: Readonly<Record<string, () => (command: Command) => string>> = {
  interaction: () => {
    const environment = new InteractionEnvironment()
    return (command) => environment.run(command)
  },
  quorum: () => runQuorumCommand,
  confchange: createConfChangeDriver,
}

for (const [name, createDriver] of Object.entries(drivers)) {
  const path = directoryOf(name)
  describe(`conformance: ${name}`, () => {
    if (!RAFT_TRANSCRIPTS) {
      test.skip('needs the transcripts of etcd-io/raft; set RAFT_TRANSCRIPTS', () => undefined)
      return
    }
    for (const file of readdirSync(path).filter((entry) => entry.endsWith('.txt'))) {
      test(file, () => {
        const text = readFileSync(join(path, file), 'utf8')
        const { differences } = playTranscript(text, createDriver())
        expect(differences.join('\n\n')).toBe('')
      })
    }
  })
}
