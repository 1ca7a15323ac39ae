/** Runs `etcdutl` in this process, and generates a snapshot for it without etcd. */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { revisionBytes, textRow } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { runUtl } from '../../../src/cmd/etcdutl/etcdutl-main.js'
import { type BoltEntry, BoltFile } from '../../../src/store/bolt/bolt-file.js'
import { planDatabase } from '../../../src/store/bolt/database-writer.js'

export interface Ended {
  readonly code: number
  readonly out: string
  /** Without log lines. */
  readonly err: string
}

export async function run(...words: readonly string[]): Promise<Ended> {
  let [out, err] = ['', '']
  const terminal = {
    out: (text: string) => {
      out += text
    },
    err: (text: string) => {
      err += text
    },
  }
  const code = await runUtl(words, terminal)
  return { code, out, err: err.replace(/^\d{4}-.*\n/gm, '') }
}

/** Three revisions of one key, and a member of an old cluster. */
const content: Readonly<Record<string, readonly BoltEntry[]>> = {
  cluster: [],
  key: [2, 3, 4].map((revision) => ({
    key: revisionBytes(revision),
    // key "a", versions counted from 1, value "v"
    value: Uint8Array.from([10, 1, 97, 16, 2, 24, revision, 32, revision - 1, 42, 1, 118]),
  })),
  members: [textRow('1', '{"id":1}')],
  members_removed: [textRow('2', 'removed')],
  meta: [textRow('consistent_index', new Uint8Array(8).fill(1))],
}

/** Saves the snapshot `saved.db` in a directory, and returns its path. */
export async function savedDatabase(directory: string): Promise<string> {
  const names = Object.keys(content)
  const sources = names.map((name) => ({ name, rows: () => content[name] ?? [] }))
  const parts: Uint8Array[] = []
  for await (const part of (await planDatabase(sources)).parts()) parts.push(part)
  const file = Buffer.concat(parts)
  const path = join(directory, 'saved.db')
  writeFileSync(path, Buffer.concat([file, createHash('sha256').update(file).digest()]))
  return path
}

export function readDatabase(path: string): BoltFile {
  const bytes = readFileSync(path)
  return new BoltFile((offset, length) => bytes.subarray(offset, offset + length), bytes.length)
}
