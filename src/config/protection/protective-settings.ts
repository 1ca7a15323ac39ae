/** The settings that protect a member's data, and the names under which people write them. */
import { parseBoolean } from '../../cli/go-value.js'
import { yamlPath } from '../flags/flag-definition.js'
import { type FlagName, flagTable, type NamedFlag } from '../flags/flag-table.js'
import type { Settings } from '../sources/settings.js'
import { resolvePlain } from '../yaml/go-yaml-scalar.js'
import type { Side, TlsNeed } from './tls-port.js'

interface Protection {
  /** What the setting needs from the listeners of a side. */
  readonly tls?: readonly [Side, TlsNeed]
  /** The only value that protects. Default: any but the flag's default, `*` and none. */
  readonly value?: string
  /** Whether other settings give the same protection, or leave nothing to protect. */
  readonly isCovered?: (settings: Settings) => boolean
}

/** Whether the side has a certificate of its own, from a file or generated. */
export const hasCertificate = (settings: Settings, side: Side): boolean =>
  side === 'peer'
    ? settings.get('peer-cert-file') !== '' || settings.get('peer-auto-tls')
    : settings.get('cert-file') !== '' || settings.get('auto-tls')

const hasCa = (settings: Settings, side: Side): boolean =>
  side === 'peer'
    ? settings.get('peer-trusted-ca-file') !== '' || settings.get('peer-ca-file') !== ''
    : settings.get('trusted-ca-file') !== '' || settings.get('ca-file') !== ''

const encryption = (side: Side): Protection => ({
  tls: [side, 'encryption'],
  isCovered: (settings) => hasCertificate(settings, side),
})
/** A CA file alone makes a TLS listener require a certificate. */
const withCa = (side: Side, need: TlsNeed): Protection => ({
  tls: [side, need],
  isCovered: (settings) => hasCa(settings, side),
})
const certificateCheck = (side: Side): Protection => ({ tls: [side, 'certificate-check'] })

const hasNoDiscovery = (settings: Settings): boolean =>
  settings.get('discovery-endpoints').length === 0

const PROTECTIONS: Readonly<Partial<Record<FlagName, Protection>>> = {
  'cert-file': encryption('client'),
  'auto-tls': encryption('client'),
  'trusted-ca-file': withCa('client', 'ca'),
  'ca-file': withCa('client', 'ca'),
  'client-cert-auth': withCa('client', 'certificate-check'),
  'client-cert-allowed-cn': certificateCheck('client'),
  'client-cert-allowed-hostname': certificateCheck('client'),
  'client-crl-file': certificateCheck('client'),
  'peer-cert-file': encryption('peer'),
  'peer-auto-tls': encryption('peer'),
  'peer-trusted-ca-file': withCa('peer', 'ca'),
  'peer-ca-file': withCa('peer', 'ca'),
  'peer-client-cert-auth': withCa('peer', 'certificate-check'),
  'peer-cert-allowed-cn': certificateCheck('peer'),
  'peer-cert-allowed-hostname': certificateCheck('peer'),
  'peer-crl-file': certificateCheck('peer'),
  'certificate-recheck-interval': {},
  'cipher-suites': { isCovered: (settings) => settings.get('tls-min-version') === 'TLS1.3' },
  'tls-min-version': { value: 'TLS1.3' },
  'host-whitelist': {},
  'enable-v2': { isCovered: (settings) => settings.get('v2-deprecation') !== 'not-yet' },
  proxy: { value: 'readonly' },
  'audit-log': {},
  'audit-log-on-failure': {
    value: 'block',
    isCovered: (settings) => settings.get('audit-log') === '',
  },
  'backup-dir': {},
  'backup-encryption-recipients': { isCovered: (settings) => settings.get('backup-dir') === '' },
  'discovery-cacert': { isCovered: hasNoDiscovery },
  'discovery-insecure-transport': {
    isCovered: (settings) => hasNoDiscovery(settings) || settings.get('discovery-cacert') !== '',
  },
}

/** A flag that can ask for a protection. */
export type ProtectiveFlag = NamedFlag & { readonly protection: Protection }

/** The protective flags, in the order of the flag table. */
export const protectiveFlags: readonly ProtectiveFlag[] = flagTable.flatMap((flag) => {
  const protection = PROTECTIONS[flag.name]
  return protection === undefined ? [] : [{ ...flag, protection }]
})

/** Whether a value, which may be invalid, asks for the flag's protection. */
export function asksFor(flag: ProtectiveFlag, text: string): boolean {
  if (flag.protection.value !== undefined) return text === flag.protection.value
  if (flag.kind === 'boolean') {
    const parsed = parseBoolean(text)
    const meant = parsed.kind === 'value' ? parsed.value : resolvePlain(text)
    return meant !== null && String(meant) !== flag.default
  }
  const items = text.split(',').map((item) => item.trim())
  if (items.includes('*') || items.every((item) => item === '')) return false
  return flag.kind !== 'duration' || /[1-9]/.test(text)
}

/** Whether the merged settings turn the protection on. */
export const isTurnedOn = (flag: ProtectiveFlag, settings: Settings): boolean =>
  asksFor(flag, String(settings.valueOf(flag))) || flag.protection.isCovered?.(settings) === true

const lettersOf = (name: string): string => name.toLowerCase().replace(/[-_]/g, '')

/** What people write for a flag: its name with or without its side, its key, or etcd 2's name. */
const spellingsOf = (flag: NamedFlag): readonly string[] =>
  [flag.name, flag.name.replace(/^(?:client|peer)-/, ''), yamlPath(flag)?.at(-1) ?? flag.name]
    .flatMap((name) => [name, name.replace('trusted-', '')])
    .map(lettersOf)

/** Whether any word of the text may name a protective flag. */
export function mentionsProtection(text: string): boolean {
  const letters = lettersOf(text)
  return protectiveFlags.flatMap(spellingsOf).some((spelling) => letters.includes(spelling))
}

/**
 * The protective flag that a dotted key, or a variable without its prefix, resembles. The whole
 * path decides between clients and peers.
 */
export function intendedFlag(path: string): ProtectiveFlag | undefined {
  const letters = lettersOf(path)
  const name = letters.slice(letters.lastIndexOf('.') + 1)
  // Keys for the connection to a discovery cluster say nothing about this member's listeners.
  const isDiscovery = letters.includes('discovery')
  const flags = protectiveFlags.filter(
    (flag) =>
      flag.name.startsWith('discovery-') === isDiscovery && spellingsOf(flag).includes(name),
  )
  const isPeer = letters.includes('peer')
  return flags.find((flag) => flag.name.startsWith('peer-') === isPeer) ?? flags[0]
}
