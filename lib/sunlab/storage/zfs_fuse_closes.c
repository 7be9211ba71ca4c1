/*
 * Closes the files that zfs-fuse still has open when their file system is unmounted.
 *
 * close(2) only queues FUSE_RELEASE, and an unmount discards the queue. zfs-fuse would then wait for ever for the file
 * to be closed, and serve no other file system meanwhile. This library therefore notes each open file, and sends the
 * missing requests itself.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

struct release_request {
	struct fuse_in_header header;
	struct fuse_release_in body;
};

struct open_file {
	struct open_file *next;
	void *session;
	struct release_request release;
};

static pthread_mutex_t list_lock = PTHREAD_MUTEX_INITIALIZER;
static struct open_file *open_files;
static __thread const struct fuse_in_header *open_request;
static __thread void *open_session;
static void (*process)(void *, const void *, size_t, void *);

__attribute__((constructor)) static void find_libfuse(void)
{
	process = dlsym(RTLD_NEXT, "fuse_session_process");
}

/* The reply to FUSE_CREATE begins with the new file's entry. All three kinds of reply end with the handle. */
static void add_file(const struct iovec *reply)
{
	const struct fuse_entry_out *entry = reply->iov_base;
	const struct fuse_open_out *opened = (void *)((char *)reply->iov_base + reply->iov_len - sizeof *opened);
	struct open_file *file = calloc(1, sizeof *file);

	if (!file)
		abort();
	file->session = open_session;
	file->release.header = *open_request;
	file->release.header.len = sizeof file->release;
	file->release.header.opcode = open_request->opcode == FUSE_OPENDIR ? FUSE_RELEASEDIR : FUSE_RELEASE;
	if (open_request->opcode == FUSE_CREATE)
		file->release.header.nodeid = entry->nodeid;
	file->release.body.fh = opened->fh;
	pthread_mutex_lock(&list_lock);
	file->next = open_files;
	open_files = file;
	pthread_mutex_unlock(&list_lock);
}

/* Unlink and return the session's file with this handle, or any of its files if `handle` is NULL. */
static struct open_file *take_file(void *session, const uint64_t *handle)
{
	struct open_file *file;

	pthread_mutex_lock(&list_lock);
	for (struct open_file **link = &open_files; (file = *link); link = &file->next) {
		if (file->session == session && (!handle || file->release.body.fh == *handle)) {
			*link = file->next;
			break;
		}
	}
	pthread_mutex_unlock(&list_lock);
	return file;
}

void fuse_session_process(void *session, const void *request, size_t length, void *channel)
{
	const struct fuse_in_header *header = request;

	if (header->opcode == FUSE_RELEASE || header->opcode == FUSE_RELEASEDIR) {
		const struct release_request *release = request;
		struct open_file *file = take_file(session, &release->body.fh);

		if (!file) /* close_remaining_files has overtaken this thread */
			return;
		free(file);
	}
	if (header->opcode == FUSE_OPEN || header->opcode == FUSE_OPENDIR || header->opcode == FUSE_CREATE) {
		open_request = header;
		open_session = session;
	}
	process(session, request, length, channel);
	open_request = NULL;
}

/* libfuse writes a reply as a header and a body. An error has no body. */
ssize_t writev(int descriptor, const struct iovec *parts, int count)
{
	const struct fuse_out_header *header = count == 2 ? parts[0].iov_base : NULL;

	if (open_request && header && parts[0].iov_len == sizeof *header && header->unique == open_request->unique)
		add_file(&parts[1]);
	return syscall(SYS_writev, descriptor, parts, count);
}

void close_remaining_files(void *session, void *channel)
{
	struct open_file *file;

	while ((file = take_file(session, NULL))) {
		process(session, &file->release, sizeof file->release, channel);
		free(file);
	}
}
