import { type Browser, chromium, type Page } from 'playwright-core'
import { placeOf } from '../requirements.js'

/** Headless Chromium, with its own background requests disabled. */
export const startBrowser = (flags: readonly string[] = []): Promise<Browser> =>
  chromium.launch({
    executablePath: placeOf('chromium'),
    args: [
      ...['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-sync'],
      ...['--disable-background-networking', '--disable-component-update'],
      ...flags,
    ],
  })

/**
 * Waits for the console's newest job to finish, and returns its result. The list keeps the results of
 * earlier jobs, so a wait for a text anywhere in the page can end before the job has.
 */
export async function jobResult(page: Page): Promise<string> {
  const job = page.locator('.jobs li').first()
  await job.getByRole('button', { name: 'Dismiss' }).waitFor()
  return job.getByRole('status').innerText()
}
