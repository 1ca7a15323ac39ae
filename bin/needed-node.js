/** Whether `engines` in package.json allows a version. Early 22.x lacks features that 20.19 has. */
function isSupported(version) {
  const [major, minor] = version.split('.').map(Number)
  return major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19)
}

/** Exits with an explanation on an older Node.js, such as that of a Linux distribution. */
function refuseOldNode() {
  const version = process.versions.node
  if (isSupported(version)) return
  process.stderr.write(
    `This needs Node.js 22.12 or later, or 20.19 or a later 20.x: ${process.execPath} is ${version}\n`,
  )
  process.exit(1)
}

module.exports = { refuseOldNode }
