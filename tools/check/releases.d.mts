export interface Release {
  readonly version: string
  readonly commit: string
}

/** The releases that can share a cluster with the working tree, oldest first. */
export const RELEASES: readonly Release[]

/** The newest of `RELEASES`. */
export const LAST_RELEASE: Release

/**
 * The paths of a release's public surface, as `tools/check/surface.sh` printed it, and of the list of
 * intended differences from it. Only the last release has these files.
 */
export function surfaceFiles(version: string): Readonly<{ surface: string; changes: string }>
