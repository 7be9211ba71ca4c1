/*
 * umount(8) for the private zfs-fuse of zfs_host.py, whose commands run it as `umount [-l] DIRECTORY`.
 *
 * On Solaris an unmount returns when the file system is written and closed. Linux's returns before zfs-fuse has noticed
 * it. Until then a receive does not see the last writes, and a mount or a destroy finds the dataset busy. zfs-fuse has
 * finished when it has closed the descriptor of /dev/fuse on which the kernel reports an error.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

static pid_t find_zfs_fuse(void)
{
	struct sockaddr_un address = {AF_UNIX, "/run/zfs/zfs_socket"};
	struct ucred peer;
	socklen_t size = sizeof peer;
	int client = socket(AF_UNIX, SOCK_STREAM, 0);

	if (connect(client, (struct sockaddr *)&address, sizeof address) ||
	    getsockopt(client, SOL_SOCKET, SO_PEERCRED, &peer, &size))
		err(1, "%s", address.sun_path);
	close(client);
	return peer.pid;
}

static int is_unmounting(pid_t pid)
{
	char path[32];
	int process = syscall(SYS_pidfd_open, pid, 0), found = 0;

	snprintf(path, sizeof path, "/proc/%d/fd", pid);
	DIR *descriptors = opendir(path);
	if (process < 0 || !descriptors)
		err(1, "%s", path);
	for (struct dirent *entry; !found && (entry = readdir(descriptors));) {
		char target[16] = "";

		if (readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target - 1) < 0 ||
		    strcmp(target, "/dev/fuse"))
			continue;
		struct pollfd copy = {syscall(SYS_pidfd_getfd, process, atoi(entry->d_name), 0)};
		if (copy.fd < 0 && errno != EBADF)
			err(1, "pidfd_getfd");
		found = poll(&copy, 1, 0) > 0;
		close(copy.fd);
	}
	closedir(descriptors);
	close(process);
	return found;
}

int main(int count, char **arguments)
{
	const char *place = arguments[count - 1];
	pid_t pid = find_zfs_fuse();
	struct statfs unused;

	/* close(2) only queues its request, and the unmount would drop it. This request is answered behind it. */
	statfs(place, &unused);
	if (umount2(place, count > 2 ? MNT_DETACH : 0))
		err(1, "%s", place);
	while (is_unmounting(pid))
		usleep(2000);
	return 0;
}
