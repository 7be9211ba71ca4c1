/* Part of libpam.so.1: pam_setcred, which gives a process the user's project and default privileges. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>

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

int pam_setcred(void *handle, int flags)
{
    char answer[SUNLAB_ANSWER_BYTES] = "";
    const char *user = item(handle, PAM_USER);
    if (user == NULL || *user == '\0')
        return PAM_USER_UNKNOWN;
    if (sunlab_take_credentials("user", user, answer) == 0)
        return PAM_SUCCESS;
    if (*answer != '\0')
        display_error(handle, answer);
    return PAM_SYSTEM_ERR;
}
