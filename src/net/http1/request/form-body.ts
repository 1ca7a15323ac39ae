/** Parses the URL-encoded form in the body of a PUT or POST. */
import { addGoQuery, detached, Form } from './go-form.js'
import { parseMediaType } from './media-type.js'

const FORM_TYPE = 'application/x-www-form-urlencoded'

export interface FormBody {
  readonly form: Form
  /** Go's error text if the body is malformed. */
  readonly problem: string | undefined
}

/** Whether a body is a form, or Go's error text for a malformed Content-Type. */
export type FormKind = 'form' | 'none' | { readonly problem: string }

/** Classifies a Content-Type. With a missing or empty header the body is not a form. */
export function formKind(contentType: string | undefined): FormKind {
  if (contentType === FORM_TYPE) return 'form'
  if (contentType === undefined || contentType === '') return 'none'
  const type = parseMediaType(contentType)
  if (type.kind === 'bad') return { problem: type.reason }
  return type.type === FORM_TYPE ? 'form' : 'none'
}

/** Other characters of the body that a value may retain as a substring before it is copied. */
const RETAINED_LENGTH_MAX = 64

export function parseFormBody(text: string): FormBody {
  const form = new Form()
  const problem = addGoQuery(form, text)
  const value = form.get('value')
  if (value !== undefined && text.length - value.length > RETAINED_LENGTH_MAX) {
    form.set('value', detached(value))
  }
  return { form, problem }
}
