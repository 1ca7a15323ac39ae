/** Called with the reason when a member cannot continue. */
export type OnEnd = (reason: 'failed' | 'removed', message: string, cause: unknown) => void

/**
 * Restores a member while its backend files are still being verified, and waits for both. If the
 * restore fails and a file is corrupt, the error reports the corruption, which says more than the
 * resulting error of LevelDB or the member.
 */
export async function restoreVerified<Restored>(
  engines: { readonly verified: () => Promise<void> },
  onEnd: OnEnd,
  restore: (onEnd: OnEnd) => Promise<Restored>,
): Promise<Restored> {
  let isVerified = false
  let onCorruption: (error: unknown) => void = () => undefined
  const corrupted = new Promise<never>((_, reject) => {
    onCorruption = reject
  })
  const restoring = restore((reason, message, cause) => {
    if (isVerified) onEnd(reason, message, cause)
    else engines.verified().then(() => onEnd(reason, message, cause), onCorruption)
  })
  try {
    return await Promise.race([restoring, corrupted])
  } finally {
    await engines.verified()
    isVerified = true
  }
}
