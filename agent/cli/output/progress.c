// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/output/progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "control/base/json_auto.h"
#include "agent/cli/output/human.h"

enum { BAR = 50, WIDTH_FOR_BAR = 110, WIDTH_UNKNOWN = 200 };

void progress_open(struct progress *progress, bool terminal)
{
	*progress = (struct progress){.terminal = terminal, .lines = json_object()};
}

void progress_close(struct progress *progress)
{
	json_decref(progress->lines);
	progress->lines = NULL;
}

static int width_of_terminal(void)
{
	struct winsize size;

	return !ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) && size.ws_col ? size.ws_col
								       : WIDTH_UNKNOWN;
}

/* "[=====>     ]   1.2MB/5MB"; false: there is nothing to draw. */
static bool write_bar(const json_t *detail, FILE *out)
{
	const json_int_t current = json_number_or(detail, "current", 0),
			 total = json_number_or(detail, "total", 0);
	const bool hide = json_is_true(json_object_get(detail, "hidecounts"));
	char have[HUMAN_SIZE], all[HUMAN_SIZE];
	int done;

	if (current <= 0 && total <= 0)
		return false;
	human_size((double)current, 4, have);
	human_size((double)total, 4, all);
	if (total <= 0) {
		fprintf(out, "%8s", have);
		return true;
	}
	done = current >= total ? BAR : (int)(current * 100 / total / 2);
	if (width_of_terminal() > WIDTH_FOR_BAR) {
		fputc('[', out);
		for (int i = 0; i < done; i++)
			fputc('=', out);
		fprintf(out, ">%*s] ", BAR - done, "");
	}
	if (!hide && current > total)
		fprintf(out, "%8s", have);
	else if (!hide)
		fprintf(out, "%8s/%s", have, all);
	return true;
}

static void write_message(const struct progress *progress, const json_t *message)
{
	const json_t *detail = json_object_get(message, "progressDetail");
	const char *id = json_text(message, "id") ?: "",
		   *status = json_text(message, "status") ?: "";

	if (detail && progress->terminal)
		fputs("\033[2K\r", stdout);
	if (*id)
		printf("%s: ", id);
	if (json_text(message, "stream")) {
		fputs(json_text(message, "stream"), stdout);
	} else if (detail && progress->terminal) {
		printf("%s ", status);
		write_bar(detail, stdout);
		putchar('\r');
	} else {
		printf("%s\n", status);
	}
}

void progress_show(struct progress *progress, const json_t *message)
{
	const json_t *detail = json_object_get(message, "progressDetail");
	const char *id = json_text(message, "id") ?: "";
	const bool bar =
	    json_number_or(detail, "current", 0) > 0 || json_number_or(detail, "total", 0) > 0;
	int up = 0;

	if (!*id) {
		json_object_clear(progress->lines);
	} else if (progress->terminal) {
		if (!json_object_get(progress->lines, id)) {
			json_object_set_new(
			    progress->lines, id,
			    json_integer((json_int_t)json_object_size(progress->lines)));
			putchar('\n');
		}
		up = (int)json_object_size(progress->lines) -
		     (int)json_number_or(progress->lines, id, 0);
		printf("\033[%dA", up);
	}
	if (progress->terminal || !bar)
		write_message(progress, message);
	if (up)
		printf("\033[%dB", up);
	fflush(stdout);
}

void progress_bar(struct progress *progress, const char *id, const char *status, int current,
		  int total)
{
	AUTO_JSON json_t *message =
	    json_pack("{ss ss s{si si sb}}", "id", id, "status", status, "progressDetail",
		      "current", current, "total", total, "hidecounts", 1);

	progress_show(progress, message);
}

void progress_say(struct progress *progress, const char *text)
{
	AUTO_JSON json_t *message = json_pack("{ss}", "status", text);

	progress_show(progress, message);
}
