/* Part of libc.so.1: the project and the privileges of a process.
 *
 * A project's limit on descriptors becomes RLIMIT_NOFILE. Of the privileges only net_privaddr is modelled, as an
 * ambient capability that outlasts setuid(2) and exec(2). The project's number does not outlast exec(2).
 */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/capability.h>
#include <linux/securebits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "solaris.h"

struct privileges {
    int has_low_ports;
};

static projid_t own_project;

projid_t getprojid(void)
{
    return own_project;
}

static int limit_descriptors(rlim_t soft, rlim_t hard)
{
    struct rlimit limit;
    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_max = hard ? hard : limit.rlim_max;
    limit.rlim_cur = soft ? soft : limit.rlim_cur;
    if (limit.rlim_cur > limit.rlim_max)
        limit.rlim_cur = limit.rlim_max;
    return setrlimit(RLIMIT_NOFILE, &limit);
}

static int allow_low_ports(void)
{
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[2];
    if (syscall(SYS_capget, &header, sets) != 0)
        return -1;
    sets[0].inheritable |= 1 << CAP_NET_BIND_SERVICE;
    return syscall(SYS_capset, &header, sets) || prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP)
           || prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_NET_BIND_SERVICE, 0, 0);
}

int sunlab_take_credentials(const char *kind, const char *name, char answer[SUNLAB_ANSWER_BYTES])
{
    char command[256];
    unsigned long soft, hard;
    int low_ports, project;
    snprintf(command, sizeof command, "/usr/lib/sunlab/credentials %s '%s'", kind, name);
    FILE *pipe = strchr(name, '\'') != NULL || strlen(name) > 64 ? NULL : popen(command, "r");
    if (pipe == NULL)
        return -1;
    char *line = fgets(answer, SUNLAB_ANSWER_BYTES, pipe);
    if (pclose(pipe) != 0 || line == NULL || sscanf(answer, "%d %lu %lu %d", &project, &soft, &hard, &low_ports) != 4)
        return -1;
    own_project = project;
    *answer = '\0';
    return limit_descriptors(soft, hard) || (low_ports && allow_low_ports()) ? -1 : 0;
}

priv_set_t *priv_allocset(void)
{
    return calloc(1, sizeof(priv_set_t));
}

int getppriv(const char *which, priv_set_t *set)
{
    set->has_low_ports = strcmp(which, "Limit") == 0
                         || prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, CAP_NET_BIND_SERVICE, 0, 0) == 1;
    return 0;
}

char *priv_set_to_str(const priv_set_t *set, char separator, int flags)
{
    char *text;
    return asprintf(&text, set->has_low_ports ? "basic%cnet_privaddr" : "basic", separator) < 0 ? NULL : text;
}

/* Any other list than those of priv_set_to_str is refused. */
priv_set_t *priv_str_to_set(const char *text, const char *separators, const char **end)
{
    int has_low_ports = strcmp(text, "basic,net_privaddr") == 0;
    if (!has_low_ports && strcmp(text, "basic") != 0) {
        errno = EINVAL;
        return NULL;
    }
    priv_set_t *set = priv_allocset();
    if (set != NULL)
        set->has_low_ports = has_low_ports;
    return set;
}

int setppriv(int operation, const char *which, const priv_set_t *set)
{
    if (operation != PRIV_SET) {
        errno = EINVAL;
        return -1;
    }
    return strcmp(which, "Inheritable") == 0 && set->has_low_ports ? allow_low_ports() : 0;
}

/* The flags only decide what a later change of the uid does to privileges that the lab does not model. */
int setpflags(unsigned flag, unsigned value)
{
    if (flag == PRIV_AWARE || flag == PRIV_AWARE_RESET)
        return 0;
    errno = EINVAL;
    return -1;
}
