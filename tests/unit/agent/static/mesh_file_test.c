/* SPDX-License-Identifier: BSD-2-Clause */
/* Mesh files: what is read of them, from files and pipes. */
#include "tests/unit/agent/static/documents.h"

static void assert_address(struct in_addr address, const char *text)
{
	assert_string_equal(inet_ntoa(address), text);
}

static struct mesh *parse_good(const char *text, const char *node, const char *uplink)
{
	struct error error = {0};
	struct mesh *mesh = NULL;
	char *json = quoted(text);

	if (mesh_parse(json, strlen(json), "mesh.json", node, uplink, &mesh, &error) != 0)
		fail_msg("%s", error.message);
	free(json);
	assert_int_equal(error.code, 0);
	return mesh;
}

static void reads_each_key(void **state)
{
	struct mesh *mesh = parse_good(full, NULL, NULL);

	(void)state;
	assert_int_equal(mesh->self, 0);
	assert_string_equal(mesh->uplink, "eth0");
	assert_int_equal(mesh->vni, 77);
	assert_int_equal(mesh->vxlan_port, 8472);
	for (uint8_t i = 0; i < 16; i++)
		assert_int_equal(mesh->key[i], i);
	assert_int_equal(mesh->vip_count, 1);
	assert_address(mesh->vips[0], "192.0.2.10");
	assert_int_equal(mesh->node_count, 3);
	assert_string_equal(mesh->nodes[1].name, "host2");
	assert_address(mesh->nodes[1].vtep, "10.99.0.2");
	assert_int_equal(mesh->nodes[0].address_count, 2);
	assert_address(mesh->nodes[0].addresses[1], "198.51.100.1");
	assert_int_equal(mesh->nodes[1].address_count, 1);
	assert_address(mesh->nodes[1].addresses[0], "198.51.100.2");
	assert_int_equal(mesh->nodes[1].mtu, 1400);
	assert_int_equal(mesh->nodes[0].mtu, 0);
	assert_int_equal(mesh->nodes[2].address_count, 1);
	assert_address(mesh->nodes[2].addresses[0], "10.99.0.3");
	assert_int_equal(mesh->flows_max, 2048);
	assert_int_equal(mesh->slots_max, 70000);
	assert_int_equal(mesh->backends_max, 64);
	assert_int_equal(mesh->service_count, 2);
	mesh_free(mesh);
}

static void reads_services(void **state)
{
	struct mesh *mesh = parse_good(full, NULL, NULL);
	const struct static_service *web = &mesh->services[0], *db = &mesh->services[1];

	(void)state;
	assert_string_equal(web->name, "web");
	assert_true(web->balancing.dsr);
	assert_int_equal(web->ring_size, 1031);
	assert_int_equal(web->port_count, 2);
	assert_int_equal(web->ports[1].published, 8000);
	assert_int_equal(web->ports[1].target, 81);
	assert_int_equal(web->ports[0].protocol, IPPROTO_TCP);
	assert_int_equal(web->ports[1].protocol, IPPROTO_UDP);
	assert_int_equal(web->backend_count, 2);
	assert_int_equal(web->backends[0].node, 0);
	assert_address(ip_address_to4(web->backends[0].address), "10.1.1.2");
	assert_memory_equal(web->backends[0].mac, "\x02\x42\x0a\x01\x01\x02", 6);
	assert_string_equal(web->backends[0].interface, "veth-web1");
	assert_address(web->backends[0].gateway, "10.1.1.1");
	assert_int_equal(web->backends[0].weight, 3);
	assert_int_equal(web->backends[0].state, DP_ACTIVE);
	assert_int_equal(web->backends[1].node, 1);
	assert_memory_equal(web->backends[1].mac, "\x02\x42\x0a\x01\x02\x02", 6);
	assert_string_equal(web->backends[1].interface, "");
	assert_int_equal(web->backends[1].gateway.s_addr, 0);
	assert_int_equal(web->backends[1].weight, 65535);
	assert_int_equal(web->backends[1].state, DP_DRAIN);
	assert_false(db->balancing.dsr);
	assert_int_equal(db->ring_size, 0);
	assert_int_equal(db->ports[0].published, 65535);
	assert_int_equal(db->ports[0].protocol, IPPROTO_TCP);
	assert_int_equal(db->backends[0].state, DP_DOWN);
	assert_int_equal(db->backends[1].weight, 1);
	mesh_free(mesh);
}

static void defaults_and_arguments(void **state)
{
	struct mesh *mesh = parse_good(least, "a", "bond0.100");

	(void)state;
	assert_int_equal(mesh->self, 0);
	assert_string_equal(mesh->uplink, "bond0.100");
	assert_int_equal(mesh->vni, MESH_VNI_DEFAULT);
	assert_int_equal(mesh->vxlan_port, MESH_VXLAN_PORT_DEFAULT);
	assert_int_equal(mesh->vip_count, 0);
	assert_int_equal(mesh->service_count, 0);
	assert_int_equal(mesh->flows_max, 0);
	assert_int_equal(mesh->slots_max, 0);
	assert_int_equal(mesh->backends_max, 0);
	mesh_free(mesh);

	mesh = parse_good(full, "host3", "eth1");
	assert_int_equal(mesh->self, 2);
	assert_string_equal(mesh->uplink, "eth1");
	mesh_free(mesh);
}

/* The last case: host2's task has no interface, which other nodes need not know. */
static void argument_faults(void **state)
{
	static const struct {
		const char *text, *node, *uplink, *message;
	} cases[] = {
	    {"{'nodes':[{'name':'a','vtep':'10.0.0.1'},{'name':'b','vtep':'10.0.0.2'}],"
	     "'key':'000102030405060708090a0b0c0d0e0f'}", NULL, "eth0", "mesh.json: node: missing; say which node this is: add"},
	    {least, "b", "eth0",
	     "mesh.json: node: no node is called \"b\" (from --node); nodes are a"},
	    {least, "", "eth0", "mesh.json: node: no node is called \"\" (from --node); nodes are"},
	    {least, "a", "", "mesh.json: uplink: \"\" (from --uplink) is empty"},
	    {least, "a", "a/b", "mesh.json: uplink: \"a/b\" (from --uplink) is not an interface's"},
	    {least, "a", "0123456789abcdef",
	     "mesh.json: uplink: \"0123456789abcdef\" (from --uplink) is too long"},
	    {full, "host2", NULL,
	     "mesh.json: services[0].backends[1].interface: missing; the task runs on this node "
	     "(\"host2\"): name the host side of its veth, or set state \"down\""},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		struct mesh *mesh = NULL;
		struct error error = {0};
		char *json = quoted(cases[i].text);
		assert_int_equal(mesh_parse(json, strlen(json), "mesh.json", cases[i].node,
					    cases[i].uplink, &mesh, &error),
				 -EINVAL);
		free(json);
		assert_null(mesh);
		if (strncmp(error.message, cases[i].message, strlen(cases[i].message)))
			fail_msg("%s\n  is not\n%s", error.message, cases[i].message);
	}
}

static void accepts_edges(void **state)
{
	static const struct {
		const char *from, *to;
	} edits[] = {
	    {"77", "16777215"},
	    {"77", "1"},
	    {"1031", "1"},
	    {"1031", "3"},
	    {"1031", "655373"},
	    {"2048", "1024"},
	    {"2048", "268435456"},
	    {"70000", "65537"},
	    {"'backends': 64}", "'backends': 4194304}"},
	    {"'veth-web1'", "'0123456789abcde'"},
	    {"02:42:0A:01:01:02", "0a:30:00:00:00:01"},
	    {"02:42:0A:01:01:02", "0a:0f:00:00:00:01"},
	    {"'name': 'host3'", "'name': 'a123456789b123456789c123456789d123456789e123456789f12'"},
	    {"{'node': 'host2', 'address': '10.1.2.2'}",
	     "{'node': 'host1', 'address': '10.1.1.2', 'interface': 'veth-web1'}"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(edits); i++) {
		char *json = edited(full, edits[i].from, edits[i].to);
		mesh_free(parse_good(json, NULL, NULL));
		free(json);
	}
}

static char folder[] = "/tmp/mesh_test.XXXXXX";

static void in_folder(char path[64], const char *name)
{
	snprintf(path, 64, "%s/%s", folder, name);
}

static void loads_files(void **state)
{
	struct mesh *mesh = NULL;
	struct error error = {0};
	char path[64], *json = quoted(full);
	int fd;
	FILE *file;

	(void)state;
	in_folder(path, "mesh.json");
	fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	assert_return_code(fd, errno);
	assert_int_equal(write(fd, json, strlen(json)), (ssize_t)strlen(json));
	assert_return_code(close(fd), errno);
	assert_int_equal(mesh_load(path, NULL, NULL, &mesh, &error), 0);
	assert_int_equal(mesh->service_count, 2);
	mesh_free(mesh);
	mesh = NULL;
	assert_int_equal(mesh_load(path, "nobody", NULL, &mesh, &error), -EINVAL);
	assert_memory_equal(error.message, path, strlen(path));
	assert_null(mesh);

	/* A sparse file of 1 GiB is refused by its size alone. */
	assert_return_code(truncate(path, 1 << 30), errno);
	assert_int_equal(mesh_load(path, NULL, NULL, &mesh, &error), -EFBIG);
	assert_non_null(strstr(error.message, "mesh.json: is larger than 64 MiB, the most"));
	/* One as large as can be is read. */
	file = fopen(path, "we");
	assert_non_null(file);
	assert_int_equal(fprintf(file, "%-*s", (int)MESH_FILE_BYTES_MAX, json), MESH_FILE_BYTES_MAX);
	assert_int_equal(fclose(file), 0);
	assert_int_equal(mesh_load(path, NULL, NULL, &mesh, &error), 0);
	mesh_free(mesh);
	unlink(path);
	free(json);
}

static void file_faults(void **state)
{
	static const struct {
		const char *path;
		int code;
		const char *message;
	} cases[] = {
	    {"/nowhere/mesh.json", -ENOENT,
	     "/nowhere/mesh.json: cannot open it: No such file or directory"},
	    {"", -ENOENT, ": cannot open it: No such file or directory"},
	    {"/tmp", -EISDIR, "/tmp: is a folder; name a file in it"},
	    {"/dev/zero", -EFBIG, "/dev/zero: is larger than 64 MiB, the most that is read"},
	    {"/dev/null", -EINVAL, "/dev/null: is empty; it must hold a JSON object"},
	    {"/proc/self/mem", -EIO, "/proc/self/mem: cannot read it: Input/output error"},
	};
	char path[600];
	struct mesh *mesh = NULL;
	struct error error = {0};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_int_equal(mesh_load(cases[i].path, NULL, NULL, &mesh, &error),
				 cases[i].code);
		assert_string_equal(error.message, cases[i].message);
		assert_null(mesh);
	}
	/* A long path leaves room for what is said about it. */
	repeat(path, sizeof(path), "/x");
	strcpy(path + sizeof(path) - 11, "/mesh.json");
	assert_int_equal(mesh_load(path, NULL, NULL, &mesh, &error), -ENOENT);
	assert_memory_equal(error.message, "...", 3);
	assert_non_null(strstr(error.message, "/mesh.json: cannot open it: No such file"));
}

/* A pipe that never ends is read up to the limit; a short one is read whole. */
static void load_pipe(const char *text, bool forever, int code)
{
	struct mesh *mesh = NULL;
	struct error error = {0};
	char path[64];
	int ends[2], status;
	pid_t writer;

	assert_return_code(pipe(ends), errno);
	writer = fork();
	assert_return_code(writer, errno);
	if (writer == 0) {
		close(ends[0]);
		while (write(ends[1], text, strlen(text)) > 0 && forever)
			;
		_exit(0);
	}
	close(ends[1]);
	snprintf(path, sizeof(path), "/dev/fd/%d", ends[0]);
	assert_int_equal(mesh_load(path, "a", "eth0", &mesh, &error), code);
	close(ends[0]);
	assert_int_equal(waitpid(writer, &status, 0), writer);
	mesh_free(mesh);
}

static void pipes_are_bounded(void **state)
{
	char brackets[4097], *json = quoted(least);

	(void)state;
	repeat(brackets, sizeof(brackets) - 1, "[");
	brackets[sizeof(brackets) - 1] = '\0';
	load_pipe(brackets, true, -EFBIG);
	load_pipe(json, false, 0);
	free(json);
}

static int make_folder(void **state)
{
	(void)state;
	return mkdtemp(folder) ? 0 : -1;
}

static int remove_folder(void **state)
{
	(void)state;
	return rmdir(folder);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(reads_each_key),
	    cmocka_unit_test(reads_services),
	    cmocka_unit_test(defaults_and_arguments),
	    cmocka_unit_test(accepts_edges),
	    cmocka_unit_test(argument_faults),
	    cmocka_unit_test_setup_teardown(loads_files, make_folder, remove_folder),
	    cmocka_unit_test(file_faults),
	    cmocka_unit_test(pipes_are_bounded),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
