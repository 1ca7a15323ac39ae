/* Preloaded: while the file FAILING_READS exists, reads of segment files fail with EIO. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

ssize_t pread64(int descriptor, void *bytes, size_t count, off64_t offset) {
  ssize_t (*real)(int, void *, size_t, off64_t) = dlsym(RTLD_NEXT, "pread64");
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  int isSegment = readlink(link, path, sizeof path - 1) > 0 && strstr(path, ".seg") != NULL;
  if (!isSegment || access(getenv("FAILING_READS"), F_OK) != 0)
    return real(descriptor, bytes, count, offset);
  errno = EIO;
  return -1;
}

ssize_t pread(int descriptor, void *bytes, size_t count, off_t offset) {
  return pread64(descriptor, bytes, count, offset);
}
