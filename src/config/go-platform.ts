/** The platform under Go's names, for `etcd --version` and the startup log. */
const SYSTEMS: Readonly<Record<string, string>> = { win32: 'windows' }
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386' }

export const goPlatform = {
  version: `none (Node.js ${process.version})`,
  system: SYSTEMS[process.platform] ?? process.platform,
  architecture: ARCHITECTURES[process.arch] ?? process.arch,
} as const
