/** Whether every string is a valid peer URL: scheme, host and port, without a path. */
export function arePeerUrls(urls: readonly string[]): boolean {
  return (
    urls.length > 0 && urls.every((url) => /^(https?:\/\/[^/\s]+:\d+|unixs?:\/\/\S+)$/.test(url))
  )
}
