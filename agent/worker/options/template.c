/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/options/template.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/template/template.h"

/* -- fields ----------------------------------------------------------------------------------- */

static const char *slot(const struct template_context *context, struct text_pool *texts)
{
	const Fl__Task *task = context->task;

	return task->slot ? text_pool_print(texts, "%llu", (unsigned long long)task->slot)
			  : context->node_id;
}

const char *template_task_name(const struct template_context *context, struct text_pool *texts)
{
	const Fl__Task *task = context->task;

	if (task->own)
		return task->name;
	if (!task->service_name || !*task->service_name)
		return task->id ? task->id : "";
	return text_pool_print(texts, "%s.%s.%s", task->service_name, slot(context, texts),
			       task->id);
}

static json_t *string(const char *text)
{
	return json_string_nocheck(text ? text : "");
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp((*(Fl__KeyValue *const *)a)->key, (*(Fl__KeyValue *const *)b)->key);
}

/* Sorted by key, because Go prints and ranges over a map in that order. */
static json_t *labels_of(const Fl__Task *task)
{
	const size_t count = task->n_service_labels;
	AUTO_FREE Fl__KeyValue **sorted = calloc(count + 1, sizeof(*sorted));
	AUTO_JSON json_t *labels = json_object();

	if (!sorted)
		return NULL;
	for (size_t i = 0; i < count; i++)
		sorted[i] = task->service_labels[i];
	qsort(sorted, count, sizeof(*sorted), compare_keys);
	for (size_t i = 0; i < count; i++)
		if (json_object_set_new_nocheck(labels, sorted[i]->key, string(sorted[i]->value)))
			return NULL;
	return json_incref(labels);
}

/* The fields are in the order of Swarm's structs, which shows when a struct is printed. */
static json_t *fields_of(const struct template_context *context, struct text_pool *texts)
{
	const Fl__Task *task = context->task;
	json_t *service = json_pack("{so so so}", "ID", string(task->service_id), "Name",
				    string(task->service_name), "Labels", labels_of(task));
	json_t *platform =
	    json_pack("{so ss}", "Architecture", string(context->architecture), "OS", "linux");
	json_t *node =
	    json_pack("{so so so}", "ID", string(context->node_id), "Hostname",
		      string(context->node_hostname), "Platform", template_struct(platform));
	json_t *instance = json_pack("{so so so}", "ID", string(task->id), "Name",
				     string(template_task_name(context, texts)), "Slot",
				     string(slot(context, texts)));

	return template_struct(json_pack("{so so so}", "Service", template_struct(service), "Node",
					 template_struct(node), "Task", template_struct(instance)));
}

/* -- functions -------------------------------------------------------------------------------- */

static const char *text_argument(const struct template_call *call, size_t index)
{
	return json_string_value(json_array_get(call->arguments, index)) ?: "";
}

static json_t *call_env(const struct template_call *call)
{
	const struct template_context *context = call->context;
	const Fl__ContainerSpec *spec = context->task->spec->container_spec;
	const char *name = text_argument(call, 0);
	const size_t length = strlen(name);

	for (size_t i = 0; i < spec->n_env; i++)
		if (strncmp(spec->env[i], name, length) == 0 && spec->env[i][length] == '=')
			return string(spec->env[i] + length + 1);
	return string("");
}

/* Up to the first NUL, because an expansion is a C string. */
static json_t *string_of_data(const ProtobufCBinaryData *data)
{
	const char *text = data->len ? (const char *)data->data : "";

	return json_stringn_nocheck(text, strnlen(text, data->len));
}

/* The argument is the name of the secret's file in the task. */
static json_t *call_secret(const struct template_call *call)
{
	const struct template_context *context = call->context;
	const Fl__ContainerSpec *spec = context->task->spec->container_spec;
	const char *target = text_argument(call, 0);

	for (size_t i = 0; i < spec->n_secrets; i++) {
		const Fl__SecretReference *at = spec->secrets[i];
		const Fl__Secret *secret =
		    message_files_find(context->files->secrets, at->secret_id);

		if (at->file && strcmp(at->file->name, target) == 0 && secret && secret->spec)
			return string_of_data(&secret->spec->data);
	}
	error_set(call->error, -EINVAL, "template: secret target %.100s not found", target);
	return NULL;
}

static json_t *call_config(const struct template_call *call)
{
	const struct template_context *context = call->context;
	const Fl__ContainerSpec *spec = context->task->spec->container_spec;
	const char *target = text_argument(call, 0);

	for (size_t i = 0; i < spec->n_configs; i++) {
		const Fl__ConfigReference *at = spec->configs[i];
		const Fl__Config *config =
		    message_files_find(context->files->configs, at->config_id);

		if (at->file && strcmp(at->file->name, target) == 0 && config && config->spec)
			return string_of_data(&config->spec->data);
	}
	error_set(call->error, -EINVAL, "template: config target %.100s not found", target);
	return NULL;
}

/* The built-in index yields "" for any scalar; a service's template must fail there. */
static json_t *call_index(const struct template_call *call)
{
	const json_t *of = json_array_get(call->arguments, 0);

	if (json_is_array(of) || template_is_map(of))
		return template_function_call(template_function_find(NULL, 0, "index", 5), call);
	error_set(call->error, -EINVAL, "template: can't index item of type string");
	return NULL;
}

static void write_join(const json_t *arguments, FILE *out)
{
	for (size_t i = 1; i < json_array_size(arguments); i++) {
		if (i > 1)
			template_print(json_array_get(arguments, 0), out);
		template_print(json_array_get(arguments, i), out);
	}
}

/* Go puts a space between two numbers. Existing services depend on there being none. */
static void write_print(const json_t *arguments, FILE *out)
{
	for (size_t i = 0; i < json_array_size(arguments); i++)
		template_print(json_array_get(arguments, i), out);
}

static const struct template_function functions[] = {
    {"index", 2, 2, .call = call_index},
    {"join", 1, TEMPLATE_ARGUMENTS_MAX, .write = write_join},
    {"print", 0, TEMPLATE_ARGUMENTS_MAX, .write = write_print},
    /* The last FILE_FUNCTIONS are for secrets and configs only. */
    {"env", 1, 1, .call = call_env},
    {"secret", 1, 1, .call = call_secret},
    {"config", 1, 1, .call = call_config},
};
enum { FUNCTIONS = sizeof(functions) / sizeof(functions[0]), FILE_FUNCTIONS = 3 };

/* -- expansion -------------------------------------------------------------------------------- */

int template_expand(const struct template_context *context, const char *text,
		    struct text_pool *texts, const char **out, struct error *error)
{
	const struct template_options options = {
	    .dialect = TEMPLATE_SERVICE,
	    .functions = functions,
	    .function_count = context->files ? FUNCTIONS : FUNCTIONS - FILE_FUNCTIONS,
	    .context = context,
	    .lenient = !context->strict};
	AUTO_JSON json_t *fields = NULL;
	AUTO_FREE char *expanded = NULL;
	size_t length;
	FILE *stream;
	int rc;

	if (context->task->own || !strstr(text, "{{")) { /* only services have templates */
		*out = text;
		return 0;
	}
	fields = fields_of(context, texts);
	stream = fields ? open_memstream(&expanded, &length) : NULL;
	if (!stream)
		return error_set(error, -ENOMEM, "out of memory");
	rc = template_run(text, fields, &options, stream, error);
	if (fclose(stream) && !rc)
		rc = error_set(error, -ENOMEM, "out of memory");
	if (!rc)
		*out = text_pool_print(texts, "%s", expanded);
	return rc;
}

int template_check(const char *text, struct error *error)
{
	const struct template_options options = {
	    .dialect = TEMPLATE_SERVICE, .functions = functions, .function_count = FUNCTIONS};

	return template_run(text, json_null(), &options, NULL, error);
}
