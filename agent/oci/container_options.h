/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_OCI_CONTAINER_OPTIONS_H
#define FL_AGENT_OCI_CONTAINER_OPTIONS_H
/*
 * What a container is to be, as whoever creates it says. Lists of text end with NULL; a list or
 * text that is NULL was not given, and the image's or docker's default holds. Borrowed by who is
 * given it, until its call is over. Durations in nanoseconds, as the Engine API has them.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum {
	CONTAINER_ID_MAX = 64,
	CONTAINER_MOUNTS_MAX = 128,
};

enum mount_type { MOUNT_BIND, MOUNT_VOLUME, MOUNT_TMPFS };

struct container_mount {
	enum mount_type type;
	const char *source; /* a path of the host; a volume's name (NULL: one of its own); unused
			       for tmpfs */
	const char *target; /* absolute, in the container */
	bool read_only;
	bool non_recursive; /* of a bind: without what is mounted below its source */
	bool writable_below; /* of a read-only bind: what is mounted below its source stays so */
	bool create;         /* a bind's source, where it is missing */
	bool own;           /* the node's, not the user's, who is not shown it: secrets */
	bool no_copy;       /* a new volume is not filled with what the image has there */
	/* "KEY=VALUE" each, of a named volume that is made for this mount; see volumes.h. */
	const char *const *volume_labels, *const *volume_options;
	const char
	    *propagation; /* of a bind: "rprivate" (default), "private", "rshared", "rslave", ... */
	int64_t tmpfs_size_bytes; /* 0: as much as the kernel gives */
	mode_t tmpfs_mode;        /* 0: 1777 */
};

struct container_ulimit {
	const char *name;   /* "nofile" */
	int64_t soft, hard; /* -1: none */
};

/* A probe of whether the program does its work. Each 0: docker's default, in brackets. */
struct container_health {
	const char *const
	    *test;           /* {"CMD", ...}, {"CMD-SHELL", line}, {"NONE"}; NULL: the image's */
	int64_t interval_ns; /* [30 s] from the end of one to the next */
	int64_t timeout_ns;  /* [30 s] */
	int64_t
	    start_period_ns; /* [0] in which failures do not count, and the first success ends it */
	int64_t start_interval_ns; /* [5 s, or the interval] instead of it until it is healthy, in that period */
	unsigned int retries; /* [3] failures in a row until it is unhealthy */
};

struct container_log {
	const char *driver;         /* docker's name of it; NULL: json-file */
	const char *const *options; /* as they were given, "KEY=VALUE", for who looks */
	/* What is written beside each line (agent/log/attributes.h); NULL: not asked for. */
	const char *labels, *env; /* names with commas between them */
	const char *labels_regex, *env_regex;
	const char *tag; /* "{{.Name}}" */
	/* Of a driver that sends them away (agent/log/remote.h); NULL: its default. */
	const char *address, *facility, *format;
	bool sub_second, wants_ack; /* fluentd's */
	int64_t reconnect_ms;       /* 0: the default */
};

struct container_options {
	const char *id;    /* a-z, 0-9; unique for ever */
	const char *name;  /* for who looks; need not be unique */
	const char *image; /* a name or an ID of the store */
	const char *hostname;
	const char *const *entrypoint, *const *args, *const *env, *const *labels;
	const char *user, *workdir;
	const char *const *groups; /* names or numbers, besides those that the image's user is in */
	bool tty, init, read_only;
	bool no_init;           /* was said; else nobody said anything of one */
	bool open_stdin;        /* reading waits, instead of ending at once */
	bool no_new_privileges; /* not even by programs that are set-user-ID */
	int oom_score_adj;      /* -1000 (spared) to 1000 (first) */
	bool no_apparmor;       /* not confined by apparmor.h's profile */
	const char *seccomp;    /* NULL: docker's default filter; "unconfined": none; else a profile
				   as seccomp_custom.h has it */

	const char *
	    given; /* {"Config": {}, "HostConfig": {}}: shown as they are (docker run); may be NULL */
	bool privileged;        /* all rights and devices, and nothing of the kernel is hidden */
	int64_t shm_size_bytes; /* of /dev/shm; 0: 64 MiB */

	/* Limits; 0: none. */
	int64_t cpu_nano, memory_bytes, pids_max;
	bool has_swap, has_swappiness; /* else: as much swap as memory; the machine's */
	int64_t swap_bytes;            /* -1: no bound */
	int swappiness;                /* 0 to 100 */
	const struct container_ulimit *ulimits;
	unsigned int ulimit_count;

	const char *const *capability_add,
	    *const *capability_drop; /* "NET_ADMIN", "CAP_NET_ADMIN", "ALL" */
	const char *const *sysctls;  /* "net.core.somaxconn=100" */
	const struct container_mount *mounts;
	unsigned int mount_count;

	/* Network: a namespace that the caller made, or NULL for a new and empty one. */
	const char *netns;
	bool on_host;             /* that is the node's own */
	const char *address;      /* the container's own, for /etc/hosts; may be NULL */
	const char *address6;     /* the same */
	const char *const *hosts; /* "ADDRESS NAME" */
	const char *const *dns, *const *dns_search, *const *dns_options; /* of /etc/resolv.conf */
	const char *const *nameservers; /* the node's, where dns says none */
	const char *name_server;        /* the only one in resolv.conf, which asks all of these; may be NULL */

	const char *stop_signal; /* "SIGTERM", "15" */
	int64_t stop_grace_ns;   /* -1: 10 s */
	struct container_health health;

	bool no_log;                /* what it says is not kept */
	int64_t log_size_bytes_max; /* 0: no rotation */
	unsigned int log_files_max;
	struct container_log log;
};
#endif
