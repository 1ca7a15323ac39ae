/** Profiles as `go tool pprof` reads them (github.com/google/pprof, profile.proto). */
import { counter, define, message, repeated, signedCounter, signedId, string } from './codec.js'

const ValueType = define('perftools.profiles.ValueType', {
  type: signedCounter(1),
  unit: signedCounter(2),
})

const Sample = define('perftools.profiles.Sample', {
  /** From the innermost call outwards. */
  locationId: repeated(counter(1)),
  value: repeated(signedCounter(2)),
})

const Line = define('perftools.profiles.Line', {
  functionId: counter(1),
  line: signedCounter(2),
})

const Location = define('perftools.profiles.Location', {
  id: counter(1),
  line: repeated(message(4, () => Line)),
})

const FunctionInfo = define('perftools.profiles.Function', {
  id: counter(1),
  name: signedCounter(2),
  systemName: signedCounter(3),
  filename: signedCounter(4),
  startLine: signedCounter(5),
})

/** Strings are indexes into `stringTable`, whose first element is empty. */
export const Profile = define('perftools.profiles.Profile', {
  sampleType: repeated(message(1, () => ValueType)),
  sample: repeated(message(2, () => Sample)),
  location: repeated(message(4, () => Location)),
  function: repeated(message(5, () => FunctionInfo)),
  stringTable: repeated(string(6)),
  timeNanos: signedId(9),
  durationNanos: signedCounter(10),
  periodType: message(11, () => ValueType),
  period: signedCounter(12),
})
