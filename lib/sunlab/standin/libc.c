/* libc.so.1: the calls of illumos's C library that Linux lacks. Every process of a lab host has it preloaded. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/reboot.h>
#include <sys/socket.h>
#include <unistd.h>

#include "solaris.h"

/* As in sunlab/system_halt.py. */
#define ATTACHING "/run/sunlab-attaching"
#define NOSYNC "/run/sunlab-nosync"
#define FREEZES_WITHIN_S 3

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

/* As in the kernel, the calls that failfast makes need no new process or memory. The lab's command does the rest. */
int uadmin(int command, int function, uintptr_t mdep)
{
    char words[2][12];
    int refusal = sunlab_uadmin_refusal(command, function);
    if (refusal != 0) {
        errno = refusal;
        return -1;
    }
    if (command == A_DUMP && function == AD_NOSYNC) {
        int file = open(NOSYNC, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        return file < 0 ? -1 : close(file);
    }
    if (command == A_DUMP && access(NOSYNC, F_OK) == 0)
        return reboot(RB_AUTOBOOT);
    if (command == A_REBOOT && function == AD_BOOT) {
        for (int waited = 0; waited < FREEZES_WITHIN_S && access(ATTACHING, F_OK) == 0; waited++)
            sleep(1);
        return reboot(RB_AUTOBOOT);
    }
    snprintf(words[0], sizeof words[0], "%d", command);
    snprintf(words[1], sizeof words[1], "%d", function);
    return execl("/sbin/uadmin", "uadmin", words[0], words[1], (char *)NULL);
}
