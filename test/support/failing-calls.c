/* Preloaded: writes to a file named errno-N, and the creation of a file named open-errno-N, fail
   with the error number N. Every other call is passed on. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int fails(const char *path, const char *prefix) {
  const char *found = strstr(path, prefix);
  if (found != NULL) errno = atoi(found + strlen(prefix));
  return found != NULL;
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
  ssize_t (*real)(int, const void *, size_t) = dlsym(RTLD_NEXT, "write");
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  if (readlink(link, path, sizeof path - 1) > 0 && fails(path, "/errno-")) return -1;
  return real(descriptor, bytes, count);
}

int open64(const char *path, int flags, ...) {
  int (*real)(const char *, int, ...) = dlsym(RTLD_NEXT, "open64");
  va_list rest;
  va_start(rest, flags);
  int mode = va_arg(rest, int);
  va_end(rest);
  return fails(path, "/open-errno-") ? -1 : real(path, flags, mode);
}

int open(const char *path, int flags, ...) __attribute__((alias("open64")));
