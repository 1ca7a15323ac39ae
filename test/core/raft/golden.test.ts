// Goal: pin the core's behaviour where etcd's transcripts do not cover it. Method: transcripts in
// the same format; UPDATE_GOLDEN=1 rewrites them, and the diff must be reviewed.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { staleMessage } from '../../config/golden.js'
import { playTranscript } from './conformance/datadriven.js'
import { InteractionEnvironment } from './conformance/environment.js'

const directory = fileURLToPath(new URL('../../golden/raft', import.meta.url))
const { UPDATE_GOLDEN } = process.env
const isUpdating = UPDATE_GOLDEN === '1'

describe('golden transcripts', () => {
  for (const file of readdirSync(directory).filter((entry) => entry.endsWith('.txt'))) {
    test(file, () => {
      const path = join(directory, file)
      const environment = new InteractionEnvironment()
      const played = playTranscript(readFileSync(path, 'utf8'), (command) =>
        environment.run(command),
      )
      if (isUpdating) writeFileSync(path, played.actual)
      else expect(played.differences.join('\n\n'), staleMessage(file)).toBe('')
    })
  }
})
