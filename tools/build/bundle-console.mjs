/**
 * Bundles the web console into a page, its script, and the editor and plots, which load on demand.
 * It is part of `npm run build`; after a change in `console/` only,
 * `node tools/build/bundle-console.mjs` is enough.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { rolldown } from 'rolldown'

const source = resolve(import.meta.dirname, '../../console')
const target = resolve(import.meta.dirname, '../../dist/console')
/** The scripts that src/api/console/console-page.ts serves. */
const SCRIPTS = ['console.js', 'editor.js', 'plot.js']
const STYLE_LINK = '<link rel="stylesheet" href="style.css">'

/** The licence of each package that has code in a chunk. */
function licenceComments({ moduleIds }) {
  const roots = moduleIds.flatMap(
    (id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(id.replaceAll('\\', '/')) ?? [],
  )
  const commentOf = (root) =>
    `/*! ${root.split('/node_modules/').at(-1)}\n${readFileSync(join(root, 'LICENSE'), 'utf8')}*/`
  return [...new Set(roots)].sort().map(commentOf).join('\n')
}

const bundle = await rolldown({ input: join(source, 'main.ts'), platform: 'browser' })
const { output } = await bundle.write({
  dir: target,
  entryFileNames: 'console.js',
  chunkFileNames: '[name].js',
  format: 'esm',
  minify: true,
  // The licences require that their texts are distributed with the code.
  postBanner: licenceComments,
  cleanDir: true,
})
await bundle.close()
const written = output.map(({ fileName }) => fileName).sort()
if (written.join() !== SCRIPTS.join()) {
  throw new Error(`the console was bundled into ${written}, but members serve only ${SCRIPTS}`)
}
// The style sheet is inlined, so that the layout appears with the first response on a slow
// connection.
const plotStyle = createRequire(import.meta.url).resolve('uplot/dist/uPlot.min.css')
const style = [plotStyle, join(source, 'style.css')]
  .map((path) => readFileSync(path, 'utf8'))
  .join('\n')
const page = readFileSync(join(source, 'index.html'), 'utf8')
writeFileSync(
  join(target, 'index.html'),
  page.replace(STYLE_LINK, () => `<style>${style}</style>`),
)
