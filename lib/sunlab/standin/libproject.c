/* libproject.so.1: finds a project of /etc/project by its number, and joins one by its name. */
#include <errno.h>
#include <string.h>

#include "solaris.h"

/* Only the name and the number are filled in. */
struct project *getprojbyid(projid_t number, struct project *entry, void *buffer, size_t size)
{
    struct project *found = NULL;
    FILE *file = fopen("/etc/project", "re");
    if (file == NULL)
        return NULL;
    while (found == NULL && fgets(buffer, size, file) != NULL) {
        char *colon = strchr(buffer, ':');
        if (colon != NULL && sscanf(colon, ":%d:", &entry->pj_projid) == 1 && entry->pj_projid == number) {
            *colon = '\0';
            entry->pj_name = buffer;
            found = entry;
        }
    }
    fclose(file);
    return found;
}

/* Members are not modelled, so only root may join. */
int setproject(const char *project, const char *user, unsigned flags)
{
    char answer[SUNLAB_ANSWER_BYTES] = "";
    if (strcmp(user, "root") == 0 && sunlab_take_credentials("project", project, answer) == 0)
        return 0;
    errno = ESRCH;
    return -1;
}
