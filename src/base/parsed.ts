/** A parsed value, or Go's error message without a prefix. */
export type Parsed<T> =
  | Readonly<{ kind: 'value'; value: T }>
  | Readonly<{ kind: 'refused'; reason: string }>

export const value = <T>(read: T): Parsed<T> => ({ kind: 'value', value: read })
export const refused = (reason: string): Parsed<never> => ({ kind: 'refused', reason })
