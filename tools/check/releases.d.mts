export interface Release {
  readonly version: string
  readonly commit: string
  /** Path of the release's recorded public surface, or of its diff. */
  readonly surface: string
  /** Path of the list of intended differences from that surface. */
  readonly changes: string
}

/** The releases that the working tree must stay compatible with, oldest first. */
export const RELEASES: readonly Release[]

/** The recorded surface of one of `RELEASES`, as `tools/check/surface.sh` printed it. */
export function readSurface(release: Release): string
