/* SPDX-License-Identifier: BSD-2-Clause */
/* docker create, start: containers of this node alone (agent/worker/standalone.h). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/crun_error.h"
#include "agent/worker/message_files.h"
#include "agent/worker/standalone.h"
#include "control/attachment/attachments.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/random_name.h"
#include "agent/engine/container/create_order.h"
#include "agent/engine/container/internal.h"

enum { NAMES_TRIED = 100 };

/* -- POST /containers/create ------------------------------------------------------------------ */
struct creation {
	struct local *local;
	struct api_request *request;
	char id[LOCAL_ID + 1];
	json_t *warnings;
	Fl__Task *order;          /* until it has a place on its network */
	struct attachment *place; /* NULL: it is on none of the cluster's */
};

static void created(void *context, int rc, const struct error *error)
{
	struct creation *creation = context;

	if (!rc && creation->place)
		rc = local_place_keep(creation->local, creation->id, creation->place);
	else
		attachment_close(creation->place);
	if (rc < 0)
		local_reply_error(creation->request, rc, error);
	else
		api_reply_json(
		    creation->request, 201,
		    json_pack("{s:s, s:O}", "Id", creation->id, "Warnings", creation->warnings));
	json_decref(creation->warnings);
	local_release(creation->local);
	free(creation);
}

/* One that nobody has, where none is given. False: it was answered. */
static bool choose_name(const struct local *local, struct api_request *request,
			char name[LOCAL_NAME_SIZE])
{
	const struct worker *worker = local->options.worker;
	const char *given = api_query_get(api_request_query(request), "name"), *other = "";

	given = given && *given == '/' ? given + 1 : given;
	if (given && *given) {
		if (!local_name_valid(given)) {
			api_reply_error(
			    request, 400,
			    "Invalid container name (%s), only [a-zA-Z0-9][a-zA-Z0-9_.-] "
			    "are allowed",
			    given);
			return false;
		}
		strcpy(name, given);
		other = worker_standalone_named(worker, name);
		if (other)
			api_reply_error(request, 409,
					"Conflict. The container name \"/%s\" is already in use by "
					"container \"%s\". You have to remove (or rename) that "
					"container to be able to reuse that name.",
					name, other);
		return !other;
	}
	for (int i = 0; other && i < NAMES_TRIED; i++) {
		char digits[LOCAL_ID + 1];

		if (random_name(id_random_system, NULL, name))
			break;
		local_random_id(digits);
		digits[4] = '\0';
		if (i > NAMES_TRIED / 2) /* they are getting few */
			strcat(name, digits);
		other = worker_standalone_named(worker, name);
	}
	if (other)
		api_reply_error(request, 500, "no name is free: give it one by --name");
	return !other;
}

/* False: it was answered. */
static bool make_order(const struct local *local, struct api_request *request, const json_t *body,
		       struct creation *creation, Fl__Task **order)
{
	const char *wanted = json_text(body, "Image");
	AUTO_JSON json_t *image = NULL;
	char name[LOCAL_NAME_SIZE];
	struct create_input input = {.body = body, .id = creation->id, .name = name};
	struct error error;
	int rc;

	if (!wanted || !*wanted) {
		api_reply_error(request, 400, "no image is named");
		return false;
	}
	/* The client pulls one that is not here, and asks again. */
	rc = image_store_inspect(local->options.images, wanted, &image, &error);
	if (rc < 0) {
		local_reply_error(request, rc, &error);
		return false;
	}
	if (!choose_name(local, request, name))
		return false;
	input.image = json_object_get(image, "Config");
	rc = create_order(local->options.json, &input, order, &creation->warnings, &error);
	if (rc < 0)
		local_reply_error(request, rc, &error);
	return !rc;
}

static void make(struct creation *creation)
{
	const int rc = worker_standalone_create(creation->local->options.worker, creation->order,
						created, creation);

	if (rc < 0)
		created(creation, rc, NULL);
}

/* Clients take a 404 for that of an image, and pull it. */
static unsigned status_of(int rc)
{
	return rc == -ENOENT                         ? 400
	       : rc == -EACCES                       ? 403
	       : rc == -ENOLINK || rc == -EOPNOTSUPP ? 503
						     : local_status(rc);
}

static void refuse_place(struct creation *creation, int rc, const char *why)
{
	api_reply_error(creation->request, status_of(rc), "%s", why);
	fl__task__free_unpacked(creation->order, NULL);
	json_decref(creation->warnings);
	local_release(creation->local);
	free(creation);
}

static void placed(void *context, const Fl__NetworkAttachment *attachment,
		   const struct error *error)
{
	struct creation *creation = context;
	Fl__Task *order = creation->order;

	if (!attachment) {
		refuse_place(creation, error->code, error->message);
		return;
	}
	/* It had none: these are the networks that each node has. */
	order->networks_attachments = calloc(1, sizeof(*order->networks_attachments));
	if (order->networks_attachments)
		order->networks_attachments[0] = message_copy(&attachment->base);
	if (!order->networks_attachments || !order->networks_attachments[0]) {
		attachment_close(creation->place);
		refuse_place(creation, -ENOMEM, "out of memory");
		return;
	}
	order->n_networks_attachments = 1;
	make(creation);
}

static void ask_for_place(struct creation *creation)
{
	const Fl__OwnContainer *own = creation->order->own;
	const struct attachment_wish wish = {.network = own->network,
					     .id = creation->id,
					     .container_id = creation->id,
					     .name = creation->order->name,
					     .aliases = (const char *const *)own->aliases,
					     .alias_count = own->n_aliases,
					     .address = own->address};
	const int rc = attachment_open(creation->local->options.attachments, &wish, placed,
				       creation, &creation->place);

	if (rc < 0)
		refuse_place(creation, rc, strerror(-rc));
}

static void begin(struct local *local, struct api_request *request, const json_t *body)
{
	struct creation *creation = calloc(1, sizeof(*creation));

	if (!creation) {
		api_reply_error(request, 500, "out of memory");
		return;
	}
	creation->local = local;
	creation->request = request;
	local_random_id(creation->id);
	if (!make_order(local, request, body, creation, &creation->order)) {
		free(creation);
		return;
	}
	local_hold(local);
	if (creation->order->own->network)
		ask_for_place(creation);
	else
		make(creation);
}

void local_container_create(struct api_request *request, void *context)
{
	struct local *local = context;
	AUTO_JSON json_t *body = NULL;
	struct error error;

	if (!local->options.worker) {
		api_reply_not_implemented(request, "container create");
		return;
	}
	if (api_request_json(request, &body, &error) < 0) {
		api_reply_problem(request, &error);
		return;
	}
	begin(local, request, body);
}

/* -- POST /containers/{id}/start -------------------------------------------------------------- */
struct starting {
	struct local *local;
	struct api_request *request;
	char *program;
};

/* Clients tell by these words whether a shell would say 127, 126, or something else. */
static void reply_not_started(struct api_request *request, const char *program,
			      const struct error *error)
{
	static const char before[] = "OCI runtime create failed: unable to start container process";
	const char *words = error->message;

	if (crun_lacks_program(words))
		api_reply_error(request, 400,
				"%s: exec: \"%s\": executable file not found in $PATH: unknown",
				before, program);
	else if (strstr(words, "No such file or directory"))
		api_reply_error(request, 400, "%s: exec: \"%s\": no such file or directory: %s",
				before, program, words);
	else if (crun_may_not_execute(words))
		api_reply_error(request, 400, "%s: exec: \"%s\": permission denied: unknown",
				before, program);
	else
		local_reply_error(request, error->code, error);
}

static void started(void *context, int rc, const struct error *error)
{
	struct starting *starting = context;

	if (rc < 0)
		reply_not_started(starting->request, starting->program, error);
	else
		api_reply_empty(starting->request, 204);
	local_release(starting->local);
	free(starting->program);
	free(starting);
}

void local_start(struct local *local, struct api_request *request, struct container *container)
{
	const struct container_view view = container_view(container);
	const char *program = json_string_value(json_array_get(view.record->args, 0));
	const char *lost = local_place_use(local, view.record->id);
	struct starting *starting;
	int rc = -ENOMEM;

	if (lost) {
		api_reply_error(request, 409, "container %s cannot start: %s", view.record->name,
				lost);
		return;
	}
	starting = calloc(1, sizeof(*starting));
	if (starting) {
		*starting = (struct starting){local, request, strdup(program ? program : "")};
		rc = starting->program ? worker_standalone_start(local->options.worker, container,
								 started, starting)
				       : -ENOMEM;
	}
	if (!rc) {
		local_hold(local);
		return;
	}
	if (rc == -ENOENT)
		api_reply_error(
		    request, 409,
		    "container %s belongs to a service, which starts another in its place",
		    view.record->id);
	else if (rc == -EBUSY)
		api_reply_error(request, 409, "container %s is being started or removed",
				view.record->id);
	else
		local_reply_error(request, rc, NULL);
	if (starting)
		free(starting->program);
	free(starting);
}

void local_container_start(struct api_request *request, void *context)
{
	struct local *local = context;
	struct container *container = local_container(local, request);

	if (!container)
		return;
	if (!local->options.worker)
		api_reply_not_implemented(request, "container start");
	else if (local_lives(container))
		api_reply_empty(request, 304);
	else
		local_start(local, request, container);
}
