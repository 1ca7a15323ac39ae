/** Parses the URL-encoded form in the body of a PUT or POST. */
import type { SlicedWork } from '../../../base/scheduling/sliced-work.js'
import { addGoQuery, addGoQueryInSlices, Form } from './go-form.js'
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

/** Parses a body that `formKind` has classified as a form. */
export function parseFormBody(bytes: Buffer): FormBody {
  const form = new Form()
  return { form, problem: addGoQuery(form, bytes) }
}

/** Like `parseFormBody`, for a large body. */
export function* parseFormInSlices(bytes: Buffer): SlicedWork<FormBody> {
  const form = new Form()
  return { form, problem: yield* addGoQueryInSlices(form, bytes) }
}
