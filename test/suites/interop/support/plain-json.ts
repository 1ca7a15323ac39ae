/**
 * Normalizes a JSON gateway response: removes what Go's protojson varies between builds, and the
 * extra fields that we send for older clients.
 */
export function plainJson(text: string): string {
  return (
    text
      .replace(/("(?:[^"\\]|\\.)*")|, /g, (_all, string?: string) => string ?? ',')
      .replace('proto:\u00a0', 'proto: ')
      .replace(/,"error":"(?:[^"\\]|\\.)*"\}$/, '}')
      .replace(/,"grpc_code".*"http_status":"[^"]*"/, '')
      // In streams, etcd escapes HTML characters.
      .replace(/\\u(003c|003e|0026|2028|2029)/g, (_all, hex) =>
        String.fromCharCode(Number.parseInt(hex, 16)),
      )
  )
}
