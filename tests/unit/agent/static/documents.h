/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_STATIC_DOCUMENTS_H
#define FL_TESTS_UNIT_AGENT_STATIC_DOCUMENTS_H
/* Mesh files for tests. JSON stands here with ' for " so that it can be read; the documents
 * themselves hold no '. */
#include "agent/static/mesh_file.h"
#include "control/base/json_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* Each optional key is here. */
static const char full[] =
    "{'node': 'host1', 'uplink': 'eth0', 'vni': 77, 'vxlan_port': 8472,\n"
    " 'key': '000102030405060708090a0B0c0D0e0f', 'vips': ['192.0.2.10'],\n"
    " 'nodes': [\n"
    "  {'name': 'host1', 'vtep': '10.99.0.1', 'addresses': ['10.99.0.1', '198.51.100.1']},\n"
    "  {'name': 'host2', 'vtep': '10.99.0.2', 'addresses': ['198.51.100.2'], 'mtu': 1400,"
    " 'state': 'up'},\n"
    "  {'name': 'host3', 'vtep': '10.99.0.3'}],\n"
    " 'services': [\n"
    "  {'name': 'web', 'return': 'dsr', 'ring_size': 1031,\n"
    "   'ports': [{'published': 8000, 'target': 80, 'protocol': 'tcp'},\n"
    "             {'published': 8000, 'target': 81, 'protocol': 'udp'}],\n"
    "   'backends': [\n"
    "    {'node': 'host1', 'address': '10.1.1.2', 'mac': '02:42:0A:01:01:02',\n"
    "     'interface': 'veth-web1', 'gateway': '10.1.1.1', 'weight': 3, 'state': 'active'},\n"
    "    {'node': 'host2', 'address': '10.1.2.2', 'weight': 65535, 'state': 'drain'}]},\n"
    "  {'name': 'db.2_x-y', 'ports': [{'published': 65535, 'target': 1}],\n"
    "   'backends': [{'node': 'host1', 'address': '10.1.1.3', 'state': 'down'},\n"
    "                {'node': 'host2', 'address': '10.1.2.2'}]}],\n"
    " 'limits': {'flows': 2048, 'slots': 70000, 'backends': 64}}";

static const char least[] =
    "{'key':'000102030405060708090a0b0c0d0e0f','nodes':[{'name':'a','vtep':'10.0.0.1'}],"
    "'services':[]}";

static inline char *quoted(const char *text)
{
	char *copy = strdup(text);

	assert_non_null(copy);
	for (char *at = copy; *at; at++) /* AddressSanitizer's strchr would measure the whole rest at each call */
		if (*at == '\'')
			*at = '"';
	return copy;
}

/* text with the first `from` replaced; from "" stands for the whole text. */
static inline char *edited(const char *text, const char *from, const char *to)
{
	const char *at = strstr(text, from);
	char *result, *json;

	if (!from[0])
		return quoted(to);
	if (!at)
		fail_msg("the document does not hold %s", from);
	assert_return_code(
	    asprintf(&result, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from)), 0);
	json = quoted(result);
	free(result);
	return json;
}

static inline int parse(const char *json, size_t length, struct mesh **mesh, struct error *error)
{
	return mesh_parse(json, length, "mesh.json", NULL, NULL, mesh, error);
}

static inline void repeat(char *bytes, size_t length, const char *text)
{
	for (size_t i = 0, size = strlen(text); i < length; i++)
		bytes[i] = text[i % size];
}
#endif
