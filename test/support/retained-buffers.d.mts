export function measuredEnvironment(prefix: string): Record<string, string>
export function retainedBufferBytes(pid: number, prefix: string): Promise<number>
