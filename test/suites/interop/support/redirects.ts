/**
 * Redirects to a canonical path use 307 here and in programs built with Go 1.26; older ones use
 * 301.
 */
export const asToday = <Page extends { readonly status: number; readonly body: string }>(
  page: Page,
): Page => ({
  ...page,
  status: page.status === 301 ? 307 : page.status,
  body: page.body
    .replace('HTTP/1.1 301', 'HTTP/1.1 307')
    .replace('HTTP/2 301', 'HTTP/2 307')
    .replace('Moved Permanently', 'Temporary Redirect'),
})
