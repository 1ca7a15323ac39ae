import { type ByteString, toBytes } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { fileNameOf } from '../../data/file-name.js'
import { sizeText } from '../../data/format-numbers.js'
import { readKubernetes } from '../../data/kubernetes/kubernetes-object.js'
import { highlight, type Language, languageOf } from '../../data/values/highlight.js'
import { numberMeaning } from '../../data/values/number-meaning.js'
import {
  bestFormat,
  formatValue,
  hexDump,
  supportsFormat,
  VALUE_FORMATS,
  type ValueFormat,
} from '../../data/values/value-formats.js'
import { button, download, h } from '../../page/elements.js'

/** The amount of text that a browser renders without a noticeable pause. */
const SHOWN_CHARACTERS = 64 * 1024
const SHOWN_HEX_BYTES = 16 * 1024
const FORMAT_NAMES: Readonly<Record<ValueFormat, string>> = {
  kubernetes: 'Kubernetes',
  text: 'Text',
  json: 'JSON',
  protobuf: 'Protobuf',
  hex: 'Hex',
  base64: 'Base64',
}
/** Formats whose button is hidden, not just disabled, for values that do not support them. */
const RARE_FORMATS: ReadonlySet<ValueFormat> = new Set(['kubernetes', 'protobuf'])
const LANGUAGE_NAMES: Readonly<Record<Language, string>> = {
  json: 'JSON',
  yaml: 'YAML',
  toml: 'TOML',
  xml: 'XML',
}

const hexRowBytes = (): number => (matchMedia('(max-width: 40rem)').matches ? 8 : 16)

/** The language for syntax highlighting; undefined = no highlighting. */
function languageIn(format: ValueFormat, text: string): Language | undefined {
  if (format === 'kubernetes' || format === 'protobuf') return 'yaml'
  if (format === 'json') return 'json'
  return format === 'text' ? languageOf(text) : undefined
}

/** Highlights a text and annotates numbers that look like dates or durations. */
function coloured(language: Language, text: string): (Node | string)[] {
  let name = ''
  return highlight(language, text).map(({ kind, text: part }) => {
    if (kind === 'plain') return part
    if (kind === 'key') name = part.replace(/^["']|["']$/g, '')
    const meaning = kind === 'number' ? numberMeaning(name, part) : undefined
    return h('span', { class: `in-${kind}`, 'data-meaning': meaning }, part)
  })
}

interface ValueBoxOptions {
  /** The initial format, if the value supports it. Default: the most readable one. */
  readonly format?: ValueFormat | undefined
  /** Called when the user picks a format. */
  readonly onFormat?: (format: ValueFormat) => void
}

/** Shows a value in one format, with buttons for the other formats. */
export function valueBox(
  key: ByteString,
  value: ByteString,
  options: ValueBoxOptions = {},
): HTMLElement {
  const text = h('pre', { class: 'value', tabindex: 0, role: 'region', 'aria-label': 'Value' })
  const rest = h('p', { class: 'rest', hidden: true })
  const note = h('span', { class: 'note' })
  const size = value === '' ? 'empty' : sizeText(value.length)
  const formats = VALUE_FORMATS.flatMap((format) => {
    const disabled = !supportsFormat(format, value)
    if (disabled && RARE_FORMATS.has(format)) return []
    const choose = (): void => {
      options.onFormat?.(format)
      show(format)
    }
    return [{ format, pick: button(FORMAT_NAMES[format], choose, { disabled }) }]
  })
  const showAll = (format: ValueFormat): HTMLElement => button('Show all', () => show(format, true))
  const showHex = (isAll: boolean): void => {
    const shown = isAll ? value : value.slice(0, SHOWN_HEX_BYTES)
    text.replaceChildren(hexDump(shown, hexRowBytes()))
    note.textContent = size
    rest.hidden = shown.length === value.length
    rest.replaceChildren(`Showing the first ${sizeText(shown.length)} of ${size}. `, showAll('hex'))
  }
  const show = (format: ValueFormat, isAll = false): void => {
    for (const { format: other, pick } of formats) {
      pick.setAttribute('aria-pressed', String(other === format))
    }
    text.classList.toggle('hex', format === 'hex')
    if (format === 'hex') {
      showHex(isAll)
      return
    }
    const whole = formatValue(format, value) ?? ''
    const shown = isAll ? whole : whole.slice(0, SHOWN_CHARACTERS)
    const language = languageIn(format, whole)
    // Highlighting takes one element per token, which is too many for megabytes of text.
    const isColoured = language !== undefined && shown.length <= SHOWN_CHARACTERS
    text.replaceChildren(...(isColoured ? coloured(language, shown) : [shown]))
    const isNamed = format === 'text' && language !== undefined
    note.textContent = isNamed ? `${LANGUAGE_NAMES[language]}, ${size}` : size
    rest.hidden = shown.length === whole.length
    rest.replaceChildren(
      `Showing the first ${countText(shown.length)} of ${countText(whole.length)} characters. `,
      showAll(format),
    )
  }
  const { format: wanted } = options
  show(wanted !== undefined && supportsFormat(wanted, value) ? wanted : bestFormat(value))
  const object = readKubernetes(value)
  return h(
    'section',
    { class: 'value-box value-first' },
    text,
    rest,
    h(
      'div',
      { class: 'bar before' },
      h(
        'div',
        { class: 'choice', role: 'group', 'aria-label': 'Show the value as' },
        ...formats.map(({ pick }) => pick),
      ),
      object !== undefined && h('strong', {}, `${object.kind} ${object.name}`),
      note,
      button('Download', () => download(fileNameOf(key), [toBytes(value)])),
    ),
  )
}
