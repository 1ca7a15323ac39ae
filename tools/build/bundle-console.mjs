/**
 * Bundles the web console into one page and one script. It is part of `npm run build`; after a
 * change in `console/` only, `node tools/build/bundle-console.mjs` is enough.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { rolldown } from 'rolldown'

const source = resolve(import.meta.dirname, '../../console')
const target = resolve(import.meta.dirname, '../../dist/console')
const HASHES_LICENCE = resolve(import.meta.dirname, '../../node_modules/@noble/hashes/LICENSE')
const STYLE_LINK = '<link rel="stylesheet" href="style.css">'

const bundle = await rolldown({ input: join(source, 'main.ts'), platform: 'browser' })
await bundle.write({
  dir: target,
  entryFileNames: 'console.js',
  format: 'esm',
  minify: true,
  // The licence requires that its text is distributed with the code.
  postBanner: `/*! @noble/hashes\n${readFileSync(HASHES_LICENCE, 'utf8')}*/`,
  cleanDir: true,
})
await bundle.close()
// The style sheet is inlined, so that the layout appears with the first response on a slow
// connection.
const style = readFileSync(join(source, 'style.css'), 'utf8')
const page = readFileSync(join(source, 'index.html'), 'utf8')
writeFileSync(
  join(target, 'index.html'),
  page.replace(STYLE_LINK, () => `<style>${style}</style>`),
)
