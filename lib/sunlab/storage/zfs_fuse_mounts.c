/*
 * Lets zfs-fuse mount and unmount several file systems at once. It has three races that the ZFS of illumos lacks:
 *
 * - libfuse tells zfs-fuse of an unmount only if the session has seen the kernel's first request, FUSE_INIT. The
 *   listener reads no request while it closes another file system. A dataset that is mounted and unmounted in that time
 *   stays busy for ever. The mounting thread therefore answers that request itself.
 * - After fuse_session_add_chan, a thread announces its mount to the listener with two writes to one pipe. If the
 *   writes of two threads interleave, the listener waits for ever, and with it every ZFS file system of the node.
 * - The listener closes a session's descriptor again after fuse_session_destroy, when it may be another thread's.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#define WRITES_OF_AN_ANNOUNCEMENT 2

extern int __close(int descriptor);
extern void close_remaining_files(void *session, void *channel); /* zfs_fuse_closes.c */
extern ssize_t write_unless_abandoned(int descriptor, const char *data, size_t length); /* zfs_fuse_streams.c */
extern void forget_stream(int descriptor);

static pthread_mutex_t announcing = PTHREAD_MUTEX_INITIALIZER;
static __thread int writes_left;
static __thread int closed_descriptor = -1;

/* The kernel has queued the request during mount(2), so this does not wait. */
static void answer_first_request(void *session, void *channel)
{
	size_t (*buffer_size)(void *) = dlsym(RTLD_NEXT, "fuse_chan_bufsize");
	int (*receive)(void **, char *, size_t) = dlsym(RTLD_NEXT, "fuse_chan_recv");
	void (*process)(void *, const char *, size_t, void *) = dlsym(RTLD_NEXT, "fuse_session_process");
	char *request = malloc(buffer_size(channel));
	int length = request ? receive(&channel, request, buffer_size(channel)) : 0;

	if (length > 0)
		process(session, request, length, channel);
	free(request);
}

void fuse_session_add_chan(void *session, void *channel)
{
	void (*add)(void *, void *) = dlsym(RTLD_NEXT, "fuse_session_add_chan");

	add(session, channel);
	answer_first_request(session, channel);
	pthread_mutex_lock(&announcing);
	writes_left = WRITES_OF_AN_ANNOUNCEMENT;
}

ssize_t write(int descriptor, const void *data, size_t length)
{
	ssize_t written = write_unless_abandoned(descriptor, data, length);

	if (writes_left > 0 && --writes_left == 0)
		pthread_mutex_unlock(&announcing);
	return written;
}

void fuse_session_destroy(void *session)
{
	void (*destroy)(void *) = dlsym(RTLD_NEXT, "fuse_session_destroy");
	void *(*next_channel)(void *, void *) = dlsym(RTLD_NEXT, "fuse_session_next_chan");
	int (*descriptor_of)(void *) = dlsym(RTLD_NEXT, "fuse_chan_fd");
	void *channel = next_channel(session, NULL);
	int descriptor = channel ? descriptor_of(channel) : -1;

	if (channel)
		close_remaining_files(session, channel);
	destroy(session);
	closed_descriptor = descriptor;
}

int close(int descriptor)
{
	int is_repeated = descriptor >= 0 && descriptor == closed_descriptor;

	closed_descriptor = -1;
	forget_stream(descriptor);
	return is_repeated ? 0 : __close(descriptor);
}
