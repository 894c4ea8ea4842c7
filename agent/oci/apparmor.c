/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/oci/apparmor.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "control/base/cleanup.h"

#define FOLDER "/etc/apparmor.d"

struct apparmor {
	pthread_mutex_t lock; /* one loads it, others wait */
	pthread_t loader;
	bool has_loader;
};

/* -- the profile ------------------------------------------------------------------------------ */
/* Families that Linux has given up, which old modules may still bring; the way to the kernel's
 * cryptography (CVE-2026-31431); the way to the machine's hypervisor and its guests. */
static const char *const denied_families[] = {"ax25",   "ipx",    "appletalk", "netrom",  "rose",
					      "econet", "atmsvc", "irda",      "wanpipe", "isdn",
					      "caif",   "alg",    "vsock"};

static const char rules[] =
    "  capability,\n"
    "  file,\n"
    "  umount,\n"
    "  deny mount,\n"
    "\n"
    "  # The daemon, and the runtimes that some distributions confine.\n"
    "  signal (receive) peer=unconfined,\n"
    "  signal (receive) peer=runc,\n"
    "  signal (receive) peer=crun,\n"
    "  signal (send,receive) peer=\"" APPARMOR_PROFILE "\",\n"
    "  ptrace (trace,tracedby,read,readby) peer=\"" APPARMOR_PROFILE "\",\n"
    "\n"
    "  # Of /proc only processes and /proc/sys/kernel/shm* can be written.\n"
    "  deny @{PROC}/* w,\n"
    "  deny @{PROC}/{[^1-9/],[^1-9/][^0-9/],[^1-9s/][^0-9y/][^0-9s/],"
    "[^1-9/][^0-9/][^0-9/][^0-9/]*}/** w,\n"
    "  deny @{PROC}/sys/[^k]** w,\n"
    "  deny @{PROC}/sys/kernel/{?,??,[^s][^h][^m]**} w,\n"
    "  deny @{PROC}/sysrq-trigger rwklx,\n"
    "  deny @{PROC}/kcore rwklx,\n"
    "\n"
    "  # Of /sys only cgroups.\n"
    "  deny /sys/[^f]*/** wklx,\n"
    "  deny /sys/f[^s]*/** wklx,\n"
    "  deny /sys/fs/[^c]*/** wklx,\n"
    "  deny /sys/fs/c[^g]*/** wklx,\n"
    "  deny /sys/fs/cg[^r]*/** wklx,\n"
    "  deny /sys/firmware/** rwklx,\n"
    "  deny /sys/devices/virtual/powercap/** rwklx,\n"
    "  deny /sys/kernel/security/** rwklx,\n"
    "}\n";

static bool has(const char *folder, const char *part)
{
	AUTO_FREE char *path = NULL;

	if (asprintf(&path, "%s/%s", folder, part) < 0)
		path = NULL;
	return path && !access(path, R_OK);
}

char *apparmor_text(const char *folder)
{
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	if (!out)
		return NULL;
	/* Newer ones want rules for what 3.0 allows with "network". */
	if (has(folder, "abi/3.0"))
		fputs("abi <abi/3.0>,\n", out);
	fputs(has(folder, "tunables/global") ? "#include <tunables/global>\n" : "@{PROC}=/proc/\n",
	      out);
	fputs("profile \"" APPARMOR_PROFILE "\" flags=(attach_disconnected,mediate_deleted) {\n",
	      out);
	if (has(folder, "abstractions/base"))
		fputs("  #include <abstractions/base>\n", out);
	fputs("  network,\n", out);
	for (size_t i = 0; i < sizeof(denied_families) / sizeof(denied_families[0]); i++)
		fprintf(out, "  deny network %s,\n", denied_families[i]);
	fputs(rules, out);
	if (fclose(out)) {
		free(text);
		return NULL;
	}
	return text;
}

/* -- in the kernel ---------------------------------------------------------------------------- */
/* These files say that they are empty: they are read line by line. */
static bool is_enabled(void)
{
	AUTO_FILE FILE *file = fopen("/sys/module/apparmor/parameters/enabled", "re");

	return file && fgetc(file) == 'Y';
}

bool apparmor_is_loaded(void)
{
	static const char name[] = APPARMOR_PROFILE " "; /* "(enforce)" */
	AUTO_FILE FILE *file = fopen("/sys/kernel/security/apparmor/profiles", "re");
	AUTO_FREE char *line = NULL;
	size_t size = 0;

	while (file && getline(&line, &size, file) > 0) {
		if (!strncmp(line, name, strlen(name)))
			return true;
	}
	return false;
}

int apparmor_unload(void)
{
	if (!apparmor_is_loaded())
		return 0;
	AUTO_FD int fd = open("/sys/kernel/security/apparmor/.remove", O_WRONLY | O_CLOEXEC);
	return fd < 0 || write(fd, APPARMOR_PROFILE, strlen(APPARMOR_PROFILE)) < 0 ? -errno : 0;
}

bool apparmor_lacks_parser(void)
{
	return is_enabled() && access("/usr/sbin/apparmor_parser", X_OK) < 0 &&
	       access("/sbin/apparmor_parser", X_OK) < 0;
}

/* Without the cache, which lies on a disk that may be read-only. What the parser complains of goes
 * to the daemon's log. */
static void load(void)
{
	static char *const words[] = {(char *)"apparmor_parser", (char *)"-Kr", NULL};
	AUTO_FREE char *text = apparmor_text(FOLDER);
	AUTO_FD int fd = memfd_create("apparmor", MFD_CLOEXEC);
	posix_spawn_file_actions_t actions;
	pid_t pid;

	if (!text || fd < 0 || write(fd, text, strlen(text)) != (ssize_t)strlen(text) ||
	    lseek(fd, 0, SEEK_SET) < 0)
		return;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO);
	if (!posix_spawnp(&pid, words[0], &actions, NULL, words, environ))
		waitpid(pid, NULL, 0);
	posix_spawn_file_actions_destroy(&actions);
}

static void *load_first(void *arg)
{
	struct apparmor *apparmor = arg;

	pthread_mutex_lock(&apparmor->lock);
	load();
	pthread_mutex_unlock(&apparmor->lock);
	return NULL;
}

struct apparmor *apparmor_new(void)
{
	struct apparmor *apparmor = is_enabled() ? calloc(1, sizeof(*apparmor)) : NULL;

	if (!apparmor)
		return NULL;
	pthread_mutex_init(&apparmor->lock, NULL);
	apparmor->has_loader = !pthread_create(&apparmor->loader, NULL, load_first, apparmor);
	return apparmor;
}

void apparmor_free(struct apparmor *apparmor)
{
	if (!apparmor)
		return;
	if (apparmor->has_loader)
		pthread_join(apparmor->loader, NULL);
	pthread_mutex_destroy(&apparmor->lock);
	free(apparmor);
}

bool apparmor_ready(struct apparmor *apparmor)
{
	bool ready;

	if (!apparmor)
		return false;
	/* An older release's will do, too: the kernel puts the new one in its place. */
	if (apparmor_is_loaded())
		return true;
	pthread_mutex_lock(&apparmor->lock);
	if (!apparmor_is_loaded())
		load();
	ready = apparmor_is_loaded();
	pthread_mutex_unlock(&apparmor->lock);
	return ready;
}
