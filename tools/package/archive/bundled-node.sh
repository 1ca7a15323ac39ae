# Sourced by the programs in this directory, with their resolved path in `self`. Sets `runtime` to
# the directory of the bundled Node.js, and lets it find the libraries that come with it.
# shellcheck disable=SC2154 # The caller sets self.
runtime=${self%/bin/*}/node
case $runtime in
  # These characters separate the entries of the list. The dynamic linker expands $ORIGIN, but needs /proc for that.
  *[:\;]*) libraries='$ORIGIN/../../node/lib' ;;
  *) libraries=$runtime/lib ;;
esac
export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$libraries"
