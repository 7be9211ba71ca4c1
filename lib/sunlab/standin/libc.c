/* libc.so.1: the calls of illumos's C library that Linux lacks. Every process of a lab host has it preloaded. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/reboot.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "solaris.h"

/* As in sunlab/system_halt.py. */
#define ATTACHING "/run/sunlab-attaching"
#define NOSYNC "/run/sunlab-nosync"
#define FREEZES_WITHIN_S 3
/* As in sunlab/platform.py. */
#define UNDOCUMENTED_DUMP "/etc/sunlab-undocumented-dump"

struct credentials {
    uid_t euid;
    zoneid_t zone;
};

/* The number in a zone's /run/zoneid. The global zone has no such file. */
static zoneid_t zone_in(const char *path)
{
    char text[16] = "";
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return GLOBAL_ZONEID;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    return length > 0 ? atoi(text) : GLOBAL_ZONEID;
}

zoneid_t getzoneid(void)
{
    return zone_in("/run/zoneid");
}

/* As on illumos, *credentials is written through unless it is NULL, so a caller must initialise it. */
int getpeerucred(int descriptor, ucred_t **credentials)
{
    struct ucred peer;
    socklen_t length = sizeof peer;
    char path[64];
    if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &length) != 0)
        return -1;
    if (peer.uid == (uid_t)-1) {
        errno = ENOTCONN;
        return -1;
    }
    if (*credentials == NULL && (*credentials = malloc(sizeof **credentials)) == NULL)
        return -1;
    snprintf(path, sizeof path, "/proc/%d/root/run/zoneid", peer.pid);
    (*credentials)->euid = peer.uid;
    (*credentials)->zone = zone_in(path);
    return 0;
}

uid_t ucred_geteuid(const ucred_t *credentials)
{
    return credentials->euid;
}

zoneid_t ucred_getzoneid(const ucred_t *credentials)
{
    return credentials->zone;
}

void ucred_free(ucred_t *credentials)
{
    free(credentials);
}

/* The errno with which the kernel refuses a uadmin call, or 0 (uadmin.c, kadmin; zone.c, zone_kadmin).
 * The lab's uadmin command calls this too. */
int sunlab_uadmin_refusal(int command, int function)
{
    int ends = command == A_REBOOT || command == A_SHUTDOWN;
    int global_only = command == A_DUMP || command == A_FREEZE || command == A_REMOUNT || command == A_FTRACE
                      || command == A_CONFIG;
    if (!ends && !global_only)
        return EINVAL;
    if (getzoneid() != GLOBAL_ZONEID) {
        if (global_only)
            return ENOTSUP;
        if (command == A_SHUTDOWN && function != AD_HALT && function != AD_BOOT && function != AD_POWEROFF)
            return (function >= 2 && function <= 4) || function == AD_NOSYNC ? ENOTSUP : EINVAL;
    }
    return geteuid() == 0 ? 0 : EPERM;
}

/* Only the privilege that uadmin needs is modelled. A zone never has it (privileges(7)). */
int priv_ineffect(const char *privilege)
{
    if (strcmp(privilege, "sys_config") != 0) {
        errno = EINVAL;
        return 0;
    }
    return geteuid() == 0 && getzoneid() == GLOBAL_ZONEID;
}

/* Whether this node panics at A_DUMP with this function because Oracle's uadmin(2) does not list the function.
 * The lab's uadmin command calls this too. */
int sunlab_punishes_dump(int function)
{
    char text[8] = "";
    if (function == AD_HALT || function == AD_BOOT || function == AD_IBOOT || function == AD_POWEROFF
        || function == AD_FASTREBOOT)
        return 0;
    int file = open(UNDOCUMENTED_DUMP, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    return length > 0 && strncmp(text, "panic", strlen("panic")) == 0;
}

/* As ufs_mount_points in sunlab/system_halt.py. */
static int has_ufs_mount(void)
{
    struct mntent *mount = NULL;
    FILE *table = setmntent("/proc/mounts", "re");
    if (table == NULL)
        return 0;
    while ((mount = getmntent(table)) != NULL)
        if (strcmp(mount->mnt_type, "ext4") == 0 && strncmp(mount->mnt_fsname, "/dev/dsk/", strlen("/dev/dsk/")) == 0)
            break;
    endmntent(table);
    return mount != NULL;
}

/* Leaves the crash dump of a requested panic (sunlab/fault/_crash_dumps.py), and ends this boot. */
static int dump_and_reboot(int how)
{
    close(open("/var/sunlab-dump", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    return reboot(how);
}

/* As in the kernel, the calls that failfast makes need no new process or memory. The lab's command does the rest. */
int uadmin(int command, int function, uintptr_t mdep)
{
    char words[2][12];
    int refusal = sunlab_uadmin_refusal(command, function);
    if (refusal != 0) {
        errno = refusal;
        return -1;
    }
    if (command == A_DUMP && sunlab_punishes_dump(function))
        return dump_and_reboot(RB_AUTOBOOT);
    if (command == A_DUMP && function == AD_NOSYNC) {
        int file = open(NOSYNC, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        return file < 0 ? -1 : close(file);
    }
    if (command == A_DUMP && (access(NOSYNC, F_OK) == 0 || (function == AD_BOOT && !has_ufs_mount())))
        return dump_and_reboot(function == AD_HALT || function == AD_POWEROFF ? RB_POWER_OFF : RB_AUTOBOOT);
    if (command == A_REBOOT && function == AD_BOOT) {
        for (int waited = 0; waited < FREEZES_WITHIN_S && access(ATTACHING, F_OK) == 0; waited++)
            sleep(1);
        return reboot(RB_AUTOBOOT);
    }
    snprintf(words[0], sizeof words[0], "%d", command);
    snprintf(words[1], sizeof words[1], "%d", function);
    return execl("/sbin/uadmin", "uadmin", words[0], words[1], (char *)NULL);
}

/* The lab's /etc/mnttab is empty. The first call replaces it, for this stream, with what a program lists. */
static int load_mount_table(FILE *table)
{
    char *arguments[] = {"/usr/lib/sunlab/mnttab", NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int listing = memfd_create("mnttab", MFD_CLOEXEC);
    if (listing < 0)
        return -1;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, listing, 1);
    int failed = posix_spawn(&pid, arguments[0], &actions, NULL, arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    while (!failed && waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    failed = failed || lseek(listing, 0, SEEK_SET) < 0 || dup3(listing, fileno(table), O_CLOEXEC) < 0;
    close(listing);
    return failed ? -1 : 0;
}

int getextmntent(FILE *table, struct extmnttab *entry, size_t size)
{
    static __thread char fields[5][2048];
    char **targets[] = {&entry->mnt_special, &entry->mnt_mountp, &entry->mnt_fstype, &entry->mnt_mntopts,
                        &entry->mnt_time};
    struct stat status;
    if (size != sizeof *entry || fstat(fileno(table), &status) != 0 || (!status.st_size && load_mount_table(table)))
        return 1;
    for (int number = 0; number < 5; number++) {
        size_t length = 0;
        for (int byte; (byte = getc(table)) != 0;) {
            if (byte == EOF)
                return -1;
            if (length < sizeof fields[number] - 1)
                fields[number][length++] = byte;
        }
        fields[number][length] = 0;
        *targets[number] = fields[number];
    }
    entry->mnt_major = entry->mnt_minor = 0;
    return 0;
}
