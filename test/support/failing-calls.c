/* Preloaded: writes to a file named errno-N, and the creation of a file named open-errno-N, fail
   with the error number N, and so does a connection to 127.0.0.99:N. Lookups of missing.invalid and
   again.invalid fail too. Every other call is passed on. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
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

int connect(int descriptor, const struct sockaddr *address, socklen_t length) {
  int (*real)(int, const struct sockaddr *, socklen_t) = dlsym(RTLD_NEXT, "connect");
  const struct sockaddr_in *to = (const struct sockaddr_in *)address;
  if (address->sa_family != AF_INET || to->sin_addr.s_addr != inet_addr("127.0.0.99"))
    return real(descriptor, address, length);
  errno = ntohs(to->sin_port);
  return -1;
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found) {
  int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) =
      dlsym(RTLD_NEXT, "getaddrinfo");
  if (name != NULL && strcmp(name, "missing.invalid") == 0) return EAI_NONAME;
  if (name != NULL && strcmp(name, "again.invalid") == 0) return EAI_AGAIN;
  return real(name, service, hints, found);
}
