/* Records every program that runs on a lab node, for the profile of floor.py. Loaded through /etc/ld.so.preload.
 *
 * Each line has the fields: "exec" or "exit", pid, parent's pid, time, CPU seconds with those of reaped children, command.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define TRACE "/run/floor-trace"

static double cpu_seconds(int who)
{
    struct rusage usage;
    getrusage(who, &usage);
    return usage.ru_utime.tv_sec + usage.ru_stime.tv_sec + (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

static void record(const char *event, int count, char **arguments)
{
    char line[1024];
    struct timespec now;
    int descriptor = open(TRACE, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (descriptor < 0)
        return;
    clock_gettime(CLOCK_REALTIME, &now);
    int length = sprintf(line, "%s %d %d %ld.%09ld %f ", event, getpid(), getppid(), now.tv_sec, now.tv_nsec,
                         cpu_seconds(RUSAGE_SELF) + cpu_seconds(RUSAGE_CHILDREN));
    for (int index = 0; index < count && length < 800; index++)
        length += sprintf(line + length, "%.120s ", arguments[index]);
    for (int index = 0; index < length; index++)
        if (line[index] < ' ')
            line[index] = ' ';
    line[length++] = '\n';
    write(descriptor, line, length);
    close(descriptor);
}

__attribute__((constructor)) static void record_exec(int count, char **arguments)
{
    record("exec", count, arguments);
}

__attribute__((destructor)) static void record_exit(void)
{
    record("exit", 0, NULL);
}

void _exit(int status)
{
    record_exit();
    for (;;)
        syscall(SYS_exit_group, status);
}
