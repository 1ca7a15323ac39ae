/** One run of the fault test: a cluster, its workload, and rounds of one fault each. */

import { appendFileSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../interop/support/member-process.js'
import { pause } from '../interop/support/until.js'
import { Arena, type ArenaOptions } from './arena.js'
import { checkConverged } from './checks/converged.js'
import { type Fault, type FaultContext, within } from './faults/fault.js'
import { createRandom } from './random.js'
import { SLOWDOWN } from './slowdown.js'
import type { WorkloadName } from './workload/requests.js'
import { Workload } from './workload/workload.js'

/** The workload runs this long before a fault, and after the recovery. */
const UNDISTURBED_MS = 250
/** The workload continues at most this long while members recover. They must recover without it. */
const RECOVERY_UNDER_LOAD_MS = 8000

export interface FaultRun extends FaultContext {
  /** Injects a fault under load, and checks the outcome. */
  round(name: string, fault: Fault, workload: WorkloadName): Promise<void>
}

/**
 * Starts a cluster and lets `play` run rounds on it. Logs them in `.tmp/faults/NAME.txt`. After a
 * failure, `.tmp/faults/NAME/` has the data directories, the server logs and the history.
 */
export async function withFaultRun(
  options: ArenaOptions & { readonly seed: number },
  play: (run: FaultRun) => Promise<void>,
): Promise<void> {
  const evidence = join(ROOT, '.tmp/faults', options.name)
  mkdirSync(join(evidence, '..'), { recursive: true })
  writeFileSync(`${evidence}.txt`, `${options.programs.join(', ')}; timeouts x ${SLOWDOWN}\n`)
  const startedMs = performance.now()
  const note = (line: string): void => {
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    appendFileSync(`${evidence}.txt`, `${seconds} s: ${line}\n`)
  }
  const arena = new Arena(options)
  let workload: Workload | undefined
  let current = 'startup'
  try {
    await arena.start()
    // A generator of its own keeps the choice of faults independent of the workload's timing.
    workload = new Workload(arena, createRandom(~options.seed))
    const context = { arena, workload, random: createRandom(options.seed) }
    let rounds = 0
    await play({
      ...context,
      round: async (name, fault, load) => {
        rounds += 1
        current = `round ${rounds}, ${name}, ${load} workload`
        note(`${current}: ${await playRound(context, fault, load)}`)
      },
    })
    await workload.close()
    await arena.destroy()
  } catch (cause) {
    await arena.halt()
    await workload?.close()
    rmSync(evidence, { recursive: true, force: true })
    renameSync(arena.cluster.directory, evidence)
    const lines = [...(workload?.history.lines() ?? [])]
    writeFileSync(join(evidence, 'history.jsonl'), `${lines.join('\n')}\n`)
    note(`${current} FAILED: ${String(cause)}`)
    throw new Error(`${current}: ${String(cause)}\nThe evidence is in ${evidence}`, { cause })
  }
}

async function playRound(context: FaultContext, fault: Fault, load: WorkloadName): Promise<string> {
  const { arena, workload } = context
  const compactedBefore = workload.compacted
  workload.start(load)
  await pause(UNDISTURBED_MS)
  const description = await fault(context)
  await within(RECOVERY_UNDER_LOAD_MS, async () => {
    await arena.supervise()
    const serving = await Promise.all(arena.members.map((member) => arena.serves(member, 1000)))
    return !serving.includes(false)
  })
  await pause(UNDISTURBED_MS)
  await workload.stop()
  const responses = await checkConverged(context)
  workload.history.forgetBefore(compactedBefore)
  arena.rotateLogs()
  return `${description}; ${responses} responses, revision ${workload.history.acknowledged}`
}
