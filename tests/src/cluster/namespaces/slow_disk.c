/* Delays every fdatasync by the number of milliseconds in a file, if that file exists. The harness preloads this library
 * into ZooKeeper servers and NameNodes, and into the processes of the journal benchmark. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int fdatasync(int descriptor) {
  FILE *file = fopen(DELAY_FILE, "re");
  if (file) {
    long millis;
    if (fscanf(file, "%ld", &millis) != 1) millis = 0;
    fclose(file);
    struct timespec left = {millis / 1000, millis % 1000 * 1000000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
  }
  return syscall(SYS_fdatasync, descriptor);
}
