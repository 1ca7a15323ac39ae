/**
 * Combines a page of the manual with its test directions in pages/, which say how the page's
 * commands run. docs/internals/testing.md describes the format.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parse } from 'yaml'

const root = resolve(import.meta.dirname, '../../..')
const DIRECTORY = 'tools/check/docs/pages'
export const MEMBERS = ['m1', 'm2', 'm3']
const PAGE_KEYS = ['page', 'runbook', 'server', 'retry', 'steps']
const STEP_KEYS = ['section', 'before', 'after', 'block', 'hosts', 'run', 'retry', 'prints']
const HEADING_OR_FENCE = /^(#+) (.+)$|^( *)```(.*)\n([\s\S]*?)^\3```$/gm

/**
 * The shell blocks of a page, each with the headings above it. `printed` is the content of a `text`
 * block that is the next block in the same section.
 */
export function blocksOf(text) {
  const blocks = []
  const headings = []
  let previous
  for (const [, level, heading, indent, kind, body] of text.matchAll(HEADING_OR_FENCE)) {
    const code = body?.replace(new RegExp(`^${indent}`, 'gm'), '')
    if (heading !== undefined) headings.splice(level.length - 1, Infinity, heading)
    if (kind === 'text' && previous !== undefined) previous.printed = code
    previous = undefined
    if (kind !== 'sh' && kind !== 'sh example') continue
    previous = { code, headings: [...headings], isExample: kind !== 'sh', printed: undefined }
    blocks.push(previous)
  }
  return blocks
}

function checkKeys(object, known) {
  const unknown = Object.keys(object).find((key) => !known.includes(key))
  if (unknown !== undefined) throw new Error(`unknown key "${unknown}"; use ${known.join(', ')}`)
}

function hostsIn(text) {
  const hosts = /\beach member\b/.test(text) ? MEMBERS : text.match(/\b(m[123]|s1|admin)\b/g)
  if (hosts === null) throw new Error(`"${text}" names no host`)
  return hosts
}

/** The one block to which a step of the directions refers. */
function blockFor(step, blocks) {
  checkKeys(step, STEP_KEYS)
  const { section, before, after, block, hosts, run, prints } = step
  const texts = [before, after, block].filter((text) => text !== undefined)
  const needed = block === undefined ? [hosts, run] : [prints]
  if (texts.length !== 1 || needed.includes(undefined)) {
    throw new Error(
      `a step needs "before" or "after" with "hosts" and "run", or "block" with "prints": ${JSON.stringify(step)}`,
    )
  }
  const found = blocks.filter(
    ({ code, headings, isExample }) =>
      code.includes(texts[0]) &&
      (section === undefined || headings.includes(section)) &&
      !(isExample && block !== undefined),
  )
  if (found.length === 1) return found[0]
  const where = section === undefined ? '' : ` under the heading "${section}"`
  throw new Error(`"${texts[0]}" must be in one sh block${where}, but is in ${found.length}`)
}

const linesOf = (text) => text?.trimEnd().split('\n') ?? []

/** The steps of a runbook, one for each command block and host. Throws if a direction is stale. */
export function stepsOf(text, { retry = [], steps = [] }) {
  const blocks = blocksOf(text)
  for (const command of retry) {
    if (blocks.some(({ code, isExample }) => !isExample && code.includes(command))) continue
    throw new Error(`"${command}" is listed under "retry", but is in no sh block that runs`)
  }
  const placed = steps.map((step) => ({ ...step, at: blockFor(step, blocks) }))
  const onHosts = (hosts, step) => hostsIn(hosts).map((host) => ({ host, ...step }))
  const added = ({ hosts, run, retry = false, prints }) =>
    onHosts(hosts, { code: run, retry, expected: linesOf(prints) })
  return blocks.flatMap((block) => {
    const directions = (position) => placed.filter((step) => step.at === block && position in step)
    const [comment, ...commands] = block.code.split('\n')
    const outputs = [block.printed, ...directions('block').map(({ prints }) => prints)]
    const shown = {
      code: commands.join('\n'),
      retry: retry.some((command) => block.code.includes(command)),
      expected: outputs.flatMap(linesOf),
    }
    return [
      ...directions('before').flatMap(added),
      ...(block.isExample ? [] : onHosts(comment, shown)),
      ...directions('after').flatMap(added),
    ]
  })
}

function readPage(file) {
  const directions = parse(readFileSync(join(root, file), 'utf8'))
  const { page, runbook, server } = directions
  try {
    checkKeys(
      directions,
      runbook ? PAGE_KEYS.filter((key) => key !== 'server') : ['page', 'server'],
    )
    const text = readFileSync(join(root, page), 'utf8')
    if (runbook) return { page, steps: stepsOf(text, directions) }
    return { page, server, blocks: blocksOf(text).filter(({ isExample }) => !isExample) }
  } catch (error) {
    throw new Error(`${file} does not match ${page}: ${error.message}`)
  }
}

/** Every page that has directions: a runbook has `steps`, and any other page has `blocks`. */
export const readPages = () =>
  readdirSync(join(root, DIRECTORY))
    .sort()
    .map((name) => readPage(`${DIRECTORY}/${name}`))
