export function withKeptShapes(code: string, names: readonly string[]): string
