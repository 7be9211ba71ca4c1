/* The interpreter of the commands that query_server.py serves. Their files have the one line "#!CLIENT MODULE PROGRAM".
 * If the server does not accept the command, PROGRAM runs it in a new Python. */
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#ifndef SOCKET
#define SOCKET "/run/sunlab-queries"
#endif

static char request[65536];
static size_t length;

static int append(char **words)
{
    for (; *words; words++) {
        size_t size = strlen(*words) + 1;
        if (length + size > sizeof request)
            return 0;
        memcpy(request + length, *words, size);
        length += size;
    }
    return 1;
}

/* Returns the connection, or -1. */
static int send_request(char *module, int count, char **arguments)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = SOCKET};
    int streams[] = {0, 1, 2};
    union {
        char bytes[CMSG_SPACE(sizeof streams)];
        struct cmsghdr header;
    } control = {.header = {.cmsg_len = CMSG_LEN(sizeof streams), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    memcpy(CMSG_DATA(&control.header), streams, sizeof streams);

    length = sprintf(request, "%d", count) + 1;
    if (!append((char *[]){module, NULL}) || !append(arguments) || !append(environ))
        return -1;
    struct iovec data = {request, length};
    struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    int connection = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (connection <= STDERR_FILENO)        /* also if a standard stream is closed */
        return -1;
    if (connect(connection, (struct sockaddr *)&address, sizeof address) < 0)
        return -1;
    return sendmsg(connection, &message, MSG_NOSIGNAL) < 0 ? -1 : connection;
}

/* Returns the next byte, or -1 at the end. */
static int receive(int connection)
{
    unsigned char byte;
    return TEMP_FAILURE_RETRY(read(connection, &byte, 1)) == 1 ? byte : -1;
}

/* The kernel passes the rest of the first line as one argument, then the command's path, and then its arguments. */
int main(int count, char **words)
{
    char *program = count < 3 ? NULL : strchr(words[1], ' ');
    if (program == NULL)
        return 2;
    *program++ = '\0';

    int connection = send_request(words[1], count - 3, words + 3);
    if (connection < 0 || receive(connection) < 0) {
        execv(program, words + 2);
        perror(program);
        return 1;
    }
    int status = receive(connection);
    if (status < 0)
        raise(SIGKILL);                     /* the process that ran the command was killed */
    return status;
}
