/* SPDX-License-Identifier: BSD-2-Clause */
/* docker load: archives of docker's and OCI's form, as others write them, and what is refused. */
#include "tests/unit/agent/image/archives.h"

#include "agent/image/archive_files.h"

/* The image, saved and unpacked; the store is a new one then. */
static int set_up_saved(void **state)
{
	const int rc = set_up(state) || save((const char *[]){"web:1"}, 1, "a.tar");

	shell("mkdir saved && tar -C saved -xf a.tar");
	open_store("others");
	return rc;
}

/* Packs what is in saved/ again. */
static const char *pack_and_load(const char *how)
{
	shell("tar -C saved -c%sf b.tar .", how);
	return load("b.tar", NULL);
}

static void refused(const char *why)
{
	assert_null(pack_and_load(""));
	if (!strstr(error.message, why))
		fail_msg("\"%s\" and not \"%s\"", error.message, why);
	assert_int_equal(image_store_inspect(store, "web:1", &(json_t *){NULL}, NULL), -ENOENT);
}

static void of_both_forms(void **state)
{
	json_t *image = NULL;

	(void)state;
	assert_string_equal(load("a.tar", NULL), "Loaded image: web:1");
	assert_int_equal(image_store_inspect(store, "web:1", &image, &error), 0);
	assert_string_equal(json_string_value(json_object_get(image, "Id")),
			    web.text); /* it keeps its ID */
	json_decref(image);
	shell("test \"$(cat others/layers/*/root/etc/motd)\" = hello");
	/* docker's alone, packed; and OCI's alone. */
	shell("mv saved/index.json .");
	open_store("third");
	assert_string_equal(pack_and_load("z"), "Loaded image: web:1");
	shell("mv index.json saved && rm saved/manifest.json");
	open_store("fourth");
	assert_string_equal(pack_and_load(""), "Loaded image: web:1");
	shell("sed -i 's/\"annotations\":{[^}]*}/\"x\":1/' saved/index.json");
	open_store("fifth");
	assert_non_null(strstr(pack_and_load(""), "Loaded image ID: sha256:"));
}

/* Older releases of docker save equal layers as links. */
static void layers_that_are_links(void **state)
{
	(void)state;
	shell("rm saved/index.json && cd saved/blobs/sha256 && l=$(ls -S | head -1) && mkdir "
	      "../../x && mv $l ../../x/layer.tar && "
	      "ln -s ../../x/layer.tar $l");
	assert_string_equal(pack_and_load(""), "Loaded image: web:1");
	open_store("third");
	shell("cd saved/blobs/sha256 && l=$(ls -l | sed -n 's/.* \\(.*\\) -> .*/\\1/p') && ln -sf "
	      "../../../out $l");
	refused("is a link that leads out of it");
	shell("cd saved/blobs/sha256 && l=$(ls -l | sed -n 's/.* \\(.*\\) -> .*/\\1/p') && ln -sf "
	      "$l $l");
	refused("which is not there"); /* a ring */
}

static void archives_that_are_none(void **state)
{
	(void)state;
	shell("cp saved/manifest.json . && echo '{}' >saved/manifest.json");
	refused("archive: manifest.json: is not a list");
	shell("echo '{' >saved/manifest.json");
	refused("archive: manifest.json: is not valid JSON: ");
	shell("sed 's/\"Config\":\"/\"Config\":\"x/' manifest.json >saved/manifest.json");
	refused("archive: manifest.json names xblobs/sha256/");
	shell("sed 's/\"Config\"/\"C\"/' manifest.json >saved/manifest.json");
	refused("archive: manifest.json names a file without a name, which is not there");
	shell("sed 's/\"Layers\":\\[[^]]*\\]/\"Layers\":[]/' manifest.json >saved/manifest.json");
	refused("invalid manifest, layers length mismatch: expected 0, got 1");
	shell("sed 's/web:1/Web:1/' manifest.json >saved/manifest.json");
	refused("invalid reference format");
	shell("l=$(yes 1, | head -%d | tr -d '\\n')1 && sed "
	      "'s/\"Layers\":\\[[^]]*\\]/\"Layers\":['$l']/' manifest.json >saved/manifest.json",
	      IMAGE_LAYERS_MAX);
	refused("archive: an image in it has more than 127 layers");
	shell("rm saved/*.json");
	refused("archive: has neither manifest.json (docker save) nor index.json (OCI layout)");
	shell("head -c 3000 /dev/zero | tr '\\0' x >c.tar");
	assert_null(load("c.tar", NULL));
	assert_int_equal(error.code, -EBADMSG);
}

static void layouts_that_are_none(void **state)
{
	(void)state;
	shell("rm saved/manifest.json && cp saved/index.json . && echo '{\"manifests\":{}}' "
	      ">saved/index.json");
	refused("archive: index.json: manifests is not a list, or too long");
	shell("sed 's/\"digest\":\"sha256:/\"digest\":\"/' index.json >saved/index.json");
	refused("archive: index.json: digest is not a sha256 digest");
	shell("sed 's/\"digest\":\"sha256:..../\"digest\":\"sha256:0000/' index.json "
	      ">saved/index.json");
	refused("is missing");
}

/* One name, made for several platforms: this machine's is taken. */
static void several_platforms(void **state)
{
	const struct platform host = platform_of_host();

	(void)state;
	shell("rm saved/manifest.json && sed "
	      "'s/\"manifests\":\\[\\(.*\\)\\]/\"manifests\":[\\1,\\1]/' saved/index.json | "
	      "sed "
	      "'s/\"mediaType\":\"[^\"]*manifest[^\"]*\"/"
	      "&,\"platform\":{\"os\":\"linux\",\"architecture\":\"s390x\"}/1' | "
	      "sed "
	      "'s/\"mediaType\":\"[^\"]*manifest[^\"]*\"/"
	      "&,\"platform\":{\"os\":\"linux\",\"architecture\":\"%s\"}/2' >new && "
	      "cp new saved/index.json",
	      host.architecture);
	assert_string_equal(pack_and_load(""), "Loaded image: web:1");
	open_store("third");
	shell("sed -i 's/\"%s\"/\"ppc64le\"/' saved/index.json", host.architecture);
	refused("no matching manifest for linux/");
}

/* docker load --platform */
static void for_another_platform(void **state)
{
	struct platform wanted = platform_of_host();

	(void)state;
	strcpy(wanted.architecture, "s390x");
	assert_null(load("a.tar", &wanted));
	assert_non_null(strstr(
	    error.message,
	    "requested platform (linux/s390x) not found: an image of the archive is for linux/"));
	wanted = platform_of_host();
	assert_string_equal(load("a.tar", &wanted), "Loaded image: web:1");
}

static void where_links_lead(void **state)
{
	static const struct {
		const char *path, *link, *target; /* NULL: out of the archive */
	} cases[] = {{"a/b/layer.tar", "../c/layer.tar", "a/c/layer.tar"},
		     {"a/b", "/c", "c"},
		     {"a", "b/./c//d", "b/c/d"},
		     {"a/b", "../../c", NULL},
		     {"a/b", "..", NULL},
		     {"a", ".", NULL},
		     {"a/b", "c/../..", NULL}};
	char out[32];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const bool is = archive_link_target(cases[i].path, cases[i].link, out, sizeof(out));

		assert_int_equal(is, cases[i].target != NULL);
		if (is)
			assert_string_equal(out, cases[i].target);
	}
	assert_true(archive_link_target("a", "12345", out, 6));
	assert_false(archive_link_target("a", "12345", out, 5));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up_saved, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(of_both_forms),
	    CASE(layers_that_are_links),
	    CASE(archives_that_are_none),
	    CASE(layouts_that_are_none),
	    CASE(several_platforms),
	    CASE(for_another_platform),
	    cmocka_unit_test(where_links_lead),
	};

	return cmocka_run_group_tests_name("load", tests, NULL, NULL);
}
