/** The oldest supported version, as in package.json. */
const NEEDED = '20.19'

const partsOf = (version) => version.split('.').map(Number)

/** Exits with an explanation on an older Node.js, such as that of a Linux distribution. */
function refuseOldNode() {
  const [neededMajor, neededMinor] = partsOf(NEEDED)
  const [major, minor] = partsOf(process.versions.node)
  if (major > neededMajor || (major === neededMajor && minor >= neededMinor)) return
  process.stderr.write(
    `This needs Node.js ${NEEDED} or later: ${process.execPath} is ${process.versions.node}\n`,
  )
  process.exit(1)
}

module.exports = { refuseOldNode }
