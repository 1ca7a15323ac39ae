// Goal: Debian's etcdctl prints the same with our server as with etcd. Method: run one long session
// on etcd and on our member with the same ports, and hence the same ids. Output and exit codes must
// be equal, except for times, sizes, the version and random ids.

import { beforeAll, expect, test } from 'vitest'
import { describeFullRun } from '../../../support/omitted.js'
import { Cluster } from '../support/cluster.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { parts } from '../support/scenarios/etcdctl-steps.js'
import { runTranscript } from '../support/transcript.js'

describeWith(['etcd', 'etcdctl', 'daemon'], 'etcdctl on ours and on etcd', () => {
  let theirs: readonly string[] = []
  let ours: readonly string[] = []
  const steps = parts.flatMap(([, all]) => all)

  beforeAll(async () => {
    const place = {
      clientUrl: `http://127.0.0.1:${await freePort()}`,
      peerUrl: `http://127.0.0.1:${await freePort()}`,
    }
    theirs = await runTranscript('etcd', place, steps)
    ours = await runTranscript('ours', place, steps)
  })

  for (const [at, step] of steps.entries()) {
    const part = parts.find(([, all]) => all.includes(step))?.[0] ?? ''
    const stdin = step.stdin === undefined ? '' : ` <<< ${JSON.stringify(step.stdin.slice(0, 80))}`
    test(`${part} ${at}: ${step.line}${stdin}`, () => {
      expect(ours[at]).toBe(theirs[at])
    })
  }
})

describeFullRun(process.env.INTEROP_CHECK_PERF === 'true', () => {
  describeWith(['etcdctl', 'daemon'], 'etcdctl check', () => {
    /**
     * Checks only that each write was accepted and counted, not that the machine was fast enough.
     */
    test('perf completes the small workload', async () => {
      const cluster = await Cluster.start({ name: 'check-perf', kinds: ['ours'] })
      try {
        const output = await cluster.tryCtl(['check', 'perf'], { timeoutMs: 120_000 })
        const said = output.stdout + output.stderr
        expect(said).toMatch(/(?:PASS: Throughput is|FAIL: Throughput too low:) [1-9]\d* writes\/s/)
        expect(said).not.toContain('too many errors')
      } finally {
        await cluster.destroy()
      }
    })
  })
})
