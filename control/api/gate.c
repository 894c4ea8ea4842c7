/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The one check of a limited certificate. Each request passes it between finding its route and running the handler, and a
 * route without a row here is refused. tests/e2e/remote_api_test.py walks all routes.
 */
#include <string.h>

#include "control/api/internal.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"

enum { BOTH = API_ROLE_READER | API_ROLE_REGISTRAR };

#define SERVER_OF_SERVICE "/fairlead/services/{service}/servers/{server}"

/* Not "check", which could run a command on the nodes, or send any bytes from them. */
static const char *const server_keys[] = {"weight", "state", "backup", "forward", "max_connections", NULL};

/* A registrar gets a route with a {service} only for its own, and by the name in its certificate. */
static const struct api_grant grants[] = {
    {"HEAD", "/_ping", BOTH, NULL, NULL},
    {"GET", "/_ping", BOTH, NULL, NULL},
    {"GET", "/version", BOTH, NULL, NULL},

    {"GET", "/info", API_ROLE_READER, api_redact_info, NULL},
    {"GET", "/nodes", API_ROLE_READER, api_redact_nodes, NULL},
    {"GET", "/services", API_ROLE_READER, api_redact_services, NULL},
    {"GET", "/fairlead/mesh", API_ROLE_READER, api_redact_mesh, NULL},
    {"GET", "/fairlead/history", API_ROLE_READER, api_redact_mesh, NULL},
    {"GET", "/fairlead/status", API_ROLE_READER, NULL, NULL},
    {"GET", "/fairlead/servers", API_ROLE_READER, NULL, NULL},

    {"GET", "/fairlead/services/{service}/servers", BOTH, NULL, NULL},
    {"PUT", SERVER_OF_SERVICE, API_ROLE_REGISTRAR, api_redact_mesh, server_keys},
    {"PATCH", SERVER_OF_SERVICE, API_ROLE_REGISTRAR, api_redact_mesh, server_keys},
    {"DELETE", SERVER_OF_SERVICE, API_ROLE_REGISTRAR, api_redact_mesh, NULL},
};

/* The live page has the facts of the status, and a server of its own. */
static const struct api_grant page_grant = {"GET", NULL, API_ROLE_READER, NULL, NULL};

static const struct api_grant *find_grant(const struct api_request *request)
{
	const struct api_route *route = request->route;

	if (request->server->config.alone)
		return strcmp(route->method, page_grant.method) ? NULL : &page_grant;
	for (const struct api_grant *grant = grants; grant < grants + sizeof(grants) / sizeof(grants[0]); grant++)
		if (!strcmp(grant->method, route->method) && !strcmp(grant->pattern, route->pattern))
			return grant;
	return NULL;
}

/* what: the part of the request that is too much. Returns false. */
static bool refuse(struct api_request *request, const char *what)
{
	const struct api_rights *rights = &request->caller.rights;
	const char *caller = request->caller.name;

	api_server_log(request->server, "%s was refused: %s", caller, what);
	if (rights->role == API_ROLE_READER)
		api_reply_error(request, 403,
				"%s is not allowed: the certificate of %s may only read (status, history, export, server ls, "
				"node ls, service ls, info, version); use one without a limit",
				what, caller);
	else if (rights->role == API_ROLE_REGISTRAR)
		api_reply_error(request, 403,
				"%s is not allowed: the certificate of %s may only add, remove, drain, enable, weight and list the "
				"servers of %.500s; name the service, or use one without a limit",
				what, caller, rights->services);
	else
		api_reply_error(request, 403,
				"the certificate of %s may do nothing, because its limit %s; make one with "
				"nsComment=critical,fairlead-limit:read or nsComment=critical,fairlead-limit:servers=NAME,NAME",
				caller, rights->flaw);
	return false;
}

static bool refuse_named(struct api_request *request, const char *kind, const char *name)
{
	struct error what;

	error_set(&what, 0, "%s \"%s\"", kind, json_shown(name).text);
	return refuse(request, what.message);
}

/* Which objects pass a filter would tell the value of a hidden label. */
static bool admits_filters(struct api_request *request)
{
	static const char *const fields[] = {"label", "node.label"};
	struct api_filters *filters = NULL;
	struct error error;
	bool admits = true;

	if (api_request_filters(request, &filters, &error)) {
		api_reply_problem(request, &error);
		return false;
	}
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		const char *term;

		for (size_t n = 0; admits && (term = api_filters_term(filters, fields[i], n)); n++)
			if (!api_redact_shows_label(term))
				admits = refuse_named(request, "a filter by the label", term);
	}
	api_filters_free(filters);
	return admits;
}

static bool admits_query_of_change(struct api_request *request)
{
	for (size_t i = 0; i < request->query.count; i++)
		if (strcmp(request->query.pairs[i].name, "dry-run") != 0)
			return refuse_named(request, "the parameter", request->query.pairs[i].name);
	return true;
}

bool api_gate_admits_head(struct api_request *request)
{
	const struct api_rights *rights = &request->caller.rights;
	const struct api_grant *grant;
	bool admits;

	if (rights->role == API_ROLE_ADMIN)
		return true;
	grant = find_grant(request);
	if (!grant || !(grant->roles & rights->role)) {
		struct error what;

		error_set(&what, 0, "%s (%s %s)", request->route->name, request->route->method, request->route->pattern);
		return refuse(request, what.message);
	}
	if (rights->role == API_ROLE_REGISTRAR && strstr(grant->pattern, "{service}")) {
		const char *service = api_request_param(request, "service");

		if (!api_rights_cover(rights, service))
			return refuse_named(request, "the service", service);
	}
	if (!strcmp(grant->method, "GET") || !strcmp(grant->method, "HEAD"))
		admits = admits_filters(request);
	else
		admits = admits_query_of_change(request);
	if (admits)
		request->grant = grant;
	return admits;
}

static bool takes_key(const struct api_grant *grant, const char *key)
{
	for (const char *const *known = grant->keys; known && *known; known++)
		if (!strcmp(*known, key))
			return true;
	return false;
}

/* By the parser of the handlers, so that both see the same keys. */
bool api_gate_admits_body(struct api_request *request)
{
	AUTO_JSON json_t *body = NULL;
	struct error error;
	const char *key;
	json_t *value;

	if (!request->grant || !request->body_size)
		return true;
	if (json_file_parse(request->body, request->body_size, "the body", &body, &error)) {
		api_reply_error(request, 400, "%s", error.message);
		return false;
	}
	json_object_foreach (body, key, value)
		if (!takes_key(request->grant, key))
			return refuse_named(request, "the key", key);
	return true;
}
