// Owns: what runs in every child of this process between fork and exec. Only there can no other thread open another file.
// It also exports malloc_trim, for which Node has no call.
// After a change, run `node bin/native.mjs`. The reasons are in docs/decisions/0048-what-a-child-inherits.md.

#define _GNU_SOURCE
#include <dirent.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/close_range.h>
#include <node_api.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FIRST_PRIVATE_FD 3

// glibc exports the first and musl the second, so one build serves both.
extern int __register_atfork(void (*)(void), void (*)(void), void (*)(void), void *) __attribute__((weak));
extern int pthread_atfork(void (*)(void), void (*)(void), void (*)(void)) __attribute__((weak));
// Only glibc has this one.
extern int malloc_trim(size_t) __attribute__((weak));

static volatile bool withholds_capabilities;

// Uses system calls only, because a forked child must not allocate.
static bool mark_listed_descriptors(void) {
  int folder = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return false;
  _Alignas(struct dirent64) char buffer[4096];
  long bytes;
  while ((bytes = syscall(SYS_getdents64, folder, buffer, sizeof buffer)) > 0) {
    for (long at = 0; at < bytes;) {
      const struct dirent64 *entry = (const struct dirent64 *)(buffer + at);
      int fd = 0;
      for (const char *digit = entry->d_name; *digit >= '0' && *digit <= '9'; digit++) fd = 10 * fd + (*digit - '0');
      if (fd >= FIRST_PRIVATE_FD) fcntl(fd, F_SETFD, FD_CLOEXEC);
      at += entry->d_reclen;
    }
  }
  close(folder);
  return bytes == 0;
}

// Only these two sets outlast the change of user, which needs the others.
static void clear_inherited_capabilities(void) {
  // capset would clear the ambient set too, but a security policy may deny that call.
  prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0L, 0L, 0L);
  struct __user_cap_header_struct self = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];
  if (syscall(SYS_capget, &self, sets) != 0) return;
  sets[0].inheritable = sets[1].inheritable = 0;
  syscall(SYS_capset, &self, sets);
}

// Descriptors are marked, not closed: libuv still needs its own, and it unmarks those that the caller listed in `stdio`.
static void in_child(void) {
  if (withholds_capabilities) clear_inherited_capabilities();
  // close_range needs Linux 5.11, and the list needs /proc.
  if (syscall(SYS_close_range, FIRST_PRIVATE_FD, ~0U, CLOSE_RANGE_CLOEXEC) == 0 || mark_listed_descriptors()) return;
  for (long fd = sysconf(_SC_OPEN_MAX) - 1; fd >= FIRST_PRIVATE_FD; fd--) fcntl(fd, F_SETFD, FD_CLOEXEC);
}

__attribute__((constructor)) static void on_load(void) {
  if (__register_atfork) __register_atfork(NULL, NULL, in_child, NULL);
  else pthread_atfork(NULL, NULL, in_child);
}

static napi_value withhold_capabilities(napi_env env, napi_callback_info info) {
  withholds_capabilities = true;
  return NULL;
}

struct trim {
  napi_async_work work;
  napi_deferred deferred;
};

static void run_trim(napi_env env, void *data) {
  malloc_trim(0);
}

static void finish_trim(napi_env env, napi_status status, void *data) {
  struct trim *trim = data;
  napi_value undefined;
  if (napi_get_undefined(env, &undefined) == napi_ok) napi_resolve_deferred(env, trim->deferred, undefined);
  if (trim->work) napi_delete_async_work(env, trim->work);
  free(trim);
}

// Runs on libuv's thread pool and returns a promise. Without glibc, it returns undefined.
static napi_value trim_memory(napi_env env, napi_callback_info info) {
  napi_value name, promise;
  if (!malloc_trim || napi_create_string_utf8(env, "malloc_trim", NAPI_AUTO_LENGTH, &name) != napi_ok) return NULL;
  struct trim *trim = calloc(1, sizeof *trim);
  if (!trim || napi_create_promise(env, &trim->deferred, &promise) != napi_ok) {
    free(trim);
    return NULL;
  }
  napi_status status = napi_create_async_work(env, NULL, name, run_trim, finish_trim, trim, &trim->work);
  if (status == napi_ok) status = napi_queue_async_work(env, trim->work);
  if (status != napi_ok) finish_trim(env, status, trim);
  return promise;
}

NAPI_MODULE_INIT() {
  static const napi_property_descriptor functions[] = {
    {.utf8name = "withholdCapabilities", .method = withhold_capabilities},
    {.utf8name = "trimMemory", .method = trim_memory},
  };
  return napi_define_properties(env, exports, sizeof functions / sizeof *functions, functions) == napi_ok ? exports : NULL;
}
