/** python-etcd3 reports a cancelled watch to the application only if it has a compact revision. */
export const isPythonClient = (call: { metadata(key: string): string | undefined }): boolean =>
  call.metadata('user-agent')?.includes('grpc-python') === true
