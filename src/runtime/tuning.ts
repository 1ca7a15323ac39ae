/**
 * The switch behind `--runtime-tuning`. It applies to the whole process and cannot be turned back
 * on. The variable is read here so that it also reaches programs without the flag: the proxies, the
 * command-line tools and the client library. Go spells false as `0`, `f` or `false`.
 */
let isEnabled = !/^[0fF]/.test(process.env.ETCD_RUNTIME_TUNING ?? '')

/** Whether V8 flags, forced garbage collection and undocumented Node.js APIs may be used. */
export function isRuntimeTuningEnabled(): boolean {
  return isEnabled
}

/** Selects the fallbacks. Connections that are already open keep their fast paths. */
export function disableRuntimeTuning(): void {
  isEnabled = false
}
