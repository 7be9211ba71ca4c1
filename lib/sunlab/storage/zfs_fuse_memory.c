/*
 * Tells zfs-fuse that its node has at most 4 GiB of memory. zfs-fuse sizes its hash tables by the machine's memory, and
 * on a large machine it spends most of its start on clearing them.
 */
#include <unistd.h>

#define NODE_BYTES (4LL << 30)

extern long __sysconf(int name);

long sysconf(int name)
{
	long value = __sysconf(name);
	long limit = NODE_BYTES / __sysconf(_SC_PAGESIZE);

	return name == _SC_PHYS_PAGES && value > limit ? limit : value;
}
