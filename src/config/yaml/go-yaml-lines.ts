/**
 * Preprocesses YAML so that the `yaml` package accepts what Go's parser accepts. Go reads one
 * document and ignores whatever follows. It also ignores indentation inside brackets and quotes,
 * which the package does not, so such lines are indented further.
 */

/** The scanner state: the depth of open brackets, and the open quote. */
interface ScanState {
  depth: number
  quote: '"' | "'" | ''
}

const KEY =
  /(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'|[^\s"'[\]{},#&*!|>%@`][^:]*(?::(?!\s|$)[^:]*)*?)\s*:(?=\s|$)/
const ENTRY = new RegExp(`^( *)((?:[-?] +)*)(${KEY.source})?\\s*(?:[&!]\\S*\\s+)*`)

/** Scans a line from `at` to its end, or until the outermost bracket or quote closes. */
function scan(line: string, at: number, state: ScanState): void {
  let isWordStart = true
  for (let index = at; index < line.length; index++) {
    const character = line[index] ?? ''
    if (state.quote === '"' && character === '\\') index++
    else if (state.quote !== '') {
      if (character !== state.quote) continue
      if (state.quote === "'" && line[index + 1] === "'") index++
      else state.quote = ''
      isWordStart = false
    } else if ((character === '"' || character === "'") && isWordStart) state.quote = character
    else if (character === '#' && /^$|\s/.test(line[index - 1] ?? '')) return
    else if (character === '[' || character === '{') {
      state.depth++
      isWordStart = true
    } else if (character === ']' || character === '}') {
      state.depth--
      isWordStart = false
    } else if (!/\s/.test(character)) isWordStart = character === ',' || character === ':'
    if (state.depth === 0 && state.quote === '') return
  }
}

/** Whether the value at `at` starts a block scalar. */
const isBlockScalar = (line: string, at: number): boolean =>
  /^[|>][-+0-9]*\s*(?:#.*)?$/.test(line.slice(at))

/** From this size on, content under unknown top-level keys is dropped. */
const LARGE_CHARACTERS = 2 ** 18

/** Whether the content under this top-level key can be dropped. */
type IsDroppable = (key: string) => boolean

/** Nothing is dropped from a small file, or from one that may use anchors or aliases. */
function leaveOutOf(text: string, isNeeded: IsNeeded): IsDroppable {
  if (text.length < LARGE_CHARACTERS || /(?:^|[\s[{,])[&*]\S/.test(text)) return () => false
  return (key) => !isNeeded(key.replace(/^["']|["']?\s*:$/g, ''))
}

/** Whether the content under a top-level key is needed. */
export type IsNeeded = (key: string) => boolean

/** The lines of a file that are parsed, and all others. */
interface SplitFile {
  readonly first: string
  readonly skipped: string
}

/** Splits off the first YAML document; undefined if an end marker precedes any content. */
export function firstDocumentLines(text: string, isNeeded: IsNeeded): SplitFile | undefined {
  const isDroppable = leaveOutOf(text, isNeeded)
  let isLeftOut = false
  const lines: string[] = []
  const state: ScanState = { depth: 0, quote: '' }
  /** Extra indentation for lines inside brackets and quotes. */
  let moved = ''
  /** A block scalar continues while lines are indented more than this. */
  let textIndent: number | undefined
  let firstIndent: number | undefined
  let hasMarker = false
  const all = text.split(/\r\n?|\n/)
  for (const line of all) {
    const marker = /^(---|\.\.\.)(?=\s|$)/.exec(line)?.[1]
    if (marker !== undefined) {
      if (marker === '...' && !hasMarker && firstIndent === undefined) return undefined
      if (marker === '...' || hasMarker || firstIndent !== undefined) {
        lines.push('')
        break
      }
      hasMarker = true
      const rest = line.slice(3).trimStart()
      if (rest !== '' && !rest.startsWith('#')) firstIndent = 0
      lines.push(line)
      continue
    }
    if (state.depth > 0 || state.quote !== '') {
      lines.push(isLeftOut ? '' : moved + line)
      scan(line, 0, state)
      continue
    }
    lines.push(isLeftOut ? '' : line)
    const indent = line.search(/[^ ]/)
    if (indent < 0 || (textIndent !== undefined && indent > textIndent)) continue
    textIndent = undefined
    if (/^\s*(?:#|$)|^%/.test(line)) continue
    firstIndent ??= indent
    if (indent < firstIndent) {
      lines[lines.length - 1] = ''
      break
    }
    const entry = ENTRY.exec(line)
    const [whole = '', blanks = '', marks = '', key] = entry ?? []
    if (indent === firstIndent && marks === '' && key !== undefined) {
      isLeftOut = isDroppable(key)
      lines[lines.length - 1] = isLeftOut ? '' : line
    }
    if (isBlockScalar(line, whole.length)) {
      const column = blanks.length + marks.length
      textIndent = key === undefined ? column - (/[-?] +$/.exec(marks)?.[0].length ?? 1) : column
    } else if (/^["'[{]/.test(line.slice(whole.length))) {
      moved = ' '.repeat(whole.length + 1)
      scan(line, whole.length, state)
    }
  }
  // A line that is left out, or that ends the document, has been replaced by an empty one.
  const skipped = all.filter((_, at) => (lines[at] ?? '') === '')
  return { first: lines.join('\n'), skipped: skipped.join('\n') }
}
