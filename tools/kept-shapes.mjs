/**
 * Keeps one blank object of each class whose objects live for one request only, while the bundle is made. V8 forgets the
 * shape of a class without objects when it collects a resting heap, and with it the optimized code of all functions that
 * handle them. The first thousand requests after each rest would take a quarter longer.
 */
import { join } from 'node:path'

/** Classes by their file. Their constructors must do nothing but set fields. */
const KEPT = {
  'core/mvcc/store-event.js': ['DeleteEvent'],
  'core/mvcc/txn-checks.js': ['DeletedRanges'],
  'core/mvcc/write-transaction.js': ['WriteTransaction'],
  'member/proposals.js': ['Place'],
  'net/grpc/call.js': ['ServerCall'],
  'net/http2/stream.js': ['Http2Stream'],
  'platform/leveldb/level-database.js': ['LevelBatch'],
}

/** Stands for any argument: each of its fields is itself, and each call of it gives 0. */
const BLANK = 'new Proxy(() => 0, { get: (_target, _name, self) => self })'

/** The same program, which keeps an object of each of these classes. Throws when it has not all of them. */
export function withKeptShapes(code, names) {
  const lines = names.map((name) => {
    if (!code.includes(`class ${name} `)) throw new Error(`no class ${name} to keep an object of`)
    return `${name}.keptShape = new ${name}(...Array(${name}.length).fill(${BLANK}));`
  })
  return `${code}\n${lines.join('\n')}\n`
}

/** A plugin of the bundler for the compiler's output, which is in the folder `dist`. */
export function keptShapes(dist) {
  const left = new Map(Object.entries(KEPT).map(([file, names]) => [join(dist, file), names]))
  return {
    name: 'kept-shapes',
    transform(code, id) {
      const names = left.get(id)
      if (names === undefined) return null
      left.delete(id)
      return { code: withKeptShapes(code, names), map: null }
    },
    buildEnd(error) {
      if (error === undefined && left.size > 0) throw new Error(`not bundled: ${[...left.keys()]}`)
    },
  }
}
