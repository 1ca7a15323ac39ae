/** A header's name as Go writes it: `x-etcd-index` → `X-Etcd-Index`. */
export const canonicalName = (name: string): string =>
  name.toLowerCase().replace(/(^|-)[a-z]/g, (start) => start.toUpperCase())
