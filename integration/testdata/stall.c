// Loaded into a server with LD_PRELOAD, this makes its storage stall. While $STALL_DIR has a file named "sync", no fsync
// returns. While it has a file named "write", no write to a file does.
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void await_storage(const char *marker, int fd) {
	int saved = errno;
	char path[PATH_MAX];
	struct stat file;
	snprintf(path, sizeof path, "%s/%s", getenv("STALL_DIR"), marker);
	while (access(path, F_OK) == 0 && syscall(SYS_fstat, fd, &file) == 0 && S_ISREG(file.st_mode)) {
		usleep(10000);
	}
	errno = saved;
}

int fsync(int fd) {
	await_storage("sync", fd);
	return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
	await_storage("sync", fd);
	return syscall(SYS_fdatasync, fd);
}

ssize_t write(int fd, const void *data, size_t size) {
	await_storage("write", fd);
	return syscall(SYS_write, fd, data, size);
}

ssize_t pwrite64(int fd, const void *data, size_t size, off64_t at) {
	await_storage("write", fd);
	return syscall(SYS_pwrite64, fd, data, size, at);
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t at) {
	return pwrite64(fd, data, size, at);
}
