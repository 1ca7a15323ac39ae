/** Renders the `inspect` report as a self-contained HTML page without scripts. */
import { factsOf, type Growth, growthSection, type Section, sectionsOf } from './report.js'
import type { StoreUse } from './usage.js'

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}
/** Keys are user data and may contain HTML. */
const escaped = (text: string): string => text.replace(/[&<>"']/g, (one) => ENTITIES[one] ?? '')

/** The Content Security Policy forbids scripts and external resources. */
const POLICY = "default-src 'none'; style-src 'unsafe-inline'"

const STYLE = `
:root { color-scheme: light dark }
body { font: 15px/1.4 system-ui, sans-serif; max-width: 75rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; width: 100% }
th, td { text-align: right; padding: .2rem .6rem; white-space: nowrap }
th:first-child, td:first-child { text-align: left; font-family: ui-monospace, monospace }
th { border-bottom: 1px solid; font-weight: 600 }
td.bar { width: 35%; text-align: left }
td.bar div { height: .8rem; min-width: 1px; background: #3b7dd8 }
td.bar div.less { background: #3a9d5d }
dl { display: grid; grid-template-columns: max-content 1fr; gap: .2rem 1.5rem }
dd { margin: 0 }
`

function sectionHtml({ title, columns, rows, weights }: Section): string {
  if (rows.length === 0) return ''
  const most = weights.reduce((largest, weight) => Math.max(largest, Math.abs(weight)), 1)
  const head = [...columns, ''].map((column) => `<th>${escaped(column)}</th>`).join('')
  const body = rows.map((row, at) => {
    const weight = weights[at] ?? 0
    const percent = ((100 * Math.abs(weight)) / most).toFixed(1)
    const bar = `<div${weight < 0 ? ' class="less"' : ''} style="width:${percent}%"></div>`
    const cells = row.map((cell) => `<td>${escaped(cell)}</td>`).join('')
    return `<tr>${cells}<td class="bar">${bar}</td></tr>\n`
  })
  return `<h2>${escaped(title)}</h2>\n<table>\n<tr>${head}</tr>\n${body.join('')}</table>\n`
}

interface PageOptions {
  /** The name of the inspected file or directory. */
  readonly name: string
  readonly top: number
  readonly growth: readonly Growth[] | undefined
}

export function htmlReport(use: StoreUse, { name, top, growth }: PageOptions): string {
  const facts = factsOf(use).map(([what, text]) => `<dt>${what}</dt><dd>${escaped(text)}</dd>\n`)
  const sections = [
    ...(growth === undefined ? [] : [growthSection(growth, top)]),
    ...sectionsOf(use, top),
  ]
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="viewport" content="width=device-width">
<title>${escaped(name)}</title>
<style>${STYLE}</style>
<h1>${escaped(name)}</h1>
<dl>
${facts.join('')}</dl>
${growth?.length === 0 ? '<p>Nothing changed.</p>\n' : ''}
${sections.map(sectionHtml).join('')}</html>
`
}
