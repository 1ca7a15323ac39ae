import { redactUrlPasswords } from './redact-url-passwords.js'

const HIDDEN = '***'
/** A flag whose value is a secret, and comes as the next argument. */
const SECRET_FLAG = /^--?([\w-]*password|join-token)$/
/** A secret flag in the form `--flag=value`. */
const SECRET_VALUE = /^(--?(?:[\w-]*password|join-token)=).*$/s
/** An age secret key, given by mistake in place of its public key. */
const AGE_IDENTITY = /AGE-SECRET-KEY-[\w-]+/gi

/** Masks passwords and join tokens in a command line, for the server log and debug endpoints. */
export const redactArguments = (args: readonly string[]): readonly string[] =>
  args.map((argument, at) =>
    SECRET_FLAG.test(args[at - 1] ?? '')
      ? HIDDEN
      : redactUrlPasswords(
          argument.replace(SECRET_VALUE, `$1${HIDDEN}`).replace(AGE_IDENTITY, HIDDEN),
        ),
  )
