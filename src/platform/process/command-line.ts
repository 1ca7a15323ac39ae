/**
 * The command line that `/debug/vars` and `/debug/pprof/cmdline` show. It is empty in a program
 * that embeds a member, because that program's arguments may contain any secret.
 */
import { redactArguments } from '../../base/format/redact-arguments.js'

let published: readonly string[] = []

/** Called by the `etcd` command, whose secret arguments are known and can be masked. */
export function publishCommandLine(): void {
  published = redactArguments(process.argv)
}

export const publishedCommandLine = (): readonly string[] => published
