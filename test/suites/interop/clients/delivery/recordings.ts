/** The outcomes with other servers. Each file lists the clients by scenario and outcome. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parse, stringify } from 'yaml'
import type { Outcome } from './outcomes.js'

/** `etcd-released` has the best outcomes that releases of this project have had. */
export const REFERENCES = ['etcd-3.7', 'etcd-released'] as const
export type Reference = (typeof REFERENCES)[number]

/** The reference that INTEROP_OURS names, if any. Every release counts as `etcd-released`. */
export const TESTED_REFERENCE = REFERENCES.find((name) =>
  basename(process.env.INTEROP_OURS ?? '').startsWith(name),
)

type Row = Partial<Record<Outcome, string>>

const fileOf = (server: Reference): string =>
  join(import.meta.dirname, 'recorded', `${server}.yaml`)

const read = (server: Reference): Record<string, Row> =>
  existsSync(fileOf(server)) ? parse(readFileSync(fileOf(server), 'utf8')) : {}

/** The outcome of a cell with each reference. Throws if one is missing. */
export function recordedOutcomes(scenario: string, client: string) {
  return REFERENCES.map((server) => {
    const row = Object.entries(read(server)[scenario] ?? {})
    const [outcome] = row.find(([, clients]) => clients.split(' ').includes(client)) ?? []
    if (outcome !== undefined) return { server, outcome: outcome as Outcome }
    throw new Error(
      `no outcome of ${client} is recorded; run this test with UPDATE_GOLDEN=1, and with the path of a build of ${server} in INTEROP_OURS`,
    )
  })
}

/** Replaces one scenario in the file of the tested reference, and drops those that are not in `scenarios`. */
export function record(
  scenario: string,
  cells: readonly Readonly<{ client: string; outcome: Outcome }>[],
  scenarios: readonly string[],
): void {
  if (TESTED_REFERENCE === undefined)
    throw new Error(`to record, set INTEROP_OURS to the path of one of ${REFERENCES.join(', ')}`)
  const row: Row = {}
  for (const { client, outcome } of cells) row[outcome] = `${row[outcome] ?? ''} ${client}`.trim()
  const rows = { ...read(TESTED_REFERENCE), [scenario]: row }
  const ordered = Object.fromEntries(scenarios.map((name) => [name, rows[name]]))
  writeFileSync(fileOf(TESTED_REFERENCE), stringify(ordered, { lineWidth: 0 }))
}
