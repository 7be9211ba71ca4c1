/* Part of libpam.so.1: pam_setcred, which gives a process the user's project and default privileges.
 *
 * /usr/lib/sunlab/credentials reports them. A project's limit on descriptors becomes RLIMIT_NOFILE, and
 * net_privaddr becomes an ambient capability that outlasts setuid(2) and exec(2).
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/capability.h>
#include <linux/securebits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "solaris.h"

static const void *item(void *handle, int number)
{
    const void *value = NULL;
    ((int (*)())dlsym(dlopen("libpam.so.0", RTLD_NOW), "pam_get_item"))(handle, number, &value);
    return value;
}

/* Uses the caller's conversation function, which pam_start has wrapped in that of libpam.c. */
static void display_error(void *handle, char *text)
{
    const struct pam_conv *callers = ((const struct pam_conv *)item(handle, PAM_CONV))->appdata_ptr;
    struct pam_message message = {PAM_ERROR_MSG, text}, *array = &message;
    struct pam_response *responses = NULL;
    callers->conv(1, &array, &responses, callers->appdata_ptr);
    free(responses);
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

int pam_setcred(void *handle, int flags)
{
    char command[256], answer[256] = "";
    const char *user = item(handle, PAM_USER);
    unsigned long soft, hard;
    int low_ports;
    if (user == NULL || *user == '\0' || strchr(user, '\'') != NULL || strlen(user) > 64)
        return PAM_USER_UNKNOWN;
    snprintf(command, sizeof command, "/usr/lib/sunlab/credentials '%s'", user);
    FILE *pipe = popen(command, "r");
    if (pipe == NULL)
        return PAM_SYSTEM_ERR;
    char *line = fgets(answer, sizeof answer, pipe);
    if (pclose(pipe) != 0 || line == NULL || sscanf(answer, "%lu %lu %d", &soft, &hard, &low_ports) != 3) {
        display_error(handle, answer);
        return PAM_SYSTEM_ERR;
    }
    return limit_descriptors(soft, hard) || (low_ports && allow_low_ports()) ? PAM_SYSTEM_ERR : PAM_SUCCESS;
}
