/*
 * Lets zfs-fuse mount several file systems at once. After fuse_session_add_chan, a thread announces its mount to the
 * listener with two writes to one pipe. zfs-fuse takes no lock for them, and if the writes of two threads interleave,
 * the listener waits for ever, and with it every ZFS file system of the node.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <unistd.h>

#define WRITES_OF_AN_ANNOUNCEMENT 2

extern ssize_t __write(int descriptor, const void *data, size_t length);

static pthread_mutex_t announcing = PTHREAD_MUTEX_INITIALIZER;
static __thread int writes_left;

void fuse_session_add_chan(void *session, void *channel)
{
	void (*add)(void *, void *) = dlsym(RTLD_NEXT, "fuse_session_add_chan");

	add(session, channel);
	pthread_mutex_lock(&announcing);
	writes_left = WRITES_OF_AN_ANNOUNCEMENT;
}

ssize_t write(int descriptor, const void *data, size_t length)
{
	ssize_t written = __write(descriptor, data, length);

	if (writes_left > 0 && --writes_left == 0)
		pthread_mutex_unlock(&announcing);
	return written;
}
