/*
 * Ends a send or receive when its command has exited, as a signal does on illumos (issig in dmu_send.c, dmu_recv.c).
 *
 * The command passes its stream to a thread of zfs-fuse. That thread would keep waiting for the other end of the pipe,
 * and keep the pool busy. Here it also watches the command's socket.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

extern ssize_t __read(int descriptor, void *data, size_t length);
extern ssize_t __write(int descriptor, const void *data, size_t length);

static __thread int stream = -1;
static __thread int command = -1;
static __thread int is_socket;

ssize_t recvmsg(int socket, struct msghdr *message, int flags)
{
	ssize_t received = syscall(SYS_recvmsg, socket, message, flags);
	struct cmsghdr *control = received < 0 ? NULL : CMSG_FIRSTHDR(message);
	struct stat status;
	int passed;

	if (!control || control->cmsg_level != SOL_SOCKET || control->cmsg_type != SCM_RIGHTS)
		return received;
	memcpy(&passed, CMSG_DATA(control), sizeof passed);
	if (fstat(passed, &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode))) {
		stream = passed;
		command = socket;
		is_socket = S_ISSOCK(status.st_mode);
	}
	return received;
}

/* Returns whether the stream is ready. If the command has exited instead, sets errno. */
static int wait_for_stream(short event)
{
	struct pollfd watched[] = {{stream, event, 0}, {command, 0, 0}};

	while (poll(watched, 2, -1) < 0 && errno == EINTR)
		;
	errno = EINTR;
	return !(watched[1].revents & POLLHUP);
}

ssize_t read(int descriptor, void *data, size_t length)
{
	return stream < 0 || descriptor != stream || wait_for_stream(POLLIN) ? __read(descriptor, data, length) : -1;
}

/* A pipe that is ready takes PIPE_BUF bytes without blocking. */
ssize_t write_unless_abandoned(int descriptor, const char *data, size_t length)
{
	size_t done = 0;

	if (stream < 0 || descriptor != stream)
		return __write(descriptor, data, length);
	while (done < length) {
		size_t left = length - done;
		ssize_t written;

		if (!wait_for_stream(POLLOUT))
			return -1;
		if (is_socket)
			written = send(stream, data + done, left, MSG_DONTWAIT);
		else
			written = __write(stream, data + done, left < PIPE_BUF ? left : PIPE_BUF);
		if (written < 0 && errno != EAGAIN)
			return -1;
		done += written < 0 ? 0 : written;
	}
	return length;
}

void forget_stream(int descriptor)
{
	if (descriptor == stream || descriptor == command)
		stream = command = -1;
}
