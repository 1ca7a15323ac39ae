export function createAgedDirectory(
  member: Readonly<{ directory: string; name: string; peerUrl: string; cluster: string }>,
  age: Readonly<{ revision: number; index: number }>,
): Promise<void>
