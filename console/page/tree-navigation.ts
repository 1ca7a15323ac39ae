/** Letters typed within this interval form one type-ahead prefix. */
const TYPING_MS = 700

/**
 * Keyboard navigation for a tree, which is a single tab stop. Up and Down move between rows
 * (`[data-row]`), Right and Left expand and collapse folders, and typing jumps to the next matching
 * row.
 */
export class TreeNavigation {
  readonly #tree: HTMLElement
  #stop: HTMLElement | undefined
  #typed = ''
  #typedMs = 0

  constructor(tree: HTMLElement) {
    this.#tree = tree
    tree.addEventListener('focusin', ({ target }) => {
      const row = (target as HTMLElement).closest<HTMLElement>('[data-row]')
      if (row !== null) this.stopAt(row)
    })
    tree.addEventListener('keydown', (event) => this.#press(event))
  }

  /** Makes `row` the tab stop. */
  stopAt(row: HTMLElement): void {
    if (this.#stop !== undefined) this.#stop.tabIndex = -1
    this.#stop = row
    row.tabIndex = 0
  }

  /** Ensures that a visible row is the tab stop after rows were added, hidden or removed. */
  ensureStop(): void {
    const rows = this.#rows()
    const [first] = rows
    if (first !== undefined && (this.#stop === undefined || !rows.includes(this.#stop))) {
      this.stopAt(first)
    }
  }

  #rows(): HTMLElement[] {
    return [...this.#tree.querySelectorAll<HTMLElement>('[data-row]')].filter(
      (row) => row.closest('[hidden]') === null,
    )
  }

  #press(event: KeyboardEvent): void {
    const current = (event.target as HTMLElement).closest<HTMLElement>('[data-row]')
    if (current === null || event.altKey || event.ctrlKey || event.metaKey) return
    const next = this.#target(event, current)
    if (next === undefined) return
    event.preventDefault()
    event.stopPropagation()
    next?.focus()
  }

  /** The row to focus. Undefined = the tree does not handle this key; null = the focus stays. */
  #target(event: KeyboardEvent, current: HTMLElement): HTMLElement | null | undefined {
    const rows = this.#rows()
    const at = rows.indexOf(current)
    const isOpen = current.getAttribute('aria-expanded')
    switch (event.key) {
      case 'ArrowDown':
        return rows[at + 1] ?? null
      case 'ArrowUp':
        return rows[at - 1] ?? null
      case 'Home':
        return rows[0] ?? null
      case 'End':
        return rows.at(-1) ?? null
      case 'ArrowRight':
        if (isOpen === 'false') current.click()
        return isOpen === 'true' ? (rows[at + 1] ?? null) : null
      case 'ArrowLeft': {
        if (isOpen === 'true') current.click()
        const above = current.closest('ul')?.closest('li')
        return isOpen === 'true' ? null : (above?.querySelector<HTMLElement>('[data-row]') ?? null)
      }
      default:
        return this.#typedRow(event, rows, at)
    }
  }

  #typedRow(event: KeyboardEvent, rows: HTMLElement[], at: number): HTMLElement | null | undefined {
    const isNew = event.timeStamp - this.#typedMs > TYPING_MS
    // Space activates the row, and `/` and `?` are page shortcuts.
    if (event.key.length !== 1 || (isNew && /[\s/?]/.test(event.key))) return undefined
    this.#typed = (isNew ? '' : this.#typed) + event.key.toLowerCase()
    this.#typedMs = event.timeStamp
    // The first letter moves on to another row; further letters may match the current row.
    const from = isNew ? at + 1 : at
    const all = [...rows.slice(from), ...rows.slice(0, from)]
    const begins = (row: HTMLElement): boolean =>
      (row.textContent ?? '').toLowerCase().startsWith(this.#typed)
    return all.find(begins) ?? null
  }
}
