/** Runs a subcommand with the arguments after its name, and sets the process exit code. */
export type Command = (argv: readonly string[]) => Promise<void>

/**
 * The subcommands, such as `etcd gateway start`. Each is loaded on demand, so that it does not slow
 * down the startup of a member.
 */
const loaders: Readonly<Record<string, () => Promise<Command>>> = {
  discovery: async () => (await import('./discovery-command.js')).runDiscovery,
  gateway: async () => (await import('./gateway-command.js')).runGateway,
  'migrate-v2': async () => (await import('./migrate-v2/migrate-main.js')).migrateV2,
  'grpc-proxy': async () => (await import('./grpc-proxy-command.js')).runGrpcProxy,
}

/** The loader of the subcommand named `word`; undefined if the arguments are for a member. */
export function findCommand(word: string | undefined): (() => Promise<Command>) | undefined {
  return word !== undefined && Object.hasOwn(loaders, word) ? loaders[word] : undefined
}
