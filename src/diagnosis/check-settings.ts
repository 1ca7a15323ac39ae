/** Compares the security and backup settings of the members. */
import {
  type Examination,
  listed,
  listedByValue,
  namesBy,
  type Observation,
} from './examination.js'
import type { Finding } from './finding.js'

/** Not a flag: the names in a member's own peer certificates. */
export const OWN_PEER_NAMES = 'peer-certificate-names'
const PEER_ALLOWLISTS = ['peer-cert-allowed-cn', 'peer-cert-allowed-hostname']

const ADMITS_CLIENTS = 'A client that one member rejects can use another.'
const ADMITS_PEERS = 'A peer that one member rejects can reach another.'
const TRUSTS = 'A certificate that one member accepts may be rejected by another.'
const AUDITS = 'Requests to some members are missing from the audit log.'

/** The consequences of the differences that are dangerous. Any other difference is advice. */
const DANGERS: Readonly<Record<string, string>> = {
  'client-cert-auth': 'A certificate identifies its user only on some members.',
  'trusted-ca-file': TRUSTS,
  'client-crl-file': 'A revoked certificate still works where the revocation list lacks it.',
  'client-cert-allowed-cn': ADMITS_CLIENTS,
  'client-cert-allowed-hostname': ADMITS_CLIENTS,
  'peer-trusted-ca-file': TRUSTS,
  'peer-crl-file': 'A revoked peer certificate still works where the revocation list lacks it.',
  'peer-cert-allowed-cn': ADMITS_PEERS,
  'peer-cert-allowed-hostname': ADMITS_PEERS,
  'auth-token': 'A token from one member is rejected by another.',
  'audit-log': AUDITS,
  'audit-log-level': AUDITS,
  'backup-encryption-recipients': 'Some backups are unencrypted, or need another key.',
}
/** Plaintext alongside TLS is often a loopback URL, so only a member without TLS is a danger. */
const LISTENERS = ['listen-client-urls', 'listen-peer-urls']

/** A file is read again when it changes; any other setting needs a restart. */
const isAboutContents = (flag: string, values: readonly string[]): boolean =>
  flag.endsWith('-file') && !values.includes('not set')

function dangerOf(flag: string, values: readonly string[]): string | undefined {
  if (LISTENERS.includes(flag) && values.includes('plaintext'))
    return 'The traffic of some members is not encrypted.'
  return Object.hasOwn(DANGERS, flag) ? DANGERS[flag] : undefined
}

/** The members that differ from the majority, or all if there is none. */
function deviating(groups: readonly (readonly string[])[]): readonly string[] {
  const count = groups.flat().length
  return groups.filter(({ length }) => length <= count / 2).flat()
}

/** Whether the members' allowlists differ only in that they omit the member itself. */
function omitOnlyThemselves(flag: string, observations: readonly Observation[]): boolean {
  const members = observations.filter(({ settings }) => settings?.has(flag))
  const listOf = ({ settings }: Observation, name: string): readonly string[] =>
    settings?.get(name)?.split(',') ?? []
  const isOwn = (name: string, member: Observation): boolean =>
    members.every((one) => listOf(one, OWN_PEER_NAMES).includes(name) === (one === member))
  const allowed = members.flatMap((member) => listOf(member, flag))
  return members.every((member) =>
    allowed.every((name) => listOf(member, flag).includes(name) || isOwn(name, member)),
  )
}

/** Whether members differ in a way that a correct configuration may have. */
function isExpected(flag: string, observations: readonly Observation[]): boolean {
  if (PEER_ALLOWLISTS.includes(flag)) return omitOnlyThemselves(flag, observations)
  if (flag !== 'backup-dir') return flag === OWN_PEER_NAMES
  // Backups on one member are enough.
  const isSet = ({ settings }: Observation) => (settings?.get(flag) ?? 'not set') !== 'not set'
  return observations.filter(isSet).length === 1
}

/** One finding for each setting that differs among the members on which it has an effect. */
export function checkSettings(examination: Examination): readonly Finding[] {
  const observations = examination.observations.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const flags = new Set(observations.flatMap(({ settings }) => [...(settings?.keys() ?? [])]))
  return [...flags].flatMap((flag): readonly Finding[] => {
    const groups = namesBy(observations, ({ settings }) => settings?.get(flag))
    if (groups.size < 2 || isExpected(flag, observations)) return []
    const values = [...groups.keys()]
    const danger = dangerOf(flag, values)
    const fix = isAboutContents(flag, values)
      ? 'copy the intended file to every member, which reloads it'
      : 'give all members the intended setting, and restart them one at a time'
    return [
      {
        severity: danger === undefined ? 'advice' : 'danger',
        about: listed(deviating([...groups.values()]).toSorted()),
        what: `--${flag} differs: ${listedByValue(groups)}.${danger ? ` ${danger}` : ''}`,
        remedy: danger === undefined ? `unless this is intended, ${fix}` : fix,
      },
    ]
  })
}
