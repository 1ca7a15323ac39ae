import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import type { Run } from '../../session/session.js'

export const doctorCommand: Command<Run> = {
  use: 'doctor',
  isExtension: true,
  short: 'Diagnoses current and upcoming cluster problems and suggests fixes',
  long:
    'Checks every member and lists the findings, most severe first, each with a suggested ' +
    'fix.\n' +
    'BROKEN: failing now. DANGER: will fail soon, or after one more failure. ADVICE: not ' +
    'urgent.\n' +
    'Suggested commands include the endpoints and TLS flags. Checks that could not run are ' +
    'listed last.\n' +
    'To compare their data, the voters hash their backends, which needs the root role.\n' +
    'So does the comparison of the security and backup settings of the members.\n' +
    'One reachable voting member is enough, even without a quorum.\n' +
    'The exit code is 6 if there is a BROKEN or DANGER finding, and 0 otherwise.\n',
  run: async (session) => {
    if (session.args.length > 0) throw badArguments('doctor command does not accept any arguments')
    await (await import('./doctor.js')).runDoctor(session)
  },
}
