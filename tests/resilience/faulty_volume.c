// faulty_volume FOLDER MOUNTPOINT: shows FOLDER at MOUNTPOINT, with the faults that stdin orders.
//
// An order is a line "KINDS DELAY_MS ERRNO". KINDS is a sum of `enum kind`. A delay of -1 lasts until the next order.
// With BANDWIDTH the delay is for each MB that is written, and a sync waits for all writes before it.
// The mount and each order are answered with the number of calls that were hit. The program ends with its stdin.
// The kernel caches names, but no data and no attributes. So one system call is mostly one call here.
#define _GNU_SOURCE
#define FUSE_USE_VERSION 312
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum kind { READ = 1, CHANGE = 2, LOOK = 4, SYNC = 8, TABLE_SYNC = 16, BANDWIDTH = 32 };
typedef struct fuse_file_info file;

static _Atomic int kinds, delay_ms, failure, hits;

static int suffer(int kind) {
  if (kinds & kind) ++hits;
  while ((kinds & kind) && delay_ms < 0) usleep(5000);
  const int ms = delay_ms;
  if ((kinds & kind) && ms > 0) usleep(1000 * ms);
  return (kinds & kind) ? failure : 0;
}

// Queues so many bytes for the disk. Returns the microseconds until it has written them.
static long enqueue(size_t bytes) {
  static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  static long idle_us;
  if (!(kinds & BANDWIDTH)) return 0;
  ++hits;
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  const long now_us = now.tv_sec * 1000000 + now.tv_nsec / 1000;
  pthread_mutex_lock(&mutex);
  const long wait_us = (idle_us > now_us ? idle_us - now_us : 0) + (long)bytes * delay_ms / 1000;
  idle_us = now_us + wait_us;
  pthread_mutex_unlock(&mutex);
  return wait_us;
}

static int result(long returned) { return returned < 0 ? -errno : (int)returned; }
#define PASS(kind, call) ((errno = suffer(kind)) ? -errno : result(call))

static const char *here(const char *path) { return path[1] ? path + 1 : "."; }

static int on_getattr(const char *p, struct stat *s, file *f) {
  return PASS(LOOK, f ? fstat(f->fh, s) : lstat(here(p), s));
}
static int on_create(const char *p, mode_t mode, file *f) {
  const int fd = PASS(f->flags & (O_ACCMODE | O_CREAT) ? CHANGE : LOOK, open(here(p), f->flags, mode));
  f->fh = fd;
  f->direct_io = !strstr(p, "/snap/");  // etcd maps its database, which needs the cache
  return fd < 0 ? fd : 0;
}
static int on_readdir(const char *p, void *to, fuse_fill_dir_t fill, off_t at, file *f, enum fuse_readdir_flags how) {
  const int fd = PASS(LOOK, openat(f->fh, ".", O_RDONLY));
  if (fd < 0) return fd;
  DIR *folder = fdopendir(fd);
  for (struct dirent *each; (each = readdir(folder));) fill(to, each->d_name, NULL, 0, 0);
  return closedir(folder);
}
static int on_truncate(const char *p, off_t size, file *f) {
  return PASS(CHANGE, f ? ftruncate(f->fh, size) : truncate(here(p), size));
}
static int on_fallocate(const char *p, int mode, off_t at, off_t size, file *f) {
  return PASS(CHANGE, fallocate(f->fh, mode, at, size));
}
static int on_write(const char *p, const char *from, size_t size, off_t at, file *f) {
  enqueue(size);
  return PASS(CHANGE, pwrite(f->fh, from, size, at));
}
static int on_read(const char *p, char *to, size_t size, off_t at, file *f) {
  return PASS(READ, pread(f->fh, to, size, at));
}
static int on_rename(const char *p, const char *to, unsigned how) {
  return PASS(CHANGE, renameat2(AT_FDCWD, here(p), AT_FDCWD, here(to), how));
}
static int on_chmod(const char *p, mode_t mode, file *f) {
  return PASS(CHANGE, f ? fchmod(f->fh, mode) : chmod(here(p), mode));
}
static int on_open(const char *p, file *f) { return on_create(p, 0, f); }
static int on_release(const char *p, file *f) { return result(close(f->fh)); }
static int on_fsync(const char *p, int only_data, file *f) {
  char link[64], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", (int)f->fh);
  const int is_table = readlink(link, path, sizeof path - 1) > 0 && strstr(path, ".sst");
  if (kinds & BANDWIDTH) usleep(enqueue(0));
  return PASS(CHANGE | SYNC | (is_table ? TABLE_SYNC : 0), fsync(f->fh));
}
static int on_statfs(const char *p, struct statvfs *s) { return PASS(LOOK, statvfs(".", s)); }
static int on_mkdir(const char *p, mode_t mode) { return PASS(CHANGE, mkdir(here(p), mode)); }
static int on_rmdir(const char *p) { return PASS(CHANGE, rmdir(here(p))); }
static int on_unlink(const char *p) { return PASS(CHANGE, unlink(here(p))); }
static int on_link(const char *p, const char *to) { return PASS(CHANGE, link(here(p), here(to))); }

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  config->use_ino = config->hard_remove = config->nullpath_ok = 1;
  config->attr_timeout = 0;
  config->entry_timeout = 3600;
  return NULL;
}

static void *obey(void *unused) {
  for (int k, d, e; dprintf(STDOUT_FILENO, "%d\n", hits) > 0 && scanf("%d %d %d", &k, &d, &e) == 3;) {
    failure = e;
    delay_ms = d;
    kinds = k;
  }
  _exit(0);
}

int main(int count, char **words) {
  static const struct fuse_operations calls = {
      .init = on_init, .getattr = on_getattr, .statfs = on_statfs, .chmod = on_chmod, .create = on_create,
      .open = on_open, .release = on_release, .read = on_read, .write = on_write, .fsync = on_fsync,
      .truncate = on_truncate, .fallocate = on_fallocate, .rename = on_rename, .link = on_link, .unlink = on_unlink,
      .mkdir = on_mkdir, .rmdir = on_rmdir, .opendir = on_open, .releasedir = on_release, .readdir = on_readdir,
      .fsyncdir = on_fsync};
  if (count != 3) return fputs("usage: faulty_volume FOLDER MOUNTPOINT\n", stderr), 2;
  struct fuse_args arguments = FUSE_ARGS_INIT(1, words);
  struct fuse *volume = fuse_new(&arguments, &calls, sizeof calls, NULL);
  if (!volume || fuse_mount(volume, words[2]) != 0 || chdir(words[1]) != 0) return perror("faulty_volume"), 1;
  pthread_t thread;
  pthread_create(&thread, NULL, obey, NULL);
  struct fuse_loop_config *loop = fuse_loop_cfg_create();
  fuse_loop_cfg_set_max_threads(loop, 64);
  return fuse_loop_mt(volume, loop);
}
