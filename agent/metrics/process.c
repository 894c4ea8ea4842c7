/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/process.h"

#include <dirent.h>
#include <inttypes.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "agent/metrics/page.h"
#include "control/base/cleanup.h"
/* Seconds since 1970 when this process began; 0: not to be had. */
static double started_s(void)
{
	AUTO_FILE FILE *file = fopen("/proc/self/stat", "re");
	char text[1024];
	struct timespec now, up;
	const char *rest;
	uint64_t ticks;

	if (!file || !fgets(text, sizeof(text), file))
		return 0;
	rest = strrchr(text, ')'); /* the name may have anything in it */
	/* proc(5): starttime is the 22nd field, the 20th behind the name. */
	if (!rest || sscanf(rest + 1,
			    " %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d "
			    "%*d %*d %" SCNu64,
			    &ticks) != 1)
		return 0;
	clock_gettime(CLOCK_REALTIME, &now);
	clock_gettime(CLOCK_BOOTTIME, &up);
	return (double)(now.tv_sec - up.tv_sec) + (double)(now.tv_nsec - up.tv_nsec) / 1e9 +
	       (double)ticks / (double)sysconf(_SC_CLK_TCK);
}

static uint64_t count_descriptors(void)
{
	DIR *folder = opendir("/proc/self/fd");
	uint64_t count = 0;

	if (!folder)
		return 0;
	while (readdir(folder))
		count++;
	closedir(folder);
	return count - 3; /* ".", ".." and the folder itself */
}

static void print_one(FILE *page, const char *name, enum page_type type, const char *help,
		      double value)
{
	page_family(page, name, type, help);
	page_number(page, name, value, NULL);
}

void process_print(void *unused, FILE *page)
{
	AUTO_FILE FILE *file = fopen("/proc/self/statm", "re");
	uint64_t virtual_pages = 0, resident_pages = 0;
	const double page_size = (double)sysconf(_SC_PAGESIZE);
	struct rlimit files = {0};
	struct timespec cpu;

	(void)unused;
	page_family(page, "fairlead_build_info", PAGE_GAUGE, "The release that runs.");
	page_count(page, "fairlead_build_info", 1, "version", FL_VERSION, NULL);
	if (file && fscanf(file, "%" SCNu64 " %" SCNu64, &virtual_pages, &resident_pages) != 2)
		resident_pages = 0;
	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
	getrlimit(RLIMIT_NOFILE, &files);
	print_one(page, "process_cpu_seconds_total", PAGE_COUNTER,
		  "User and system CPU time that the daemon has used.",
		  (double)cpu.tv_sec + (double)cpu.tv_nsec / 1e9);
	print_one(page, "process_resident_memory_bytes", PAGE_GAUGE,
		  "Resident memory of the daemon.", (double)resident_pages * page_size);
	print_one(page, "process_virtual_memory_bytes", PAGE_GAUGE, "Virtual memory of the daemon.",
		  (double)virtual_pages * page_size);
	print_one(page, "process_open_fds", PAGE_GAUGE,
		  "File descriptors that the daemon has open.", (double)count_descriptors());
	print_one(page, "process_max_fds", PAGE_GAUGE, "File descriptors that it may have open.",
		  (double)files.rlim_cur);
	print_one(page, "process_start_time_seconds", PAGE_GAUGE,
		  "When the daemon started, in seconds since 1970.", started_s());
}
