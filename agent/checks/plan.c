/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/plan.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <search.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "agent/checks/http.h"
#include "control/base/cleanup.h"
#include "dataplane/machine/capabilities.h"

static int resolve_user(const char *name, struct check_user *user, struct error *error)
{
	struct passwd entry, *found;
	char strings[4096];
	int rc = getpwnam_r(name, &entry, strings, sizeof(strings), &found);

	if (rc)
		return error_set(error, -rc, "cannot look up the check's user %s: %s", name, strerror(rc));
	if (!found)
		return error_set(error, -ENOENT, "the check's user %s does not exist; add it, or set \"user\"", name);
	*user = (struct check_user){.uid = entry.pw_uid, .gid = entry.pw_gid, .group_count = CHECK_GROUPS_MAX};
	snprintf(user->home, sizeof(user->home), "%s", entry.pw_dir);
	if (getgrouplist(name, entry.pw_gid, user->groups, &user->group_count) < 0)
		return error_set(error, -E2BIG, "the check's user %s is in more than %d groups; set another \"user\"", name,
				 CHECK_GROUPS_MAX);
	return 0;
}

static int require_file(const char *noun, const char *path, int mode, struct error *error)
{
	struct stat status;

	if (stat(path, &status) || access(path, mode))
		return error_set(error, -errno, "the check's %s %s: %s; correct its path or its mode", noun, path, strerror(errno));
	if (!S_ISREG(status.st_mode))
		return error_set(error, -EINVAL, "the check's %s %s is not a file; correct its path", noun, path);
	return 0;
}

/* Cuts path down to the first file or directory that another user than root can change. False: there is none. */
static bool find_unsafe(char *path)
{
	struct stat s;

	for (; *path; *strrchr(path, '/') = 0)
		if (!lstat(path, &s) && (s.st_uid || (!S_ISLNK(s.st_mode) && !(S_ISDIR(s.st_mode) && s.st_mode & S_ISVTX) &&
						      s.st_mode & (s.st_gid ? S_IWGRP | S_IWOTH : S_IWOTH))))
			return true;
	return false;
}

/* As keepalived's enable_script_security. */
static int require_safe(const char *program, struct error *error)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s", program);
	if (!find_unsafe(path) && !(realpath(program, path) && find_unsafe(path)))
		return 0;
	return error_set(error, -EPERM,
			 "%s would run as root, but other users can change %s; give that to root alone, or name another user",
			 program, path);
}

static int resolve(const struct check_request *request, struct check_user *user, struct error *error)
{
	int rc = request->type == CHECK_HTTP || request->type == CHECK_HTTPS ? check_http_load(error) : 0;

	if (rc == 0 && request->md5[0])
		rc = check_http_load_md5(error);
	if (rc < 0)
		return rc;
	if (request->ca[0])
		return require_file("CA file", request->ca, R_OK, error);
	if (request->type != CHECK_COMMAND)
		return 0;
	rc = require_file("program", (const char *)request->command.bytes, X_OK, error);
	if (rc == 0)
		rc = resolve_user(request->user, user, error);
	return rc < 0 || user->uid ? rc : require_safe((const char *)request->command.bytes, error);
}

bool check_user_become(const struct check_user *user)
{
	prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
	if (user->uid == geteuid())
		return true;
	return !setgroups((size_t)user->group_count, user->groups) && !setgid(user->gid) && !setuid(user->uid);
}

/* A script below /root is the usual mistake. Only a privileged process can ask on behalf of another user. */
static int require_permission(const struct check_request *request, const struct check_user *user, struct error *error)
{
	const char *program = (const char *)request->command.bytes;
	int status = 0;
	pid_t child;

	if (request->type != CHECK_COMMAND || !capabilities_have(CAPABILITIES_TO_CHANGE_USER))
		return 0;
	child = fork();
	if (child == 0)
		_exit(check_user_become(user) && !access(program, X_OK) ? 0 : errno);
	if (child < 0 || waitpid(child, &status, 0) < 0 || !WIFEXITED(status) || !WEXITSTATUS(status))
		return 0;
	return error_set(error, -WEXITSTATUS(status),
			 "the check's user %s cannot run %s: %s; move the program, change its mode, or set "
			 "\"user\"",
			 request->user, program, strerror(WEXITSTATUS(status)));
}

int check_request_validate(const struct check_request *request, struct error *error)
{
	struct check_user user = {0};
	const int rc = resolve(request, &user, error);

	return rc < 0 ? rc : require_permission(request, &user, error);
}

/* FNV-1a. */
static uint64_t digest_add(uint64_t digest, const void *bytes, size_t size)
{
	for (size_t i = 0; i < size; i++)
		digest = (digest ^ ((const uint8_t *)bytes)[i]) * UINT64_C(0x100000001b3);
	return digest;
}

uint64_t check_plan_digest(const struct check_plan *plan, struct ip_address address, uint16_t port)
{
	const struct in_addr in = ip_address_to4(address);
	const uint64_t digest = ip_address_is6(address) ? digest_add(plan->digest, &address, sizeof(address))
							: digest_add(plan->digest, &in, sizeof(in));

	return digest_add(digest, &port, sizeof(port));
}

/* A plan begins with its spec. */
static int by_spec(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct check_spec));
}

static int add(void **plans, struct check_plan *plan, struct error *error)
{
	const struct check_request *request = &plan->spec.request;
	int rc = require_permission(request, &plan->user, error);

	if (rc == 0 && request->regex[0])
		rc = check_pattern_compile(request->regex, &plan->pattern, error);
	if (rc < 0)
		return rc;
	/* Without an MD5 sum it is the digest of 0.2.0, whose verdicts thus outlive an upgrade. */
	plan->digest =
	    digest_add(UINT64_C(0xcbf29ce484222325), request, offsetof(struct check_request, md5) + strlen(request->md5));
	if (tsearch(plan, plans, by_spec))
		return 0;
	check_pattern_free(plan->pattern);
	return error_set(error, -ENOMEM, "out of memory");
}

static int require_capabilities(const struct check_request *request, const struct check_user *user, struct error *error)
{
	char subject[CHECK_WORD_SIZE + 96];

	if (request->type != CHECK_COMMAND || user->uid == geteuid())
		return 0;
	snprintf(subject, sizeof(subject), "a command whose \"user\" or \"notify_user\" is %s, and not the daemon's,",
		 request->user);
	return capabilities_require(CAPABILITIES_TO_CHANGE_USER, subject, error);
}

int check_plan_get(void **plans, const struct check_spec *spec, struct check_plan **plan, struct error *error)
{
	AUTO_FREE struct check_plan *made = calloc(1, sizeof(*made));
	struct check_plan **known;
	int rc;

	if (!made)
		return error_set(error, -ENOMEM, "out of memory");
	memcpy(&made->spec, spec, sizeof(*spec));
	made->spec.address = made->spec.source = (struct ip_address){0};
	made->spec.request.port = 0;
	made->spec.more = made->spec.quorum = made->spec.hysteresis = 0;
	rc = resolve(&spec->request, &made->user, error);
	if (rc == 0)
		rc = require_capabilities(&spec->request, &made->user, error);
	if (rc < 0)
		return rc;
	known = tfind(made, plans, by_spec);
	if (known) {
		*plan = *known;
		(*plan)->user = made->user; /* a reload picks up new groups */
	} else {
		rc = add(plans, made, error);
		if (rc < 0)
			return rc;
		*plan = steal_ptr(&made);
	}
	(*plan)->references++;
	return 0;
}

void check_plan_put(void **plans, struct check_plan *plan)
{
	if (!plan || --plan->references)
		return;
	tdelete(plan, plans, by_spec);
	check_pattern_free(plan->pattern);
	free(plan);
}
