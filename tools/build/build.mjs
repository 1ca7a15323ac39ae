/**
 * `npm run build`: compiles src/ into dist/, and bundles the programs and the console. It does not
 * check types, which takes longer than the whole build; `npm run typecheck` does.
 */
import './needed-node.mjs'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { hashSources, removeStamp, writeStamp } from './build-stamp.mjs'

const root = resolve(import.meta.dirname, '../..')
removeStamp()
const sources = hashSources()
const compiler = spawn(
  process.execPath,
  ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json', '--noCheck'],
  { cwd: root, stdio: 'inherit' },
)
const compiled = once(compiler, 'exit')
// The console does not depend on dist/, so it is bundled while the compiler runs.
await import('./bundle-console.mjs')
const [code] = await compiled
if (code !== 0) process.exit(code ?? 1)
// The declarations describe the bundle, which is CommonJS.
writeFileSync(resolve(root, 'dist/types/package.json'), '{ "type": "commonjs" }\n')
await import('./bundle.mjs')
writeStamp(sources)
