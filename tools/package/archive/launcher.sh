#!/bin/sh
# Runs the program of the same name in bin/, from any path and through symbolic links.
self=$(readlink -f -- "$0")
if [ ! -f "${self%/*}/bin/bundled-node.sh" ]; then
  echo "$self needs the other files of its archive. Keep the unpacked directory, and link to the program instead of copying it: ln -s DIRECTORY/${self##*/} /usr/local/bin/" >&2
  exit 1
fi
# This shell may drop variables that a command of etcdctl must inherit.
case "${self##*/}: $* " in etcdctl:*" lo"* | etcdctl:*" wa"* | etcdctl:*" exec-w"* | etcdctl:*" sh"*) . "${self%/*}/bin/record-inheritance.sh" ;; esac
exec "${self%/*}/bin/@PROGRAM@" "$@"
