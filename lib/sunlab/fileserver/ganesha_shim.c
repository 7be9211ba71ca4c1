/*
 * Preloaded into NFS-Ganesha on a lab node, so that it can serve zfs-fuse and keeps its NFSv4 client records as the
 * server of illumos does. See nfs_server.py.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define FUSE_MAGIC 0x65735546
/* The machine may drop its caches between a walk and the open. */
#define MAX_WALKS 5
#define REAL(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

static const char CURRENT_CLIENTS[] = "/run/ganesha/v4recov/node0/";
static const char OLD_CLIENTS[] = "/run/ganesha/v4old/node0/";
static const char STATE_DIR[] = "/var/nfs/v4_state";
static const char OLD_STATE_DIR[] = "/var/nfs/v4_oldstate";

/* Ganesha loads its VFS back end with RTLD_DEEPBIND, which would bind it to libc instead of to this library. */
void *dlopen(const char *file, int flags)
{
    return REAL(dlopen)(file, flags & ~RTLD_DEEPBIND);
}

/* FUSE has no file system ID that another node would share, so derive one from the mount point. */
int statfs64(const char *path, struct statfs64 *result)
{
    int status = REAL(statfs64)(path, result);
    if (status == 0 && result->f_type == FUSE_MAGIC) {
        unsigned hash = 5381;
        for (; *path; path++)
            hash = hash * 33 + (unsigned char)*path;
        result->f_fsid.__val[0] = hash & INT_MAX;
        result->f_fsid.__val[1] = 1;
    }
    return status;
}

static int visit(const char *path, const struct stat *status, int kind, struct FTW *position)
{
    return 0;
}

/*
 * A handle of zfs-fuse is the object number and generation of ZFS, and so is valid on every node. But Linux can open it
 * only while the inode is cached, because zfs-fuse cannot look a file up by number. A walk caches all inodes.
 */
int open_by_handle_at(int mount_fd, struct file_handle *handle, int flags)
{
    int descriptor = REAL(open_by_handle_at)(mount_fd, handle, flags);
    for (int walks = 0; descriptor < 0 && errno == ESTALE && walks < MAX_WALKS; walks++) {
        char root[64];
        snprintf(root, sizeof root, "/proc/self/fd/%d/.", mount_fd);
        nftw(root, visit, 16, FTW_PHYS | FTW_MOUNT);
        descriptor = REAL(open_by_handle_at)(mount_fd, handle, flags);
    }
    return descriptor;
}

/* Returns the client's name if `path` is an entry of `directory`, and otherwise NULL. */
static const char *client_in(const char *directory, const char *path)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && path[length] && !strchr(path + length, '/') ? path + length : NULL;
}

static void remove_records(const char *directory, const char *client)
{
    DIR *entries = opendir(directory);
    size_t length = strlen(client);
    if (!entries)
        return;
    for (struct dirent *entry; (entry = readdir(entries));)
        if (strncmp(entry->d_name, client, length) == 0 && entry->d_name[length] == '-')
            unlinkat(dirfd(entries), entry->d_name, 0);
    closedir(entries);
}

/* As on illumos, the name of a record differs each time that a client registers (nfs4_state.c, rfs4_ss_clid). */
int mkdir(const char *path, mode_t mode)
{
    int status = REAL(mkdir)(path, mode);
    const char *client = client_in(CURRENT_CLIENTS, path);
    if (status == 0 && client) {
        char record[PATH_MAX];
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        snprintf(record, sizeof record, "%s/%s-%lx%08lx", STATE_DIR, client, now.tv_sec, now.tv_nsec);
        close(creat(record, 0644));
    }
    return status;
}

/* Ganesha removes a current record when the client's lease ends, and an old one when the grace period ends. */
int rmdir(const char *path)
{
    const char *client;
    if ((client = client_in(CURRENT_CLIENTS, path)))
        remove_records(STATE_DIR, client);
    if ((client = client_in(OLD_CLIENTS, path)))
        remove_records(OLD_STATE_DIR, client);
    return REAL(rmdir)(path);
}
