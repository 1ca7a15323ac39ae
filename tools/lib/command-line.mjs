/** Command-line parsing for the scripts in tools/ and bench/. */
import yargs from 'yargs'

/**
 * Parses `process.argv` and returns the values by name. Prints help for `--help`, and exits with code 2 on an unknown option, a
 * surplus argument or a value that should be a number and is not.
 *
 * `usage` lists the positional arguments in yargs syntax, such as `<directory> [packages..]`. `positionals` and `options` are
 * yargs definitions by name.
 */
export function parseCommandLine({ description, usage = '', positionals = {}, options = {} }) {
  const define = (command) => {
    for (const [name, definition] of Object.entries(positionals))
      command.positional(name, definition)
    return command.options(options)
  }
  const checkNumbers = (values) => {
    const name = Object.keys(values).find((key) => Number.isNaN(values[key]))
    return name === undefined || `${name} must be a number`
  }
  return yargs(process.argv.slice(2))
    .command(`$0 ${usage}`.trim(), description, define)
    .check(checkNumbers)
    .strict()
    .version(false)
    .wrap(100)
    .fail((message, error, parser) => {
      process.stderr.write(`${message ?? error}\n\n`)
      parser.showHelp()
      process.exit(2)
    })
    .parseSync()
}
