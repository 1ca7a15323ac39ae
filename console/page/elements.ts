/** DOM construction helpers. User data only ever becomes text nodes and attribute values. */

export type Child = Node | string | undefined | false
type Listener = (event: Event) => unknown
export type Attributes = Readonly<Record<string, string | number | boolean | undefined | Listener>>

/** Attributes that are false or undefined are omitted. Functions become event listeners. */
export function h<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === false) continue
    if (typeof value === 'function') element.addEventListener(name, value)
    else element.setAttribute(name, value === true ? '' : String(value))
  }
  // No form of the console leaves the page.
  if (tag === 'form') element.addEventListener('submit', (event) => event.preventDefault())
  element.append(...present(children))
  return element
}

export const present = (children: readonly Child[]): (Node | string)[] =>
  children.filter((child) => child !== undefined && child !== false)

const SVG = 'http://www.w3.org/2000/svg'
export function svg(tag: string, attributes: Attributes, ...children: readonly Node[]): SVGElement {
  const element = document.createElementNS(SVG, tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value))
  element.append(...children)
  return element
}

export const paragraph = (...children: readonly Child[]): HTMLElement => h('p', {}, ...children)

export const warning = (...children: readonly Child[]): HTMLElement =>
  h('p', { class: 'state weak' }, ...children)

/** A row of controls. */
export const bar = (...children: readonly Child[]): HTMLElement =>
  h('div', { class: 'bar' }, ...children)

/** The heading of a card, with controls at its end. */
export const titleBar = (title: string, ...controls: readonly Child[]): HTMLElement =>
  h('div', { class: 'bar title' }, h('h2', {}, title), ...controls)

export const card = (title: string, ...children: readonly Child[]): HTMLElement =>
  h('section', { class: 'card', 'data-key': title }, h('h2', {}, title), ...children)

/** A term and its value, for a description list. */
export const fact = (name: string, ...value: readonly Child[]): HTMLElement =>
  h('div', { class: 'fact' }, h('dt', {}, name), h('dd', {}, ...value))

/** The buttons whose action is asynchronous, and whether it is still running. */
const runningActions = new WeakMap<object, boolean>()

/**
 * If `onClick` returns a promise, the button ignores clicks until that has settled, and also the
 * rest of a double click. So no action starts twice. The button stays focusable meanwhile.
 */
export function button(
  text: string,
  onClick: () => unknown,
  attributes: Attributes = {},
): HTMLButtonElement {
  const element = h('button', { type: 'button', ...attributes }, text)
  // A property, so that `patch` can hand it to the button that is already on the page.
  element.onclick = ({ currentTarget, detail }) => {
    const target = currentTarget ?? element
    const isRunning = runningActions.get(target)
    if (isRunning === true || (isRunning === false && detail > 1)) return
    const action = onClick()
    if (!(action instanceof Promise)) return
    runningActions.set(target, true)
    void action.finally(() => runningActions.set(target, false))
  }
  return element
}

/** Sets the identity by which `patch` recognizes an element of a list. */
export function keyed(key: string, element: HTMLElement): HTMLElement {
  element.dataset.key = key
  return element
}

/** The attributes of an input for names and other literal text. */
export const PLAIN_INPUT = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }

export const link = (text: string, href: string, attributes: Attributes = {}): HTMLAnchorElement =>
  h('a', { href, ...attributes }, text)

/** An input preceded by its label. Both stay on one line. */
export const labelled = (name: string, field: HTMLElement): HTMLElement =>
  h('label', {}, name, field)

/** Labels each cell with its column name, for screens too narrow for columns. */
export function withColumnNames(tr: HTMLElement, columns: readonly string[]): HTMLElement {
  for (const [at, cell] of [...tr.children].entries())
    cell.setAttribute('data-column', columns[at] ?? '')
  return tr
}

/** A table with a caption for screen readers. `rows` are `tr` elements. */
export function table(
  caption: string,
  columns: readonly string[],
  rows: readonly HTMLElement[],
): HTMLElement {
  const cells = columns.map((name) => (name === '' ? h('td') : h('th', { scope: 'col' }, name)))
  return h(
    'div',
    { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': caption },
    h(
      'table',
      {},
      h('caption', { class: 'unseen' }, caption),
      h('thead', {}, h('tr', {}, ...cells)),
      h('tbody', {}, ...rows.map((tr) => withColumnNames(tr, columns))),
    ),
  )
}

export const row = (...cells: readonly (Child | readonly Child[])[]): HTMLElement =>
  h('tr', {}, ...cells.map((cell) => h('td', {}, ...(Array.isArray(cell) ? cell : [cell]))))

/** Saves bytes as a file download. */
export function download(name: string, parts: BlobPart[]): void {
  const url = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }))
  const anchor = h('a', { href: url, download: name })
  anchor.click()
  // The browser reads the URL asynchronously.
  setTimeout(() => URL.revokeObjectURL(url), 60_000)
}
