import { type ByteString, fromBase64 } from '../../../src/base/bytes/byte-string.js'
import { type EditFormat, editedText, editFormatOf } from '../../data/values/edited-text.js'
import { editorLanguageOf } from '../../data/values/editor-language.js'
import type { EditorLanguage } from '../../editor/syntax-problem.js'
import type { KeyValue } from '../../member/messages.js'

/** An unsaved edit. */
export interface Draft {
  readonly form: EditFormat
  readonly text: string
  readonly language: EditorLanguage
  /** The version of the key on which the edit is based. */
  readonly base: KeyValue
}

/** A draft that replaces `base` and starts with `value`. */
export function newDraft(base: KeyValue, value: ByteString): Draft {
  const form = editFormatOf(value)
  const text = editedText(form, value)
  const language = form === 'base64' ? 'text' : editorLanguageOf(fromBase64(base.key), text)
  return { form, text, language, base }
}
