/* SPDX-License-Identifier: BSD-2-Clause */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/clean_path.h"
#include "control/engine/cluster/service_spec.h"
#include "control/scheduler/constraint.h"
#include "control/store/scale.h"
#include "control/store/servers.h"
#include "control/store/stop_delay.h"
#include "lbtables/rules/access.h"
#include "lbtables/rules/balancing.h"

enum {
	PORT_MAX = 65535,
	PROTOCOLS = 3,
	TAG_LENGTH_MAX = 128,
	DIGEST_DIGITS_MIN = 32,
	NANO_CPUS_MIN = 1000000,
	MEMORY_MIN = 4 << 20,
	HEALTH_NS_MIN = 1000000,
	MOUNTS_MAX = 128, /* of all kinds, as on nodes */
};

#define INVALID(...) error_set(problem, -EINVAL, __VA_ARGS__)

int service_spec_check_name(const char *name, struct error *problem)
{
	const size_t length = name ? strlen(name) : 0;

	if (!length)
		return INVALID("meta: name must be provided");
	if (!isalnum((unsigned char)name[0]) || !isalnum((unsigned char)name[length - 1]))
		return INVALID("name must be valid as a DNS name component");
	for (const char *at = name; *at; at++)
		if (!isalnum((unsigned char)*at) && *at != '-' && *at != '_')
			return INVALID("name must be valid as a DNS name component");
	if (length > SERVICE_NAME_LENGTH_MAX)
		return INVALID("name must be 63 characters or fewer");
	return 0;
}

bool service_spec_publishes(const Fl__EndpointSpec *endpoint)
{
	for (size_t i = 0; i < endpoint->n_ports; i++)
		if (endpoint->ports[i]->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS)
			return true;
	return false;
}

/* Letters and digits with separators between them, never at an end. */
static bool is_component(const char *text, size_t size, bool is_host)
{
	if (!size || !isalnum((unsigned char)text[0]) || !isalnum((unsigned char)text[size - 1]))
		return is_host && size > 2 && text[0] == '['; /* [::1]:5000 */
	for (size_t i = 0; i < size; i++) {
		const unsigned char c = (unsigned char)text[i];

		if (isupper(c) ? !is_host : !isalnum(c) && !strchr(is_host ? ".-:" : "._-", c))
			return false;
	}
	return true;
}

static bool is_digest(const char *text)
{
	const char *digits = strchr(text, ':');

	return digits && digits != text && strlen(digits + 1) >= DIGEST_DIGITS_MIN &&
	       strspn(digits + 1, "0123456789abcdef") == strlen(digits + 1);
}

static bool is_tag(const char *text, size_t size)
{
	if (!size || size > TAG_LENGTH_MAX || text[0] == '.' || text[0] == '-')
		return false;
	for (size_t i = 0; i < size; i++)
		if (!isalnum((unsigned char)text[i]) && !strchr("._-", text[i]))
			return false;
	return true;
}

bool service_spec_is_image(const char *image)
{
	const char *digest = strchr(image, '@'), *at = image, *slash, *tag;
	const char *end = digest ? digest : image + strlen(image);

	if (digest && !is_digest(digest + 1))
		return false;
	slash = memchr(at, '/', (size_t)(end - at));
	if (slash &&
	    (memchr(at, '.', (size_t)(slash - at)) || memchr(at, ':', (size_t)(slash - at)) ||
	     (size_t)(slash - at) == strlen("localhost"))) {
		if (!is_component(at, (size_t)(slash - at), true))
			return false;
		at = slash + 1;
	}
	tag = memchr(at, ':', (size_t)(end - at));
	if (tag && !is_tag(tag + 1, (size_t)(end - tag - 1)))
		return false;
	end = tag ? tag : end;
	while ((slash = memchr(at, '/', (size_t)(end - at)))) {
		if (!is_component(at, (size_t)(slash - at), false))
			return false;
		at = slash + 1;
	}
	return is_component(at, (size_t)(end - at), false);
}

static int check_amounts(int64_t nano_cpus, int64_t memory_bytes, struct error *problem)
{
	if (nano_cpus && nano_cpus < NANO_CPUS_MIN)
		return INVALID("invalid cpu value %g: Must be at least %g", (double)nano_cpus / 1e9,
			       NANO_CPUS_MIN / 1e9);
	if (memory_bytes && memory_bytes < MEMORY_MIN)
		return INVALID("invalid memory value %" PRId64 ": Must be at least 4MiB",
			       memory_bytes);
	return 0;
}

static int check_resources(const Fl__ResourceRequirements *resources, struct error *problem)
{
	const Fl__Limit *limits = resources ? resources->limits : NULL;
	const Fl__Resources *reservations = resources ? resources->reservations : NULL;

	if (resources && (resources->memory_swappiness < -1 || resources->memory_swappiness > 100))
		return INVALID("invalid memory swappiness %" PRId64
			       ": must be from 0 to 100, or -1 for the node's own",
			       resources->memory_swappiness);
	if (resources && resources->swap_bytes < -1)
		return INVALID("invalid swap value %" PRId64 ": must be -1 (no limit) or more",
			       resources->swap_bytes);
	if (limits && check_amounts(limits->nano_cpus, limits->memory_bytes, problem))
		return problem->code;
	return reservations
		   ? check_amounts(reservations->nano_cpus, reservations->memory_bytes, problem)
		   : 0;
}

static int check_update(const Fl__UpdateConfig *config, struct error *problem)
{
	if (!config)
		return 0;
	if (config->delay < 0)
		return INVALID("TaskSpec: update-delay cannot be negative");
	if (config->monitor < 0)
		return INVALID("TaskSpec: update-monitor cannot be negative");
	if (!(config->max_failure_ratio >= 0 && config->max_failure_ratio <= 1))
		return INVALID("TaskSpec: update-maxfailureratio cannot be less than 0 or bigger "
			       "than 1");
	return 0;
}

static int check_health(const Fl__HealthConfig *health, struct error *problem)
{
	const struct {
		const char *name;
		int64_t value;
	} times[] = {
	    {"Interval", health->interval},
	    {"Timeout", health->timeout},
	    {"StartPeriod", health->start_period},
	    {"StartInterval", health->start_interval},
	};

	for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++)
		if (times[i].value && times[i].value < HEALTH_NS_MIN)
			return INVALID("ContainerSpec: %s in HealthConfig cannot be less than 1ms",
				       times[i].name);
	if (health->retries < 0)
		return INVALID("ContainerSpec: Retries in HealthConfig cannot be negative");
	return 0;
}

/* Paths may be templates, which nodes fill in. */
static bool is_absolute(const char *path)
{
	return path && (path[0] == '/' || strncmp(path, "{{", 2) == 0);
}

static int check_mounts(const Fl__ContainerSpec *container, struct error *problem)
{
	for (size_t i = 0; i < container->n_mounts; i++) {
		const Fl__Mount *mount = container->mounts[i];
		const char *source = mount->source ? mount->source : "";

		if (!is_absolute(mount->target))
			return INVALID("invalid mount target, must be an absolute path: %.128s",
				       mount->target ? mount->target : "");
		if (mount->type == FL__MOUNT__TYPE__BIND && !is_absolute(source))
			return INVALID(
			    "invalid bind mount source, must be an absolute path: %.128s", source);
		if (mount->type == FL__MOUNT__TYPE__VOLUME && source[0] == '/')
			return INVALID(
			    "invalid volume mount source, must not be an absolute path: %.128s",
			    source);
		for (size_t j = 0; j < i; j++)
			if (same_path("", container->mounts[j]->target, mount->target))
				return INVALID("ContainerSpec: duplicate mount point: %.128s",
					       mount->target);
	}
	return 0;
}

/* A secret or a config where a container is to see it. */
struct reference {
	const char *id, *name;
	const Fl__FileTarget *file;
	bool elsewhere; /* not in a file */
};

static struct reference secret_at(const Fl__ContainerSpec *container, size_t index)
{
	const Fl__SecretReference *secret = container->secrets[index];

	return (struct reference){secret->secret_id, secret->secret_name, secret->file, false};
}

static struct reference config_at(const Fl__ContainerSpec *container, size_t index)
{
	const Fl__ConfigReference *config = container->configs[index];

	return (struct reference){config->config_id, config->config_name, config->file,
				  config->runtime};
}

/* folder: where their files are. */
static int check_references(const Fl__ContainerSpec *container, const char *kind,
			    const char *folder, size_t count,
			    struct reference (*at)(const Fl__ContainerSpec *, size_t),
			    struct error *problem)
{
	for (size_t i = 0; i < count; i++) {
		const struct reference one = at(container, i);

		if (!one.id || !*one.id || !one.name || !*one.name)
			return INVALID("malformed %s reference", kind);
		if (one.elsewhere)
			continue;
		if (!one.file)
			return INVALID("malformed %s reference, no target provided", kind);
		if (!one.file->name || !*one.file->name)
			return INVALID("malformed file %s reference, invalid target file name "
				       "provided",
				       kind);
		for (size_t j = 0; j < i; j++) {
			const struct reference other = at(container, j);

			if (other.file && same_path(folder, other.file->name, one.file->name))
				return INVALID("%s references '%.64s' and '%.64s' have a "
					       "conflicting target: '%.128s'",
					       kind, other.name, one.name, one.file->name);
		}
	}
	return 0;
}

static int check_container(const Fl__ContainerSpec *container, struct error *problem)
{
	int rc;

	if (!container)
		return INVALID("TaskSpec: missing runtime");
	if (!container->image || !*container->image)
		return INVALID("ContainerSpec: image reference must be provided");
	if (!service_spec_is_image(container->image))
		return INVALID("ContainerSpec: \"%.256s\" is not a valid repository/tag",
			       container->image);
	if (container->n_mounts + container->n_secrets + container->n_configs > MOUNTS_MAX)
		return INVALID("ContainerSpec: more than %d mounts, secrets and configs",
			       MOUNTS_MAX);
	rc = check_references(container, "secret", "/run/secrets", container->n_secrets, secret_at,
			      problem);
	if (!rc)
		rc = check_references(container, "config", "", container->n_configs, config_at,
				      problem);
	if (!rc)
		rc = check_mounts(container, problem);
	if (!rc)
		rc = service_spec_check_support(container, problem);
	return !rc && container->healthcheck ? check_health(container->healthcheck, problem) : rc;
}

static int check_task(const Fl__TaskSpec *task, struct error *problem)
{
	const Fl__RestartPolicy *restart = task->restart_policy;
	int rc = check_resources(task->resources, problem);

	if (!rc && restart && restart->delay < 0)
		rc = INVALID("TaskSpec: restart-delay cannot be negative");
	if (!rc && restart && restart->window < 0)
		rc = INVALID("TaskSpec: restart-window cannot be negative");
	if (!rc && task->placement)
		rc = constraints_check(task->placement->constraints, task->placement->n_constraints,
				       problem);
	return rc ? rc : check_container(task->container_spec, problem);
}

/* Published ports that were seen. */
struct port_set {
	uint8_t seen[PROTOCOLS][(PORT_MAX + 1) / 8];
};

/* False: it was there. */
static bool add_port(struct port_set *set, const Fl__PortConfig *port)
{
	uint8_t *byte = &set->seen[port->protocol % PROTOCOLS][port->published_port / 8];
	const uint8_t bit = (uint8_t)(1 << port->published_port % 8);
	const bool is_new = !(*byte & bit);

	*byte |= bit;
	return is_new;
}

static int check_endpoint(const Fl__EndpointSpec *endpoint, struct error *problem)
{
	struct port_set published = {0};

	for (size_t i = 0; i < endpoint->n_ports; i++) {
		const Fl__PortConfig *port = endpoint->ports[i];

		if (!port->target_port || port->target_port > PORT_MAX)
			return INVALID("EndpointSpec: invalid target port %u", port->target_port);
		if (port->published_port > PORT_MAX)
			return INVALID("EndpointSpec: invalid published port %u",
				       port->published_port);
		if (endpoint->mode == FL__ENDPOINT_SPEC__MODE__DNSRR &&
		    port->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__INGRESS)
			return INVALID("EndpointSpec: port published with ingress mode can't be "
				       "used with dnsrr mode");
		if (port->published_port && !add_port(&published, port))
			return INVALID("EndpointSpec: duplicate published ports provided");
	}
	return 0;
}

static int check_mode(const Fl__ServiceSpec *spec, struct error *problem)
{
	const Fl__ReplicatedService *replicated = spec->mode->replicated;
	const Fl__ReplicatedJob *job = spec->mode->replicated_job;

	if (replicated && replicated->replicas > INT64_MAX)
		return INVALID("Number of replicas must be non-negative");
	if (job && job->max_concurrent > INT64_MAX)
		return INVALID("Maximum concurrent jobs must not be negative");
	if (job && job->total_completions > INT64_MAX)
		return INVALID("Total completed jobs must not be negative");
	if ((replicated && replicated->replicas > STORE_OBJECTS_MAX) ||
	    (job && job->total_completions > STORE_OBJECTS_MAX))
		return INVALID("%" PRIu64 " replicas are more than a swarm can hold: the most is %d",
			       replicated ? replicated->replicas : job->total_completions,
			       STORE_OBJECTS_MAX);
	return 0;
}

/* access_list_parse ignores what follows a blank, and stored labels must keep their meaning. */
static bool lacks_comma(const char *list)
{
	for (const char *at = list; *at; at += *at == ',') {
		at += strspn(at, " ");
		at += strcspn(at, " ,");
		at += strspn(at, " ");
		if (*at && *at != ',')
			return true;
	}
	return false;
}

static bool is_access_label(const char *key)
{
	return strcmp(key, ACCESS_LABEL) == 0 || strcmp(key, ACCESS_DENY_LABEL) == 0;
}

static int check_access_label(const Fl__KeyValue *label, const Fl__EndpointSpec *endpoint, struct error *problem)
{
	const char *list = label->value ? label->value : "";
	struct access_range *ranges;
	struct error error = {0};
	size_t count;

	if (access_list_parse(list, &ranges, &count, &error))
		return INVALID("label %s: %s; it is a list like 10.0.0.0/8,192.0.2.7", label->key, error.message);
	free(ranges);
	if (lacks_comma(list))
		return INVALID("label %s: only a comma may follow an address; it is a list like 10.0.0.0/8,192.0.2.7", label->key);
	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++)
		if (endpoint->ports[i]->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__HOST)
			return INVALID("label %s does not hold for port %u, which is published "
				       "with mode=host: publish it with mode=ingress, or leave the label "
				       "out and say so in each node's access rules",
				       label->key, endpoint->ports[i]->published_port);
	return 0;
}

/* Labels of ours mean something: one with a slip in its name, or in the wrong place, would leave a port open. */
static int check_labels(const Fl__ServiceSpec *spec, struct error *problem)
{
	const Fl__ContainerSpec *container = spec->task_template->container_spec;

	for (size_t i = 0; container && i < container->n_labels; i++)
		if (is_access_label(container->labels[i]->key))
			return INVALID("%s is a label of the service, not of its containers: "
				       "use --label, or deploy.labels in a Compose file",
				       container->labels[i]->key);
	for (size_t i = 0; i < spec->n_labels; i++) {
		const Fl__KeyValue *label = spec->labels[i];

		if (is_access_label(label->key)) {
			if (check_access_label(label, spec->endpoint_spec, problem))
				return -EINVAL;
		} else if (strncmp(label->key, ACCESS_PREFIX, strlen(ACCESS_PREFIX)) == 0 &&
			   strcmp(label->key, STOP_DELAY_LABEL) != 0 &&
			   strncmp(label->key, SCALE_LABEL, strlen(SCALE_LABEL)) != 0 &&
			   strncmp(label->key, BALANCING_LABEL_PREFIX, strlen(BALANCING_LABEL_PREFIX)) != 0) {
			return INVALID("label %.64s: of those that begin with " ACCESS_PREFIX " only " ACCESS_LABEL
				       ", " ACCESS_DENY_LABEL ", " STOP_DELAY_LABEL ", " SCALE_LABEL "* and " BALANCING_LABEL_PREFIX
				       "* are known",
				       label->key);
		}
	}
	return 0;
}

/* A service with servers is named by the mesh file's rule, which allows the addresses that `fairlead import` writes. */
int service_spec_check(const Fl__ServiceSpec *spec, struct error *problem)
{
	int rc = spec->name && service_has_pool(spec) ? 0 : service_spec_check_name(spec->name, problem);

	if (!rc)
		rc = check_task(spec->task_template, problem);
	if (!rc)
		rc = check_update(spec->update_config, problem);
	if (!rc)
		rc = check_update(spec->rollback_config, problem);
	if (!rc)
		rc = check_endpoint(spec->endpoint_spec, problem);
	if (!rc)
		rc = check_labels(spec, problem);
	if (!rc)
		rc = stop_delay_check(spec, problem);
	if (!rc)
		rc = service_spec_check_balancing(spec, problem) ?: service_spec_check_scale(spec, problem);
	return rc ? rc : check_mode(spec, problem);
}
