/** `://user:`, unless the colon starts a port that a path follows. */
const USER = String.raw`:\/\/[^/:\s"[]*:(?!\d+\/)`
/**
 * One character of a password. It may be one that the user forgot to percent-encode, because an
 * invalid URL is the likeliest to be printed. The next URL and the end of a JSON string stop it.
 */
const PASSWORD_CHARACTER = String.raw`(?!:\/\/|"[,:}\]])(?:\\\S|[^\s\\])`
/** The password ends at the last `@` before the path. */
const URL_PASSWORD = new RegExp(
  `(${USER})(?:${PASSWORD_CHARACTER}){0,4096}?@(?:(?:(?!/)${PASSWORD_CHARACTER}){0,4096}@)?`,
  'g',
)

/** Masks the password of every URL in the text. Valid JSON stays valid. Cost: linear. */
export const redactUrlPasswords = (text: string): string =>
  text.includes('@') ? text.replace(URL_PASSWORD, '$1***@') : text
