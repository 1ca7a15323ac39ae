import { button, type Child, h, PLAIN_INPUT, paragraph } from './elements.js'
import { explanationOf } from './view.js'

export interface FormField {
  readonly name: string
  readonly label: string
  readonly type?: 'text' | 'password' | 'number' | 'textarea' | 'checkbox'
  readonly value?: string
  readonly hint?: string
  readonly isOptional?: boolean
  /** Turns the field into a `select`. */
  readonly options?: readonly (readonly [value: string, text: string])[]
}

export interface FormDialogOptions {
  readonly title: string
  /** A string becomes a paragraph. */
  readonly text?: readonly Child[]
  readonly fields?: readonly FormField[]
  /** The label of the submit button. */
  readonly action: string
  /** An informational dialog, without a Cancel button. */
  readonly isNotice?: boolean
  /** The action cannot be undone. */
  readonly isDangerous?: boolean
  /** `closeDialogs` leaves the dialog open. */
  readonly outlivesView?: boolean
  /** If it rejects, the dialog shows the error and stays open. */
  readonly submit?: (values: Readonly<Record<string, string>>) => Promise<unknown>
}

function control(field: FormField, id: string): HTMLElement {
  const { name, type = 'text', value = '', options, isOptional = false, hint } = field
  const described = hint === undefined ? {} : { 'aria-describedby': `${id}-hint` }
  const shared = { id, name, required: !isOptional, ...described }
  if (options !== undefined) {
    const choices = options.map(([given, text]) =>
      h('option', { value: given, selected: given === value }, text),
    )
    return h('select', shared, ...choices)
  }
  if (type === 'textarea') return h('textarea', { ...shared, rows: 8, spellcheck: 'false' }, value)
  if (type === 'checkbox')
    return h('input', { id, name, type, checked: value !== '', ...described })
  const numbers = type === 'number' ? { min: 1, step: 1 } : {}
  return h('input', { ...PLAIN_INPUT, ...numbers, ...shared, type, value })
}

let dialogCount = 0
/** For each dialog that belongs to the current view, the function that removes it. */
const closers = new Set<() => void>()

/** Closes the dialogs of a view that is about to change. */
export function closeDialogs(): void {
  for (const close of closers) close()
}

/**
 * Shows a modal form. Resolves to true after a successful submit, and to false on Escape, Cancel or
 * `closeDialogs`. Rejects if a submit fails after `closeDialogs`, because nothing shows that error.
 */
export function showFormDialog(dialogOptions: FormDialogOptions): Promise<boolean> {
  const { title, text = [], fields = [], action, submit } = dialogOptions
  const { isDangerous = false, isNotice = false, outlivesView = false } = dialogOptions
  const prefix = `dialog-${++dialogCount}`
  const failure = h('p', { class: 'failure', role: 'alert', hidden: true })
  const confirm = h('button', { class: isDangerous ? 'danger' : 'primary' }, action)
  const cancel = button('Cancel', () => dialog.close())
  const rows = fields.map((field) => {
    const id = `${prefix}-${field.name}`
    return h(
      'div',
      { class: field.type === 'checkbox' ? 'field check' : 'field' },
      h('label', { for: id }, field.label),
      control(field, id),
      field.hint !== undefined && h('small', { id: `${id}-hint` }, field.hint),
    )
  })
  const form: HTMLFormElement = h(
    'form',
    { method: 'dialog' },
    h('h2', { id: prefix }, title),
    ...text.map((one) => (typeof one === 'string' ? paragraph(one) : one)),
    ...rows,
    failure,
    h('div', { class: 'actions' }, !isNotice && cancel, confirm),
  )
  const dialog: HTMLDialogElement = h('dialog', { 'aria-labelledby': prefix }, form)
  document.body.append(dialog)
  return new Promise((resolve, reject) => {
    /** Closing the dialog does not stop a running action, so its outcome must still be reported. */
    let isSubmitting = false
    const setSubmitting = (value: boolean): void => {
      isSubmitting = value
      confirm.disabled = value
      cancel.disabled = value
    }
    const remove = (): void => {
      closers.delete(remove)
      dialog.close()
      dialog.remove()
    }
    const finish = (isDone: boolean): void => {
      remove()
      resolve(isDone)
    }
    if (!outlivesView) closers.add(remove)
    dialog.addEventListener('close', () => {
      if (!isSubmitting && !dialog.open) finish(false)
    })
    form.addEventListener('submit', () => {
      const given = Array.from(new FormData(form), ([name, value]) => [name, String(value)])
      setSubmitting(true)
      failure.hidden = true
      Promise.resolve(submit?.(Object.fromEntries(given) as Record<string, string>)).then(
        () => finish(true),
        (error: unknown) => {
          if (!dialog.isConnected) {
            reject(error)
            return
          }
          setSubmitting(false)
          if (!dialog.open) dialog.showModal()
          failure.textContent = explanationOf(error)
          failure.hidden = false
        },
      )
    })
    // A proposed value is usually continued, as a prefix is.
    for (const input of form.querySelectorAll<HTMLInputElement>('input[type=text]')) {
      input.setSelectionRange(input.value.length, input.value.length)
    }
    dialog.showModal()
    // Focus Cancel, so that a stray Enter does not trigger an irreversible action.
    if (isDangerous && fields.length === 0) form.querySelector('button')?.focus()
  })
}

/** Shows a dialog that only informs. */
export const showNotice = (title: string, ...text: readonly Child[]): Promise<boolean> =>
  showFormDialog({ title, text, action: 'Close', isNotice: true })

export const isDialogOpen = (): boolean => document.querySelector('dialog[open]') !== null
