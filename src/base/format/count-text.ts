/** Formats counts for messages. */

/** `1234567` as `1,234,567`. */
export const countText = (count: number | string): string =>
  String(count).replace(/\B(?=(\d{3})+(?!\d))/g, ',')

/** A count with its noun: `1 key`, `1,234 keys`. */
export const countOf = (count: number, one: string, many = `${one}s`): string =>
  `${countText(count)} ${count === 1 ? one : many}`
