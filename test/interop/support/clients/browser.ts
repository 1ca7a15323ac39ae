import { type Browser, chromium } from 'playwright-core'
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
