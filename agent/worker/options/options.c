/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/options/options.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "agent/worker/options/log.h"
#include "agent/worker/options/mounts.h"

enum { HOSTNAME_OF_ID = 12 }; /* docker's: the beginning of the container's ID */

static const char *given(const char *text)
{
	return text && *text ? text : NULL;
}

/* A list of the message, which has no NULL at its end; none at all is NULL: not said. */
static const char *const *list_of(char *const *items, size_t count, struct text_pool *texts)
{
	const char **list = count ? text_pool_take(texts, (count + 1) * sizeof(*list)) : NULL;

	for (size_t i = 0; list && i < count; i++)
		list[i] = items[i];
	return list;
}

static const char *const *pairs_of(Fl__KeyValue *const *items, size_t count,
				   struct text_pool *texts)
{
	const char **list = count ? text_pool_take(texts, (count + 1) * sizeof(*list)) : NULL;

	for (size_t i = 0; list && i < count; i++)
		list[i] = text_pool_print(texts, "%s=%s", items[i]->key ? items[i]->key : "",
					  items[i]->value ? items[i]->value : "");
	return list;
}

static const char *kind_of(const Fl__GenericResource *resource)
{
	return resource->named_resource_spec      ? resource->named_resource_spec->kind
	       : resource->discrete_resource_spec ? resource->discrete_resource_spec->kind
						  : "";
}

static const char *value_of(const Fl__GenericResource *resource, struct text_pool *texts)
{
	if (resource->named_resource_spec)
		return resource->named_resource_spec->value;
	return text_pool_print(texts, "%lld",
			       resource->discrete_resource_spec
				   ? (long long)resource->discrete_resource_spec->value
				   : 0);
}

/* What the task was given of the node's generic resources: DOCKER_RESOURCE_GPU=ID1,ID2. */
static void tell_resources(const Fl__Task *task, struct text_pool *texts, const char **list)
{
	for (size_t i = 0; i < task->n_generic_resources; i++) {
		const char *kind = kind_of(task->generic_resources[i]);
		const char *values = value_of(task->generic_resources[i], texts);
		char *name = text_pool_take(texts, strlen(kind) + 1);
		size_t j = 0;

		while (j < i && strcmp(kind_of(task->generic_resources[j]), kind) != 0)
			j++;
		if (j < i || !name)
			continue; /* it is told already */
		while (++j < task->n_generic_resources)
			if (!strcmp(kind_of(task->generic_resources[j]), kind))
				values =
				    text_pool_print(texts, "%s,%s", values,
						    value_of(task->generic_resources[j], texts));
		for (size_t at = 0; kind[at]; at++)
			name[at] = (char)toupper((unsigned char)kind[at]);
		*list++ = text_pool_print(texts, "DOCKER_RESOURCE_%s=%s", name, values);
	}
}

static int expand_env(const struct task_options_input *input, const Fl__ContainerSpec *spec,
		      struct text_pool *texts, struct container_options *options,
		      struct error *error)
{
	const Fl__Task *task = input->context.task;
	const char **list =
	    text_pool_take(texts, (spec->n_env + task->n_generic_resources + 1) * sizeof(*list));
	int rc = 0;

	for (size_t i = 0; !rc && list && i < spec->n_env; i++)
		rc = template_expand(&input->context, spec->env[i], texts, &list[i], error);
	if (list)
		tell_resources(task, texts, list + spec->n_env);
	options->env = list;
	return rc;
}

/* As golden's container_inspect.json has them. */
static void set_labels(const struct task_options_input *input, const Fl__ContainerSpec *spec,
		       struct text_pool *texts, struct container_options *options)
{
	const Fl__Task *task = input->context.task;
	const struct {
		const char *name, *value;
	} own[] = {{"node.id", input->context.node_id},
		   {"service.id", task->service_id},
		   {"service.name", task->service_name},
		   {"task", ""},
		   {"task.id", task->id},
		   {"task.name", options->name}};
	const size_t count = task->own ? 0 : sizeof(own) / sizeof(own[0]);
	const char **list = text_pool_take(texts, (spec->n_labels + count + 1) * sizeof(*list));
	size_t at = 0;

	options->labels = list;
	for (size_t i = 0; list && i < spec->n_labels; i++)
		list[at++] = text_pool_print(texts, "%s=%s", spec->labels[i]->key,
					     spec->labels[i]->value ? spec->labels[i]->value : "");
	for (size_t i = 0; list && i < count; i++)
		list[at++] = text_pool_print(texts, "com.docker.swarm.%s=%s", own[i].name,
					     own[i].value ? own[i].value : "");
}

static void set_health(const Fl__ContainerSpec *spec, struct text_pool *texts,
		       struct container_health *health)
{
	const Fl__HealthConfig *given_ = spec->healthcheck;

	if (!given_)
		return;
	*health = (struct container_health){
	    .test = list_of(given_->test, given_->n_test, texts),
	    .interval_ns = given_->interval,
	    .timeout_ns = given_->timeout,
	    .start_period_ns = given_->start_period,
	    .start_interval_ns = given_->start_interval,
	    .retries = given_->retries > 0 ? (unsigned int)given_->retries : 0,
	};
}

static void set_limits(const struct task_options_input *input, const Fl__ContainerSpec *spec,
		       struct text_pool *texts, struct container_options *options)
{
	const Fl__TaskSpec *task = input->context.task->spec;
	const Fl__ResourceRequirements *resources = task->resources;
	const Fl__Limit *limits = resources ? resources->limits : NULL;
	struct container_ulimit *ulimits =
	    text_pool_take(texts, (spec->n_ulimits + 1) * sizeof(*ulimits));

	if (limits) {
		options->cpu_nano = limits->nano_cpus;
		options->memory_bytes = limits->memory_bytes;
		options->pids_max = limits->pids;
	}
	if (resources) {
		options->has_swap = resources->has_swap_bytes;
		options->swap_bytes = resources->swap_bytes;
		/* -1 is docker's word for none. */
		options->has_swappiness =
		    resources->has_memory_swappiness && resources->memory_swappiness >= 0;
		options->swappiness = (int)resources->memory_swappiness;
	}
	for (size_t i = 0; ulimits && i < spec->n_ulimits; i++)
		ulimits[i] = (struct container_ulimit){
		    .name = spec->ulimits[i]->name ? spec->ulimits[i]->name : "",
		    .soft = spec->ulimits[i]->soft,
		    .hard = spec->ulimits[i]->hard};
	options->ulimits = ulimits;
	options->ulimit_count = (unsigned int)spec->n_ulimits;
}

/* What would silently be missing is refused. */
static int check_spec(const Fl__ContainerSpec *spec, struct error *error)
{
	const Fl__Privileges *privileges = spec->privileges;
	const struct {
		bool wanted;
		const char *name;
	} absent[] = {
	    {spec->isolation != FL__CONTAINER_SPEC__ISOLATION__DEFAULT, "Isolation"},
	    {privileges && privileges->credential_spec, "CredentialSpec"},
	};

	for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++) {
		if (absent[i].wanted)
			return error_set(error, -EINVAL, "%s is not supported: it is for containers of Windows",
					 absent[i].name);
	}
	return 0;
}

static void set_privileges(const Fl__ContainerSpec *spec, struct text_pool *texts,
			   struct container_options *options)
{
	const Fl__Privileges *privileges = spec->privileges;
	const Fl__SeccompOpts *seccomp = privileges ? privileges->seccomp : NULL;
	const Fl__AppArmorOpts *apparmor = privileges ? privileges->app_armor : NULL;

	options->groups = list_of(spec->groups, spec->n_groups, texts);
	options->no_new_privileges = privileges && privileges->no_new_privileges;
	options->no_apparmor = apparmor && apparmor->mode == FL__APP_ARMOR_OPTS__MODE__DISABLED;
	if (seccomp && seccomp->mode == FL__SECCOMP_OPTS__MODE__UNCONFINED)
		options->seccomp = "unconfined";
	else if (seccomp && seccomp->mode == FL__SECCOMP_OPTS__MODE__CUSTOM)
		options->seccomp = text_pool_print(texts, "%.*s", (int)seccomp->profile.len,
						   (const char *)seccomp->profile.data);
}

/* "ADDRESS NAME" each. As with dockerd, the address may be a word for the node's. */
static int set_hosts(const struct task_options_input *input, const Fl__ContainerSpec *spec,
		     struct text_pool *texts, struct container_options *options,
		     struct error *error)
{
	static const char word[] = "host-gateway";
	const char **list = text_pool_take(texts, (spec->n_hosts + 1) * sizeof(*list));

	for (size_t i = 0; list && i < spec->n_hosts; i++) {
		const char *names = spec->hosts[i] + strcspn(spec->hosts[i], " \t");

		list[i] = spec->hosts[i];
		if ((size_t)(names - list[i]) != strlen(word) ||
		    strncmp(list[i], word, strlen(word)))
			continue;
		if (!input->node_address)
			return error_set(error, -EINVAL,
					 "unable to derive the IP value for host-gateway: this "
					 "node's address is not known");
		list[i] = text_pool_print(texts, "%s%s", input->node_address, names);
	}
	options->hosts = list;
	return 0;
}

static void set_names(const struct task_options_input *input, const Fl__ContainerSpec *spec,
		      struct text_pool *texts, struct container_options *options)
{
	const Fl__DNSConfig *dns = spec->dns_config;

	options->nameservers = input->resolver.nameservers;
	options->name_server = input->name_server;
	options->dns_search = input->resolver.search;
	options->dns_options = input->resolver.options;
	if (dns && dns->n_nameservers)
		options->dns = list_of(dns->nameservers, dns->n_nameservers, texts);
	if (dns && dns->n_search) /* "." alone is docker's word for none */
		options->dns_search = list_of(
		    dns->search, dns->n_search > 1 || strcmp(dns->search[0], ".") ? dns->n_search : 0, texts);
	if (dns && dns->n_options)
		options->dns_options = list_of(dns->options, dns->n_options, texts);
}

static int set_hostname(const struct task_options_input *input, const Fl__ContainerSpec *spec,
			struct text_pool *texts, struct container_options *options,
			struct error *error)
{
	if (given(spec->hostname))
		return template_expand(&input->context, spec->hostname, texts, &options->hostname,
				       error);
	if (input->on_host)
		options->hostname = input->context.node_hostname;
	else
		options->hostname =
		    text_pool_print(texts, "%.*s", HOSTNAME_OF_ID, input->container_id);
	return 0;
}

static int set_log(const Fl__Driver *driver, struct text_pool *texts,
		   struct container_options *options, struct error *error)
{
	const int rc = task_log_set(driver, options, error);

	if (rc < 0 || !driver)
		return rc;
	options->log.options = pairs_of(driver->options, driver->n_options, texts);
	return 0;
}

int task_options_make(const struct task_options_input *input, struct text_pool *texts,
		      struct container_options *options, struct error *error)
{
	const Fl__Task *task = input->context.task;
	const Fl__ContainerSpec *spec = task->spec->container_spec;
	struct container_options made = {
	    .id = input->container_id,
	    .name = template_task_name(&input->context, texts),
	    .image = input->image,
	    .entrypoint = list_of(spec->command, spec->n_command, texts),
	    .args = list_of(spec->args, spec->n_args, texts),
	    .user = given(spec->user),
	    .workdir = given(spec->dir),
	    .tty = spec->tty,
	    .open_stdin = spec->open_stdin,
	    .oom_score_adj = (int)MAX(INT_MIN, MIN(spec->oom_score_adj, INT_MAX)),
	    .init = spec->init,
	    .no_init = spec->has_init && !spec->init,
	    .read_only = spec->read_only,
	    .capability_add = list_of(spec->capability_add, spec->n_capability_add, texts),
	    .capability_drop = list_of(spec->capability_drop, spec->n_capability_drop, texts),
	    .sysctls = pairs_of(spec->sysctls, spec->n_sysctls, texts),
	    .netns = input->netns,
	    .on_host = input->on_host,
	    .address = input->address,
	    .stop_signal = given(spec->stop_signal),
	    .stop_grace_ns = spec->has_stop_grace_period ? spec->stop_grace_period : -1,
	};
	int rc = check_spec(spec, error);

	rc = rc < 0 ? rc : set_hostname(input, spec, texts, &made, error);
	rc = rc < 0 ? rc : expand_env(input, spec, texts, &made, error);
	rc = rc < 0 ? rc : set_log(task->log_driver, texts, &made, error);
	rc = rc < 0 ? rc : task_mounts_make(input, texts, &made, error);
	rc = rc < 0 ? rc : set_hosts(input, spec, texts, &made, error);
	if (rc < 0)
		return rc;
	set_labels(input, spec, texts, &made);
	set_privileges(spec, texts, &made);
	set_health(spec, texts, &made.health);
	set_limits(input, spec, texts, &made);
	set_names(input, spec, texts, &made);
	if (task->own) {
		made.given = task->own->shown;
		made.shm_size_bytes = task->own->shm_size;
		made.privileged = task->own->privileged;
		/* Docker's word for none, not even the image's (--entrypoint ""). */
		if (made.entrypoint && !*made.entrypoint[0] && !made.entrypoint[1])
			made.entrypoint++;
	}
	if (texts->failed)
		return error_set(error, -ENOMEM, "out of memory");
	*options = made;
	return 0;
}
