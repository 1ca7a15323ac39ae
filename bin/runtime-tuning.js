/**
 * Whether the command line or the environment sets `--runtime-tuning=false`. The launcher needs to
 * know before the flag parser is loaded. The shell header of bin/etcd has the same check.
 */
function isRuntimeTuningDisabled() {
  const variable = `-runtime-tuning=${process.env.ETCD_RUNTIME_TUNING ?? ''}`
  return [...process.argv, variable].some((word) => /^--?runtime-tuning=[0fF]/.test(word))
}

module.exports = { isRuntimeTuningDisabled }
