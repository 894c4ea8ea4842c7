// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "control/base/log.h"
#include "control/base/notify.h"

__attribute__((format(printf, 2, 0))) static void write_line(bool is_error, const char *format, va_list args)
{
	char line[LOG_TEXT_SIZE];

	vsnprintf(line, sizeof(line), format, args);
	if (!log_is_open() && !notify_has_journal())
		fprintf(stderr, "%s: %s\n", program_invocation_short_name, line);
	else if (is_error)
		log_write(SEVERITY_ERROR, line);
	else
		log_take_line(NULL, line);
}

void static_log(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	write_line(false, format, args);
	va_end(args);
}

void static_log_error(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	write_line(true, format, args);
	va_end(args);
}

void static_log_name_nodes(const struct mesh *mesh)
{
	struct log_nodes names = {0};

	for (uint32_t i = 0; i < mesh->node_count; i++) {
		const struct static_node *node = &mesh->nodes[i];

		for (uint32_t k = 0; k < node->address_count; k++)
			log_nodes_add_address(&names, ip_address_of4(node->addresses[k]), node->name);
		for (uint32_t k = 0; k < node->addresses6.count; k++)
			log_nodes_add_address(&names, ip_address_of6(node->addresses6.at[k]), node->name);
		log_nodes_add_vtep(&names, node->vtep, node->vtep6, node->name);
	}
	log_use_nodes(&names);
}
