/* svcs, svcprop and svcadm for simple cases: send one request to svc.startd (door.py) and print the reply.
 * This avoids starting Python. client.py handles the other cases: zones, waiting and non-ASCII arguments. */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#ifndef DOOR
#define DOOR "/var/run/svc/door"
#define IN_PYTHON "/usr/lib/sunlab/commands/"
#endif

static int is_plain(const char *word)
{
    for (; *word; word++)
        if (*word < ' ' || *word > '~' || *word == '"' || *word == '\\')
            return 0;
    return 1;
}

static int all_plain(const char *command, char **words)
{
    const char *letters = strcmp(command, "svcadm") == 0 ? "zZsT" : "zZ";
    for (; *words; words++)
        if (!is_plain(*words) || (**words == '-' && strpbrk(*words, letters)))
            return 0;
    return 1;
}

static FILE *asked(const char *command, char **words, const char *folder)
{
    struct sockaddr_un place = {.sun_family = AF_UNIX, .sun_path = DOOR};
    int door = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (door < 0 || connect(door, (struct sockaddr *)&place, sizeof place) < 0)
        return NULL;
    FILE *request = fdopen(dup(door), "w");
    if (request == NULL)
        return NULL;
    fprintf(request, "{\"command\":\"%s\",\"args\":[", command);
    for (char **word = words; *word; word++)
        fprintf(request, "%s\"%s\"", word == words ? "" : ",", *word);
    fprintf(request, "],\"folder\":\"%s\",\"terminal\":%s,\"input\":\"\"}\n", folder, isatty(0) ? "true" : "false");
    fclose(request);
    return fdopen(door, "r");
}

/* Python represents a byte that is invalid in UTF-8 as a lone surrogate. */
static void put_character(unsigned code, FILE *to)
{
    static const unsigned char lead[] = {0, 0xc0, 0xe0, 0xf0};
    int more = code >= 0xdc80 && code <= 0xdcff ? 0 : (code > 0x7f) + (code > 0x7ff) + (code > 0xffff);
    putc(lead[more] | code >> 6 * more, to);
    while (more--)
        putc(0x80 | (code >> 6 * more & 0x3f), to);
}

/* `text` points just after the opening quote of a string that json.dumps has written. */
static void put_string(const char *text, FILE *to)
{
    static const char escapes[] = "bfnrt", meant[] = "\b\f\n\r\t";
    for (; *text && *text != '"'; text++) {
        unsigned code, low;
        if (*text != '\\') {
            putc(*text, to);
        } else if (*++text == 'u' && sscanf(text, "u%4x", &code) == 1) {
            text += 4;
            if (code >> 10 == 0x36 && sscanf(text + 1, "\\u%4x", &low) == 1) {
                code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
                text += 6;
            }
            put_character(code, to);
        } else if (*text) {
            putc(strchr(escapes, *text) ? meant[strchr(escapes, *text) - escapes] : *text, to);
        } else {
            return;
        }
    }
}

int main(int count, char **words)
{
    const char *command = program_invocation_short_name;
    char folder[PATH_MAX], *line = NULL;
    size_t room = 0;
    int status = 1;
    FILE *answer = NULL;

    signal(SIGPIPE, SIG_IGN);
    if (all_plain(command, words + 1) && getcwd(folder, sizeof folder) && is_plain(folder))
        answer = asked(command, words + 1, folder);
    if (answer == NULL) {
        snprintf(folder, sizeof folder, IN_PYTHON "%s", command);
        execv(folder, words);
        perror(folder);
        return 1;
    }
    signal(SIGPIPE, SIG_DFL);
    while (getline(&line, &room, answer) > 0) {
        if (strncmp(line, "{\"out\": \"", 9) == 0)
            put_string(line + 9, stdout);
        else if (strncmp(line, "{\"err\": \"", 9) == 0)
            put_string(line + 9, stderr);
        else
            sscanf(line, "{\"exit\": %d", &status);
    }
    return fclose(stdout) == 0 ? status : 1;
}
