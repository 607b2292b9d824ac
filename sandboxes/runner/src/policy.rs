//! Which system calls programs may not make, as data, each with its reason. Everything not named is allowed.
//!
//! The list follows two questions: does the call reach kernel code a program has no business in, and does it leave something
//! behind that another submission could see? Namespaces, an unprivileged user and an empty capability set already stop most
//! of these; the filter is the second lock. `clone3` hides its flags in memory where a filter cannot look, so it answers programs
//! "no such call", and C libraries fall back to `clone`. The runner carries the same filter, and makes some of these calls itself: its
//! own carry a password ([`When::WithoutPassword`]).

/// What happens on a denied call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The call fails with "operation not permitted".
    Eperm,
    /// The call fails with "no such call", so that libraries use an older one.
    Enosys,
    /// The call fails with "address family not supported".
    Eafnosupport,
    /// The call fails with "operation not supported", as where a file system cannot do it.
    Eopnotsupp,
    /// The call succeeds and does nothing.
    Nothing,
}

/// When a call is denied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// Always.
    Always,
    /// When the low 32 bits of this argument share a bit with this mask.
    AnyBit(u32, u32),
    /// When the low 32 bits of this argument are one of these.
    OneOf(u32, &'static [u32]),
    /// Unless the low 32 bits of this argument are one of these.
    Unless(u32, &'static [u32]),
    /// Unless the runner makes it, which shows by a password of 64 bits in this argument. The call has fewer, and the kernel ignores
    /// it; programs cannot read the runner's memory, nor the filter.
    WithoutPassword(u32),
    /// Unless the runner builds a sandbox by it, and shows this by the password in the last of six arguments. Where an engine makes the
    /// container, the runner makes no such call either.
    ExceptToBuild,
    /// Only on gVisor's kernel.
    OnGvisor,
}

/// One line of the policy.
pub struct Rule {
    /// The call's number.
    pub call: libc::c_long,
    /// The constant of that number, `SYS_unshare`.
    constant: &'static str,
    /// When it is denied.
    pub when: When,
    /// What its caller sees then.
    pub action: Action,
}

impl Rule {
    /// The name of the call: profiles for container engines know calls by name.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.constant.trim_start_matches("SYS_")
    }
}

/// The number of a call, and the constant that has it.
type Call = (libc::c_long, &'static str);

macro_rules! call {
    ($constant:ident) => {
        (libc::$constant, stringify!($constant))
    };
}

pub mod workspace;

const fn rule((call, constant): Call, when: When, action: Action) -> Rule {
    Rule {
        call,
        constant,
        when,
        action,
    }
}

const fn eperm(call: Call) -> Rule {
    given(call, When::Always)
}

const fn enosys(call: Call) -> Rule {
    rule(call, When::Always, Action::Enosys)
}

const fn nothing(call: Call) -> Rule {
    rule(call, When::Always, Action::Nothing)
}

const fn eopnotsupp(call: Call) -> Rule {
    rule(call, When::Always, Action::Eopnotsupp)
}

const fn given(call: Call, when: When) -> Rule {
    rule(call, when, Action::Eperm)
}

const fn builds(call: Call) -> Rule {
    given(call, When::ExceptToBuild)
}

/// CLONE_NEWNS, NEWCGROUP, NEWUTS, NEWIPC, NEWUSER, NEWPID, NEWNET.
const NEW_NAMESPACES: u32 =
    0x0002_0000 | 0x0200_0000 | 0x0400_0000 | 0x0800_0000 | 0x1000_0000 | 0x2000_0000 | 0x4000_0000;

/// The child becomes a sibling: its parent, who has to reap it, is then the runner.
const CLONE_PARENT: u32 = 0x8000;

// Newer than the libc crate.
const CACHESTAT: Call = (451, "SYS_cachestat");
const SETXATTRAT: Call = (463, "SYS_setxattrat");
const REMOVEXATTRAT: Call = (466, "SYS_removexattrat");
const FILE_SETATTR: Call = (469, "SYS_file_setattr");
const STATMOUNT: Call = (457, "SYS_statmount");
const LISTMOUNT: Call = (458, "SYS_listmount");
const OPEN_TREE_ATTR: Call = (467, "SYS_open_tree_attr");

/// The policy.
pub const RULES: &[Rule] = &[
    // New namespaces: a whole kernel surface that only administrators meet otherwise.
    given(
        call!(SYS_clone),
        When::AnyBit(0, NEW_NAMESPACES | CLONE_PARENT),
    ),
    rule(call!(SYS_clone3), When::WithoutPassword(2), Action::Enosys),
    builds(call!(SYS_unshare)),
    builds(call!(SYS_setns)),
    // Names of sockets: gVisor does not collect sockets in flight within each other, so the next run could find one.
    rule(call!(SYS_bind), When::OnGvisor, Action::Eperm),
    // Devices: the bit that character and block devices have of all kinds of files (inode(7)). gVisor asks for no capability.
    given(call!(SYS_mknod), When::AnyBit(1, libc::S_IFCHR)),
    given(call!(SYS_mknodat), When::AnyBit(2, libc::S_IFCHR)),
    // Mounts and roots: the tree a program sees is final.
    builds(call!(SYS_mount)),
    builds(call!(SYS_umount2)),
    eperm(call!(SYS_pivot_root)),
    builds(call!(SYS_chroot)),
    eperm(call!(SYS_fsopen)),
    eperm(call!(SYS_fsconfig)),
    eperm(call!(SYS_fsmount)),
    eperm(call!(SYS_fspick)),
    eperm(call!(SYS_open_tree)),
    builds(call!(SYS_move_mount)),
    builds(call!(SYS_mount_setattr)),
    eperm(OPEN_TREE_ATTR),
    enosys(STATMOUNT),
    enosys(LISTMOUNT),
    eperm(call!(SYS_quotactl)),
    eperm(call!(SYS_quotactl_fd)),
    eperm(call!(SYS_swapon)),
    eperm(call!(SYS_swapoff)),
    // Other processes: debugging and reading memory is how secrets leave a neighbour.
    eperm(call!(SYS_ptrace)),
    eperm(call!(SYS_process_vm_readv)),
    eperm(call!(SYS_process_vm_writev)),
    eperm(call!(SYS_process_madvise)),
    eperm(call!(SYS_process_mrelease)),
    eperm(call!(SYS_pidfd_getfd)),
    eperm(call!(SYS_kcmp)),
    // Limits and priorities of the init of the sandbox, where programs share its user. Those of one's own threads may be
    // asked for by number: Mono does, and says so on standard output when it is refused.
    given(call!(SYS_prlimit64), When::OneOf(0, &[1])),
    given(call!(SYS_setpriority), When::OneOf(1, &[1])),
    // PRIO_USER: everybody's.
    given(call!(SYS_setpriority), When::OneOf(0, &[2])),
    given(call!(SYS_sched_setscheduler), When::OneOf(0, &[1])),
    // Large, often broken kernel interfaces that no contest program needs.
    eperm(call!(SYS_bpf)),
    eperm(call!(SYS_perf_event_open)),
    eperm(call!(SYS_userfaultfd)),
    enosys(call!(SYS_io_uring_setup)),
    enosys(call!(SYS_io_uring_enter)),
    enosys(call!(SYS_io_uring_register)),
    // Asynchronous I/O contexts count against a limit that all users of the host share.
    enosys(call!(SYS_io_setup)),
    enosys(call!(SYS_memfd_secret)),
    // Another filter with a listener could hold a process where our kill is not noticed; plain filters nest without harm
    // but cost time, and nothing needs them.
    eperm(call!(SYS_seccomp)),
    // Keys outlive processes and namespaces: a channel between submissions, by their descriptions alone.
    eperm(call!(SYS_keyctl)),
    eperm(call!(SYS_add_key)),
    eperm(call!(SYS_request_key)),
    // File handles name inodes outside the root; watches and locks on shared inodes are channels between slots. Tools that
    // lock by habit understand "no such call".
    eperm(call!(SYS_open_by_handle_at)),
    eperm(call!(SYS_name_to_handle_at)),
    eperm(call!(SYS_fanotify_init)),
    eperm(call!(SYS_fanotify_mark)),
    enosys(call!(SYS_flock)),
    // F_SETLK, F_SETLKW, F_SETLEASE, F_NOTIFY, F_OFD_SETLK, F_OFD_SETLKW, and the queries F_GETLK, F_OFD_GETLK, F_GETLEASE; the
    // hints that older kernels let every reader of a file leave on it, F_SET_RW_HINT, F_SET_FILE_RW_HINT. F_SETSIG: a number that
    // stays on an output which the next run has too (owners end with their processes), and nothing here waits for such signals.
    given(
        call!(SYS_fcntl),
        When::OneOf(1, &[5, 6, 7, 10, 36, 37, 38, 1024, 1025, 1026, 1036, 1038]),
    ),
    // A watch tells what a neighbour does with the files that all share. Programs that watch by habit fall back to asking.
    enosys(call!(SYS_inotify_init)),
    enosys(call!(SYS_inotify_init1)),
    enosys(call!(SYS_inotify_add_watch)),
    // Which pages of a shared file are in memory tells who has read it; what pushes them out makes neighbours slow.
    enosys(CACHESTAT),
    // POSIX_FADV_DONTNEED; MADV_PAGEOUT. Both are hints.
    rule(call!(SYS_fadvise64), When::OneOf(3, &[4]), Action::Nothing),
    rule(call!(SYS_madvise), When::OneOf(2, &[21]), Action::Nothing),
    // Whatever a program may write to is memory, so there is nothing to write to a disk; for files of the host, which it may only
    // read, these still make the disk write all it has, and hold everybody up.
    nothing(call!(SYS_sync)),
    nothing(call!(SYS_syncfs)),
    nothing(call!(SYS_fsync)),
    nothing(call!(SYS_fdatasync)),
    nothing(call!(SYS_sync_file_range)),
    nothing(call!(SYS_msync)),
    // What is written on files besides their content would stay on the work directory itself for the next run.
    eopnotsupp(call!(SYS_setxattr)),
    eopnotsupp(call!(SYS_lsetxattr)),
    eopnotsupp(call!(SYS_fsetxattr)),
    eopnotsupp(call!(SYS_removexattr)),
    eopnotsupp(call!(SYS_lremovexattr)),
    eopnotsupp(call!(SYS_fremovexattr)),
    eopnotsupp(SETXATTRAT),
    eopnotsupp(REMOVEXATTRAT),
    eopnotsupp(FILE_SETATTR),
    // Huge pages come from a reserve of the host that no memory group counts: MAP_HUGETLB, MFD_HUGETLB.
    given(call!(SYS_mmap), When::AnyBit(3, 0x0004_0000)),
    given(call!(SYS_memfd_create), When::AnyBit(1, 4)),
    // System V and POSIX message objects outlive their makers; shared memory of this kind is outside the limits of a run.
    eperm(call!(SYS_shmget)),
    eperm(call!(SYS_shmat)),
    eperm(call!(SYS_shmctl)),
    eperm(call!(SYS_shmdt)),
    eperm(call!(SYS_msgget)),
    eperm(call!(SYS_msgsnd)),
    eperm(call!(SYS_msgrcv)),
    eperm(call!(SYS_msgctl)),
    eperm(call!(SYS_semget)),
    eperm(call!(SYS_semop)),
    eperm(call!(SYS_semtimedop)),
    eperm(call!(SYS_semctl)),
    eperm(call!(SYS_mq_open)),
    eperm(call!(SYS_mq_unlink)),
    eperm(call!(SYS_mq_timedsend)),
    eperm(call!(SYS_mq_timedreceive)),
    eperm(call!(SYS_mq_notify)),
    eperm(call!(SYS_mq_getsetattr)),
    // The machine itself.
    eperm(call!(SYS_reboot)),
    eperm(call!(SYS_kexec_load)),
    eperm(call!(SYS_kexec_file_load)),
    eperm(call!(SYS_init_module)),
    eperm(call!(SYS_finit_module)),
    eperm(call!(SYS_delete_module)),
    eperm(call!(SYS_syslog)),
    eperm(call!(SYS_acct)),
    eperm(call!(SYS_iopl)),
    eperm(call!(SYS_ioperm)),
    eperm(call!(SYS_modify_ldt)),
    eperm(call!(SYS_vhangup)),
    eperm(call!(SYS_lookup_dcookie)),
    builds(call!(SYS_sethostname)),
    builds(call!(SYS_setdomainname)),
    eperm(call!(SYS_settimeofday)),
    eperm(call!(SYS_clock_settime)),
    eperm(call!(SYS_clock_adjtime)),
    eperm(call!(SYS_adjtimex)),
    // Personalities change how memory is laid out and which old bugs apply: only "plain", "no address randomisation" and the query.
    given(
        call!(SYS_personality),
        When::Unless(0, &[0, 0x0004_0000, 0xffff_ffff]),
    ),
    // Where memory lives and which CPU runs us: fairness is the back end's business. The runner pins programs to it.
    eperm(call!(SYS_mbind)),
    eperm(call!(SYS_migrate_pages)),
    eperm(call!(SYS_move_pages)),
    eperm(call!(SYS_set_mempolicy)),
    eperm(call!(SYS_set_mempolicy_home_node)),
    given(call!(SYS_sched_setaffinity), When::WithoutPassword(3)),
    // SCHED_OTHER, SCHED_BATCH and SCHED_IDLE only (with or without SCHED_RESET_ON_FORK).
    given(
        call!(SYS_sched_setscheduler),
        When::Unless(1, &[0, 3, 5, 0x4000_0000, 0x4000_0003, 0x4000_0005]),
    ),
    eperm(call!(SYS_sched_setattr)),
    eperm(call!(SYS_ioprio_set)),
    // Network: only sockets between a program's own processes (AF_UNIX, which Java, Node and Python use internally).
    rule(
        call!(SYS_socket),
        When::Unless(0, &[1]),
        Action::Eafnosupport,
    ),
    rule(
        call!(SYS_socketpair),
        When::Unless(0, &[1]),
        Action::Eafnosupport,
    ),
    // Terminals: pushing characters into one (TIOCSTI), its console form (TIOCLINUX), and taking one over (TIOCSCTTY). Flags of
    // files: FS_IOC_SETFLAGS, FS_IOC32_SETFLAGS, FS_IOC_FSSETXATTR.
    given(
        call!(SYS_ioctl),
        When::OneOf(
            1,
            &[
                0x5412,
                0x541c,
                0x540e,
                0x4008_6602,
                0x4004_6602,
                0x401c_5820,
            ],
        ),
    ),
    // PR_SET_MM rewrites a process's own map, PR_SET_SECCOMP nests filters.
    given(call!(SYS_prctl), When::OneOf(0, &[35, 22])),
];
