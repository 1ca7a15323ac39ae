import { runUtl } from '../../src/cmd/etcdutl/etcdutl-main.js'

/** Runs `etcdutl` in this process. `error` is the error output without the log lines. */
export async function etcdutl(...words: readonly string[]) {
  let [out, err] = ['', '']
  const code = await runUtl(words, {
    out: (text) => {
      out += text
    },
    err: (text) => {
      err += text
    },
  })
  return { code, out, log: err, error: err.replace(/^\d{4}-.*\n/gm, '') }
}

interface ListedPoint {
  readonly index: number
  readonly revision: number
  readonly time: string
}

/** A timeline in the JSON output of `etcdutl snapshot list`. */
export interface TimelineJson {
  readonly path: string
  readonly state: string
  readonly members: readonly string[]
  readonly ranges: readonly { readonly from: ListedPoint; readonly to: ListedPoint }[]
}
