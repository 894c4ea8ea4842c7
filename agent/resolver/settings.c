// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/settings.h"

#include <stdlib.h>

#include "agent/dns/resolver.h"

#define NDOTS "ndots:"

void name_settings_refresh(struct name_settings *settings)
{
	struct text_pool texts = {0};
	struct resolver file;

	hosts_refresh(&settings->hosts);
	if (!resolver_of_process(&texts, &file)) {
		text_pool_release(&texts);
		return;
	}
	text_pool_release(&settings->texts);
	*settings = (struct name_settings){.hosts = settings->hosts, .domains = file.search, .ndots = 1, .texts = texts};
	upstream_list_read(file.nameservers, &settings->servers);
	while (file.search[settings->domain_count])
		settings->domain_count++;
	for (const char *const *option = file.options; *option; option++)
		if (!strncmp(*option, NDOTS, strlen(NDOTS)))
			settings->ndots = strtoul(*option + strlen(NDOTS), NULL, 10);
}

void name_settings_clear(struct name_settings *settings)
{
	hosts_clear(&settings->hosts);
	text_pool_release(&settings->texts);
	*settings = (struct name_settings){0};
}

/* "": the name as it is. NULL: the index is beyond the last. */
static const char *domain_at(const struct name_settings *settings, const char *name, size_t index)
{
	const bool is_absolute = name[strlen(name) - 1] == '.';
	const size_t count = is_absolute ? 0 : settings->domain_count;
	size_t dots = 0;

	if (index > count)
		return NULL;
	for (const char *at = name; *at; at++)
		dots += *at == '.';
	if (dots >= settings->ndots)
		return index ? settings->domains[index - 1] : "";
	return index < count ? settings->domains[index] : "";
}

bool name_settings_complete(const struct name_settings *settings, const char *name, size_t index, char full[HOST_SIZE])
{
	const char *domain = domain_at(settings, name, index);
	int length;

	if (!domain)
		return false;
	if (*domain && *domain != '.')
		length = snprintf(full, HOST_SIZE, "%s.%s", name, domain);
	else
		length = snprintf(full, HOST_SIZE, "%s%s", name, domain);
	if (length < HOST_SIZE && full[length - 1] == '.')
		length--;
	if (length >= HOST_SIZE - 1)
		length = 0;
	full[length] = '\0';
	name_to_lower(full);
	return true;
}
