/** Linux is for production. Windows and macOS are for development. */
export const IS_LINUX = process.platform === 'linux'
/** See docs/develop/windows-macos.md for what differs there. */
export const IS_WINDOWS = process.platform === 'win32'
