/* What the kernel of CentOS 7.5 lacks, and the uses of that kernel that have been checked.
 *
 * The reference is the source of RHEL 7.3's kernel, 3.10.0-514. Before you add a use, find it in that source, or read in
 * its manual page that Linux 3.10 has it. The first matching rule applies. */

#define OPEN_FLAGS \
  (O_ACCMODE | O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC | O_APPEND | O_NONBLOCK | O_SYNC | O_DIRECTORY | O_NOFOLLOW | \
   O_CLOEXEC | O_PATH | 0100000 /* O_LARGEFILE, which glibc defines as 0 */)
#define SOCKET_TYPES (SOCK_STREAM | SOCK_DGRAM | SOCK_RAW | SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK)
#define MESSAGE_FLAGS (MSG_PEEK | MSG_DONTWAIT | MSG_NOSIGNAL | MSG_CMSG_CLOEXEC)
#define SOCKET_OPTION(level, name) HAS(setsockopt, IS(1, level), IS(2, name)), HAS(getsockopt, IS(1, level), IS(2, name))
#define LAST_SOCKET_OPTION(level, name) \
  LACKS(setsockopt, ENOPROTOOPT, IS(1, level), ABOVE(2, name)), LACKS(getsockopt, ENOPROTOOPT, IS(1, level), ABOVE(2, name))

static const struct rule RULES[] = {
    /* Debian's fuser has no fallback for this missing call. The audit still fails if a daemon uses the flag. */
    FOR_OTHER_PROGRAMS(statx, ANY_OF(2, AT_STATX_DONT_SYNC)),

    /* Missing features for which the daemons or their libraries have a fallback. Later kernels of RHEL 7 have some. */
    FALLS_BACK(timerfd_create, EINVAL, IS(0, CLOCK_BOOTTIME)),
    FALLS_BACK(getrandom, EINVAL, ANY_OF(2, GRND_INSECURE)),
    FALLS_BACK(renameat2, ENOSYS),
    FALLS_BACK(statx, ENOSYS),
    FALLS_BACK(copy_file_range, ENOSYS),
    FALLS_BACK(pidfd_open, ENOSYS),
    FALLS_BACK(fcntl, EINVAL, IS(1, F_SET_RW_HINT)),

    /* Other missing features. Every system call after finit_module is missing too. */
    LACKS(timerfd_create, EINVAL, ABOVE(0, CLOCK_MONOTONIC)),
    LACKS(fcntl, EINVAL, ABOVE(1, F_GET_SEALS)),
    LACKS(madvise, EINVAL, IS(2, MADV_FREE)),
    LACKS(madvise, EINVAL, ABOVE(2, MADV_DODUMP)),
    LACKS(prctl, EINVAL, ABOVE(0, PR_CAP_AMBIENT)),
    LACKS(waitid, EINVAL, ABOVE(0, P_PGID)),
    LACKS(fallocate, EOPNOTSUPP, ANY_OF(1, FALLOC_FL_INSERT_RANGE | FALLOC_FL_UNSHARE_RANGE)),
    LACKS(openat, EISDIR, ANY_OF(2, O_TMPFILE & ~O_DIRECTORY)),
    LAST_SOCKET_OPTION(SOL_SOCKET, SO_BPF_EXTENSIONS),
    LAST_SOCKET_OPTION(IPPROTO_TCP, TCP_NOTSENT_LOWAT),
    LACKS(setsockopt, ENOPROTOOPT, IS(1, IPPROTO_IP), IS(2, IP_BIND_ADDRESS_NO_PORT)),

    /* RHEL 7.3 lacks getrandom and open file description locks, but later kernels of RHEL 7 have them. */
    HAS(getrandom, ONLY(2, GRND_NONBLOCK)),
    HAS(fcntl, BETWEEN(1, F_OFD_GETLK, F_OFD_SETLKW)),

    /* Files. */
    HAS(read), HAS(write), HAS(readv), HAS(writev), HAS(pread64), HAS(pwrite64), HAS(sendfile), HAS(close), HAS(dup),
    HAS(fstat), HAS(statfs), HAS(fstatfs), HAS(getdents64), HAS(getcwd), HAS(chdir), HAS(umask), HAS(fchmod), HAS(fchown),
    HAS(fsync), HAS(fdatasync), HAS(ftruncate), HAS(readahead), HAS(flock), HAS(sync_file_range),
    HAS_PATH(openat, 1, ONLY(2, OPEN_FLAGS)),
    HAS_PATH(readlinkat, 1),
    HAS_PATH(faccessat, 1),
    HAS(newfstatat, ONLY(3, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH)),
    HAS(linkat, IS(4, 0)),
    HAS(unlinkat, ONLY(2, AT_REMOVEDIR)),
    HAS(lseek, BETWEEN(2, SEEK_SET, SEEK_END)),
    HAS(fadvise64, BETWEEN(3, POSIX_FADV_NORMAL, POSIX_FADV_DONTNEED)),
    HAS(fallocate, ONLY(1, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE)),
    HAS(fcntl, BETWEEN(1, F_DUPFD, F_SETLKW)),
    HAS(fcntl, IS(1, F_DUPFD_CLOEXEC)),
    HAS(pipe2, ONLY(1, O_CLOEXEC | O_NONBLOCK)),
    HAS(ioctl, IS(1, FIONBIO)), HAS(ioctl, IS(1, FIONREAD)), HAS(ioctl, IS(1, TCGETS)), HAS(ioctl, IS(1, TIOCGWINSZ)),

    /* Memory. */
    HAS(brk), HAS(munmap),
    HAS(mmap, ONLY(3, MAP_SHARED | MAP_PRIVATE | MAP_FIXED | MAP_ANONYMOUS | MAP_DENYWRITE | MAP_NORESERVE | MAP_STACK)),
    HAS(mprotect, ONLY(2, PROT_READ | PROT_WRITE | PROT_EXEC)),
    HAS(mremap, ONLY(3, MREMAP_MAYMOVE)),
    HAS(madvise, IS(2, MADV_DONTNEED)),

    /* Processes, threads and signals. */
    HAS(execve), HAS(exit), HAS(exit_group), HAS(kill), HAS(tgkill), HAS(setpgid), HAS(uname), HAS(sysinfo),
    HAS(getpid), HAS(getppid), HAS(gettid), HAS(getuid), HAS(geteuid), HAS(getgid), HAS(getegid),
    HAS(getrlimit), HAS(prlimit64), HAS(sched_yield), HAS(sched_getaffinity), HAS(set_tid_address), HAS(set_robust_list),
    HAS(rt_sigaction), HAS(rt_sigprocmask), HAS(rt_sigreturn), HAS(sigaltstack), HAS(restart_syscall),
    HAS(clone, ONLY(0, CSIGNAL | CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_VFORK | CLONE_THREAD |
                           CLONE_SYSVSEM | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID | CLONE_CHILD_SETTID)),
    HAS(wait4, ONLY(2, WNOHANG)),
    HAS(futex, {1, FUTEX_CMD_MASK, FUTEX_WAIT, FUTEX_WAKE_BITSET}),
    HAS(prctl, IS(0, PR_SET_NAME)),

    /* Clocks and events. */
    HAS(nanosleep), HAS(gettimeofday), HAS(ppoll), HAS(epoll_ctl), HAS(epoll_pwait),
    HAS(clock_gettime, BETWEEN(0, CLOCK_REALTIME, CLOCK_BOOTTIME)),
    HAS(clock_nanosleep, BETWEEN(0, CLOCK_REALTIME, CLOCK_MONOTONIC)),
    HAS(timerfd_create, ONLY(1, TFD_CLOEXEC)),
    HAS(timerfd_settime, IS(1, 0)),
    HAS(epoll_create1, ONLY(0, EPOLL_CLOEXEC)),
    HAS(eventfd2, ONLY(1, EFD_CLOEXEC | EFD_NONBLOCK)),

    /* Sockets. */
    HAS(bind), HAS(listen), HAS(connect), HAS(shutdown), HAS(getsockname), HAS(getpeername),
    HAS(socket, BETWEEN(0, AF_UNIX, AF_INET), ONLY(1, SOCKET_TYPES), BETWEEN(2, 0, IPPROTO_UDP)),
    HAS(socket, IS(0, AF_INET6), ONLY(1, SOCKET_TYPES), BETWEEN(2, 0, IPPROTO_UDP)),
    HAS(socket, IS(0, AF_NETLINK), IS(2, NETLINK_ROUTE)),
    HAS(socketpair, IS(0, AF_UNIX), ONLY(1, SOCKET_TYPES)),
    HAS(accept4, ONLY(3, SOCK_CLOEXEC | SOCK_NONBLOCK)),
    HAS(sendto, ONLY(3, MESSAGE_FLAGS)), HAS(sendmsg, ONLY(2, MESSAGE_FLAGS)), HAS(sendmmsg, ONLY(3, MESSAGE_FLAGS)),
    HAS(recvfrom, ONLY(3, MESSAGE_FLAGS)), HAS(recvmsg, ONLY(2, MESSAGE_FLAGS)),
    SOCKET_OPTION(SOL_SOCKET, SO_REUSEADDR),
    SOCKET_OPTION(SOL_SOCKET, SO_KEEPALIVE),
    SOCKET_OPTION(SOL_SOCKET, SO_ERROR),
    SOCKET_OPTION(SOL_SOCKET, SO_TYPE),
    SOCKET_OPTION(SOL_SOCKET, SO_PEERCRED),
    SOCKET_OPTION(SOL_SOCKET, SO_LINGER),
    SOCKET_OPTION(SOL_SOCKET, SO_RCVTIMEO),
    SOCKET_OPTION(SOL_SOCKET, SO_SNDTIMEO),
    SOCKET_OPTION(IPPROTO_IP, IP_RECVERR),
    SOCKET_OPTION(IPPROTO_TCP, TCP_NODELAY),
    SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPIDLE),
    SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPINTVL),
    SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPCNT),
    SOCKET_OPTION(IPPROTO_TCP, TCP_USER_TIMEOUT),

#ifdef __x86_64__
    /* Newer architectures have only the successors of these calls. */
    FALLS_BACK(open, EISDIR, ANY_OF(1, O_TMPFILE & ~O_DIRECTORY)),
    HAS_PATH(open, 0, ONLY(1, OPEN_FLAGS)),
    HAS_PATH(stat, 0), HAS_PATH(lstat, 0), HAS_PATH(access, 0), HAS_PATH(readlink, 0),
    HAS(getdents), HAS(mkdir), HAS(rmdir), HAS(rename), HAS(unlink), HAS(chmod), HAS(chown), HAS(dup2),
    HAS(poll), HAS(epoll_wait),
    HAS(arch_prctl, IS(0, 0x1002 /* ARCH_SET_FS */)),
#endif
};

/* The checked files in /proc and /sys, as patterns for fnmatch(3). N stands for a number or for `self`. */
static const char *const CHECKED_FILES[] = {
    "/proc/N",
    "/proc/N/@(cgroup|cmdline|comm|exe|fd|maps|mountinfo|stat|status|task)",
    "/proc/N/fd/N",
    "/proc/N/task/N/@(comm|stat|syscall|wchan)",
    "/proc/@(loadavg|meminfo|stat)",
    "/proc/net/@(tcp|tcp6)",
    /* Tests configure this path as a directory that cannot be created. */
    "/proc/index",
    "/proc/sys/kernel/@(hostname|osrelease|random/uuid)",
    /* The malloc of glibc 2.17 reads this file before it shrinks a heap. */
    "/proc/sys/vm/overcommit_memory",
    "/sys/devices/system/cpu/online",
    /* The standard library looks for a CPU quota in either version of cgroups, and needs none. */
    "/sys/fs/cgroup/@(cpu|cpu,cpuacct)*",
    "/sys/fs/cgroup*/@(cgroup.controllers|cpu.max)",
    /* RocksDB resolves the link to a block device, reads the block size, and otherwise assumes 4 KiB. */
    "/sys/dev?(/block*)",
    "/sys/devices?(/!(system*))",
};
