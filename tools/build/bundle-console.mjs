/**
 * Bundles the web console into one page and one script. It is part of `npm run build`; after a
 * change in `console/` only, `node tools/build/bundle-console.mjs` is enough.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { rolldown } from 'rolldown'

const source = resolve(import.meta.dirname, '../../console')
const target = resolve(import.meta.dirname, '../../dist/console')
const BUNDLED_PACKAGES = ['@noble/hashes', 'diff', 'papaparse']
const STYLE_LINK = '<link rel="stylesheet" href="style.css">'

function licenceComment(name) {
  const file = resolve(import.meta.dirname, '../../node_modules', name, 'LICENSE')
  return `/*! ${name}\n${readFileSync(file, 'utf8')}*/`
}

const bundle = await rolldown({ input: join(source, 'main.ts'), platform: 'browser' })
await bundle.write({
  dir: target,
  entryFileNames: 'console.js',
  format: 'esm',
  minify: true,
  // The licences require that their texts are distributed with the code.
  postBanner: BUNDLED_PACKAGES.map(licenceComment).join('\n'),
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
