/*
 * Removes side effects of zfs-fuse's commands that illumos does not have. The lab preloads this library into single
 * commands, and SUNLAB_ZFS_SKIP names the one effect to skip:
 *
 *   mount   `zpool import` mounts all file systems. It has no -N.
 *   sync    `zfs snapshot` calls sync(2), which waits for every file system of the machine.
 *   drop    `zfs rollback` drops the page cache of the whole machine, even if the file system is not mounted.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* A request on the socket of zfs-fuse. */
struct request {
	int32_t type, unused, ioctl;
	char rest[20];
};
enum { IOCTL_REQUEST = 0, POOL_IMPORT = ('Z' << 8) + 2, OBJSET_STATS = ('Z' << 8) + 18 };

static int skips(const char *effect)
{
	const char *skipped = getenv("SUNLAB_ZFS_SKIP");
	return skipped && !strcmp(skipped, effect);
}

/* zpool opens a dataset only after a successful import, and only to mount it. */
ssize_t write(int fd, const void *buffer, size_t size)
{
	static int has_imported;
	const struct request *request = buffer;

	if (size == sizeof *request && request->type == IOCTL_REQUEST && skips("mount")) {
		if (has_imported && request->ioctl == OBJSET_STATS)
			exit(0);
		has_imported |= request->ioctl == POOL_IMPORT;
	}
	return syscall(SYS_write, fd, buffer, size);
}

void sync(void)
{
	if (!skips("sync"))
		syscall(SYS_sync);
}

static int open_file(const char *path, int flags, va_list arguments)
{
	int mode = flags & O_CREAT ? va_arg(arguments, int) : 0;

	if (skips("drop") && !strcmp(path, "/proc/sys/vm/drop_caches"))
		path = "/dev/null";
	return syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

int open(const char *path, int flags, ...)
{
	va_list arguments;

	va_start(arguments, flags);
	int fd = open_file(path, flags, arguments);
	va_end(arguments);
	return fd;
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));
