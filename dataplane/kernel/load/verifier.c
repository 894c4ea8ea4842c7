// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/verifier.h"

#include <dirent.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/log.h"

#define FOLDER "refused"

/* For each program. Linux 6.1 cuts off the end of a longer log. Only a refusal touches the memory. */
enum { LOG_BYTES = 16 << 20 };

static const char *record_path(char path[PATH_MAX], const char *pin_dir, const char *program)
{
	snprintf(path, PATH_MAX, "%s/" FOLDER "/%s", pin_dir ? pin_dir : DP_PIN_DIR, program);
	return path;
}

static void remove_record(const char *pin_dir, const char *program)
{
	char path[PATH_MAX];

	unlink(record_path(path, pin_dir, program));
}

/* The reason is the last line before the statistics. A load that has failed after the verifier has none. */
static bool explain(char *log, char *text, size_t size)
{
	const char *reason = NULL, *source = NULL;
	char *rest;

	for (const char *line = strtok_r(log, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
		if (!strncmp(line, "; ", strlen("; ")))
			source = line + strlen("; ");
		else if (strncmp(line, "processed ", strlen("processed ")) != 0)
			reason = line;
	}
	if (!reason)
		return false;
	if (source)
		snprintf(text, size, "%.140s (at: %.100s)", reason, source);
	else
		snprintf(text, size, "%.240s", reason);
	return true;
}

static bool note_refusal(const char *pin_dir, const char *program, char *log)
{
	struct verifier_refusal refusal;
	char path[PATH_MAX];

	if (!explain(log, refusal.reason, sizeof(refusal.reason)))
		return false;
	dp_log("warning: the kernel's verifier refuses the BPF program %s: %s", program, refusal.reason);
	remove_record(pin_dir, program);
	if (!pins_make_folder(pin_dir ? pin_dir : DP_PIN_DIR, FOLDER, NULL))
		(void)!symlink(refusal.reason, record_path(path, pin_dir, program));
	return true;
}

static bool is_shortage(int err)
{
	return err == -ENOMEM || err == -EMFILE || err == -ENFILE || err == -EAGAIN;
}

/* libbpf asks for a log only when it repeats a load that has failed. */
static void give_log(struct bpf_program *program)
{
	char *log = mmap(NULL, LOG_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (log != MAP_FAILED) /* else libbpf prints the log itself */
		bpf_program__set_log_buf(program, log, LOG_BYTES);
}

int verifier_load(struct bpf_object *object, const char *pin_dir)
{
	struct bpf_program *program;
	bool is_refused = false;
	int err;

	bpf_object__for_each_program (program, object)
		if (bpf_program__autoload(program))
			give_log(program);
	err = bpf_object__load(object);
	bpf_object__for_each_program (program, object) {
		size_t size;
		char *log = (char *)bpf_program__log_buf(program, &size);

		if (!log)
			continue;
		if (!err)
			remove_record(pin_dir, bpf_program__name(program));
		else if (!is_shortage(err))
			is_refused |= note_refusal(pin_dir, bpf_program__name(program), log);
		munmap(log, size);
	}
	return is_refused ? VERIFIER_REFUSED : err;
}

const char *verifier_strerror(int err)
{
	if (err == VERIFIER_REFUSED)
		return "the verifier rejects a program; see: fairlead doctor";
	if (err == -EPERM)
		return "Operation not permitted; run outside a user namespace, and let seccomp allow bpf()";
	return strerror(-err);
}

void verifier_read(const char *pin_dir, struct verifier_refusals *refusals)
{
	char path[PATH_MAX];
	DIR *folder = opendir(record_path(path, pin_dir, ""));

	memset(refusals, 0, sizeof(*refusals));
	if (!folder)
		return;
	while (refusals->count < VERIFIER_REFUSALS_MAX) {
		struct verifier_refusal *refusal = &refusals->at[refusals->count];
		const struct dirent *entry = readdir(folder);

		if (!entry)
			break;
		if (readlinkat(dirfd(folder), entry->d_name, refusal->reason, sizeof(refusal->reason) - 1) < 0)
			continue;
		snprintf(refusal->program, sizeof(refusal->program), "%.*s", (int)sizeof(refusal->program) - 1, entry->d_name);
		refusals->count++;
	}
	closedir(folder);
}

static bool is_older(const char *pin_dir, const char *program, uint64_t than_ns)
{
	char path[PATH_MAX];
	struct stat record;

	if (lstat(record_path(path, pin_dir, program), &record))
		return false;
	return (uint64_t)record.st_mtim.tv_sec * 1000000000 + (uint64_t)record.st_mtim.tv_nsec < than_ns;
}

void verifier_forget(const char *pin_dir, uint64_t began_ns)
{
	struct verifier_refusals refusals;

	verifier_read(pin_dir, &refusals);
	for (size_t i = 0; i < refusals.count; i++) {
		const char *program = refusals.at[i].program;

		/* The worker may have tried fl_dns before the driver began. */
		if (strcmp(program, "fl_dns") != 0 && is_older(pin_dir, program, began_ns))
			remove_record(pin_dir, program);
	}
}

void verifier_unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	pins_remove_folder(record_path(path, pin_dir, ""));
}
