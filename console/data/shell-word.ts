const PLAIN = /^[\w@%+=:,./-]+$/

/** Quotes a string so that a shell reads it as one literal word. */
export const shellWord = (text: string): string =>
  PLAIN.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
