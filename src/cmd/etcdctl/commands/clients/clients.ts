/** `etcdctl clients`: lists the clients of all members. */
import { failureText } from '../../../../base/failure-text.js'
import { visibleText } from '../../../../base/format/visible-text.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { groupClients } from '../../../../diagnosis/client-groups.js'
import { listed } from '../../../../diagnosis/examination.js'
import { keyDigestOf } from '../../../../platform/tls/certificate.js'
import { parseCertificates } from '../../../../platform/tls/certificate-file.js'
import { readPem } from '../../../../platform/tls/pem-files.js'
import type { Client } from '../../../../wire/overviewpb.js'
import type { Session } from '../../session/session.js'
import { askCluster } from './client-lists.js'
import { clientsReport, coverageText } from './report.js'

/** The key digests of the CAs in the file of `--issued-by`. */
function issuerKeysIn(file: string): readonly string[] {
  let pem: string
  try {
    pem = readPem(file)
  } catch (error) {
    throw badArguments(`cannot read --issued-by: ${failureText(error)}`)
  }
  const keys = parseCertificates(pem).map(keyDigestOf)
  if (keys.length === 0) throw badArguments(`--issued-by: ${file} has no PEM certificate`)
  return keys
}

export async function runClients(session: Session): Promise<void> {
  const { flags } = session
  if (flags.number('since') < 0) throw badArguments('--since must not be negative')
  const issuers = flags.isGiven('issued-by') ? issuerKeysIn(flags.text('issued-by')) : undefined
  const isSinceGiven = flags.isGiven('since')
  const sinceMs = issuers === undefined || isSinceGiven ? flags.number('since') : Infinity
  const isShown = ({ goneMs, certificate }: Client): boolean =>
    goneMs <= sinceMs && (issuers?.some((key) => certificate?.issuerKeys.includes(key)) ?? true)

  const { lists, unlisted } = await askCluster(session, (lister, members) => lister.list(members))
  const groups = groupClients(
    lists.map((one) => ({ ...one, clients: one.clients.filter(isShown) })),
  )
  const requiredMs = isSinceGiven ? sinceMs : 0
  const partial = lists.filter(({ completeMs }) => completeMs <= requiredMs)
  const incomplete = [...unlisted, ...partial].map(({ name }) => name).sort()
  const report = { groups, lists, unlisted, isComplete: incomplete.length === 0 }
  session.print(clientsReport(report))
  if (session.format === 'table') session.console.out(coverageText(report))
  if (report.isComplete) return
  // A failure with a message would get a hint about the endpoint of a member that is down.
  session.console.err(`Error: the list may lack clients of ${visibleText(listed(incomplete))}\n`)
  throw new CommandFailure('')
}
