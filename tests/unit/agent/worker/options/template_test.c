/* SPDX-License-Identifier: BSD-2-Clause */
/* Templates of services, by Go's text/template: what each means there, and what is refused. */
#include "agent/worker/options/template.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct expansion {
	const char *text, *expanded; /* NULL: refused */
};

static Fl__KeyValue labels[2], *label_list[] = {&labels[0], &labels[1]};
static Fl__Task task;
static Fl__TaskSpec spec;
static Fl__ContainerSpec container;
static struct template_context context;
static struct text_pool texts;
static struct error error;

static char *text_of(const char *from)
{
	return (char *)(uintptr_t)from;
}

static int set_up(void **state)
{
	(void)state;
	fl__task__init(&task);
	fl__task_spec__init(&spec);
	fl__container_spec__init(&container);
	for (size_t i = 0; i < 2; i++) {
		fl__key_value__init(&labels[i]);
		labels[i].key = text_of(i ? "a" : "b"); /* Go's maps are sorted */
		labels[i].value = text_of(i ? "1" : "2");
	}
	task.id = text_of("t1");
	task.slot = 3;
	task.service_id = text_of("s1");
	task.service_name = text_of("web");
	task.service_labels = label_list;
	task.n_service_labels = 2;
	task.spec = &spec;
	spec.container_spec = &container;
	context = (struct template_context){&task, "n1", "host1", "x86_64", NULL, false};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	text_pool_release(&texts);
	texts = (struct text_pool){0};
	return 0;
}

static void check(const struct expansion *cases, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const char *out = "";
		const int rc = template_expand(&context, cases[i].text, &texts, &out, &error);

		if (rc != (cases[i].expanded ? 0 : -EINVAL))
			fail_msg("%s: %d %s", cases[i].text, rc, rc ? error.message : out);
		if (cases[i].expanded && strcmp(out, cases[i].expanded) != 0)
			fail_msg("%s: \"%s\" and not \"%s\"", cases[i].text, out,
				 cases[i].expanded);
	}
}
#define CHECK(cases) check(cases, sizeof(cases) / sizeof((cases)[0]))

static void fields(void **state)
{
	static const struct expansion cases[] = {
	    {"{{.Service.ID}} {{.Service.Name}} {{.Service.Labels.a}}", "s1 web 1"},
	    {"{{.Service.Labels}}", "map[a:1 b:2]"},
	    {"{{.Service}}", "{s1 web map[a:1 b:2]}"},
	    {"{{.Task}} {{.Node}}", "{t1 web.3.t1 3} {n1 host1 {x86_64 linux}}"},
	    {"{{.Service.Labelsa}}", NULL},
	    {"{{.Service.Labels.c}}", NULL},
	    {"{{.Task.IDs}}", NULL},
	    {"{{.Task.ID.Name}}", NULL},
	    {"{{$.Task.ID}}", "t1"},
	};

	(void)state;
	CHECK(cases);
	labels[0].value = NULL;
	check(&(struct expansion){"{{.Service.Labels}}{{.Service.Labels.b}}", "map[a:1 b:]"}, 1);
	task.n_service_labels = 0;
	check(&(struct expansion){"{{.Service.Labels}}", "map[]"}, 1);
	task.service_id = NULL;
	check(&(struct expansion){"{{.Service.ID}}{{.Service}}", "{ web map[]}"}, 1);
	task.service_name = text_of("");
	assert_string_equal(template_task_name(&context, &texts), "t1");
	task.service_name = NULL;
	task.id = NULL;
	assert_string_equal(template_task_name(&context, &texts), "");
}

static void comparisons(void **state)
{
	static const struct expansion cases[] = {
	    {"{{lt 9 10}}{{lt 2 2}}{{lt 3 2}}", "truefalsefalse"},
	    {"{{le 9 10}}{{le 2 2}}{{le 3 2}}", "truetruefalse"},
	    {"{{gt 9 10}}{{gt 2 2}}{{gt 3 2}}", "falsefalsetrue"},
	    {"{{ge 9 10}}{{ge 2 2}}{{ge 3 2}}", "falsetruetrue"},
	    {"{{lt `9` `10`}}{{lt `a` `b`}}{{gt `b` `a`}}", "falsetruetrue"}, /* as texts */
	    {"{{eq 1 2 1}}{{eq 1 2}}{{eq `a` `b` `a`}}", "truefalsetrue"},
	    {"{{ne 1 2}}{{ne `a` `a`}}", "truefalse"},
	    {"{{eq true true}}{{eq true false}}", "truefalse"},
	    {"{{ne 1 2 3}}", NULL},
	    {"{{lt 1}}", NULL},
	};

	(void)state;
	CHECK(cases);
}

static void functions(void **state)
{
	static const struct expansion cases[] = {
	    {"{{and 1 0 2}}{{and 1 2}}{{and 3}}", "023"},
	    {"{{or 0 `` 2 3}}{{or 0 `` 0}}{{or 3}}", "203"},
	    {"{{not 0}}{{not `a`}}{{not false}}{{not .Service.Labels}}", "truefalsetruefalse"},
	    {"{{len `abc`}}{{len .Service.Labels}}", "32"},
	    {"{{slice `abc` 1 2}}{{slice `abc` 1}}{{slice `abc`}}{{slice `abc` 3}}", "bbcabc"},
	    {"{{slice `abc` 0 3}}", "abc"},
	    {"{{slice `abc` 0 4}}", NULL},
	    {"{{slice `abc` 2 1}}", NULL},
	    {"{{slice `abc` -1}}", NULL},
	    {"{{slice `abc` 1 1 1}}", NULL},
	    {"{{join `-`}}{{join `-` 1}}{{join `-` 1 2 3}}", "11-2-3"},
	    {"{{print}}{{print 1 `a`}}{{println}}{{println 1 2}}", "1a\n1 2\n"},
	    {"{{printf `a%sb%vc%%` 1 `x`}}{{printf `%q` `y`}}{{printf `z`}}", "a1bxc%\"y\"z"},
	    {"{{printf `%s%s` 1}}", "1%!s(MISSING)"},
	    {"{{printf `%03d` 1}}", "001"},
	    {"{{printf `%`}}", "%!(NOVERB)"},
	    {"{{index .Service.Labels `b`}}{{index .Service.Labels `c`}}", "2"},
	    {"{{index .Task.ID `b`}}", NULL},
	    {"{{len}}", NULL},
	    {"{{len 1 2}}", NULL},
	    {"{{print 1 2 3 4 5 6 7 8 9 1 2 3 4 5 6 7}}", "1234567891234567"},
	    {"{{print 1 2 3 4 5 6 7 8 9 1 2 3 4 5 6 7 8}}", NULL},
	    {"{{call .Task}}", NULL},
	    {"{{upper .Service.Name}}{{index (split .Task.Name `.`) 2}}", "WEBt1"},
	    {"{{json .Node}}", "{\"ID\":\"n1\",\"Hostname\":\"host1\","
			       "\"Platform\":{\"Architecture\":\"x86_64\",\"OS\":\"linux\"}}"},
	    {"{{gt .Task.Slot 1}}{{eq .Task.Slot 3}}{{slice `abcd` .Task.Slot}}", "truefalsed"},
	    {"{{9007199254740993}}{{print `\xff`}}", "9007199254740993\xff"},
	    {"{{if false}}{{html $x}}{{end}}", ""},
	};

	(void)state;
	CHECK(cases);
}

static void operands(void **state)
{
	static const struct expansion cases[] = {
	    {"{{\"a\\n\\t\\r\\\\\\\"\"}}", "a\n\t\r\\\""},
	    {"{{`a\\n`}}", "a\\n"},
	    {"{{\"\\x\"}}", NULL},
	    {"{{\"\\", NULL},
	    {"{{`a}}", NULL},
	    {"{{12}}{{-5}}{{ -6 }}", "12-5-6"},
	    {"{{true}}{{false}}", "truefalse"},
	    {"{{truth}}", NULL},
	    {"{{(print 1 (print 2 3))}}", "123"},
	    {"{{(1}}", NULL},
	    {"{{1)}}", NULL},
	    {"{{1 2}}", NULL},
	    {"{{((((((((((((((( 1 )))))))))))))))}}", "1"},
	    {"{{(((((((((((((((( 1 ))))))))))))))))}}", NULL},
	    {"{{print (1) (2) (3) (4) (5) (6) (7) (8) (9) (1) (2) (3) (4) (5) (6) (7)}}",
	     "1234567891234567"},
	    {"{{`a` | print `b` | print `c`}}", "cba"},
	    {"{{.Task.ID | len}}", "2"},
	    {"{{true | not}}", "false"},
	    {"{{1 | 2}}", NULL},
	    {"{{1 | true}}", NULL},
	    {"{{1 | }}", NULL},
	    {"{{print 1 2 3 4 5 6 7 8 9 1 2 3 4 5 6 | print}}", "123456789123456"},
	    {"{{1 | print 1 2 3 4 5 6 7 8 9 1 2 3 4 5 6}}", "1234567891234561"},
	};

	(void)state;
	CHECK(cases);
}

static void what_is_true(void **state)
{
	static const struct expansion cases[] = {
	    {"{{if 0}}1{{end}}{{if -1}}2{{end}}{{if `false`}}3{{end}}{{if ``}}4{{end}}", "23"},
	    {"{{if false}}1{{else if 0}}2{{else if `x`}}3{{else if true}}4{{else}}5{{end}}6", "36"},
	    {"{{if false}}1{{else if 0}}2{{else}}5{{end}}6", "56"},
	    {"{{if true}}1{{else if true}}2{{end}}", "1"},
	    {"{{if .Service.Labels}}1{{end}}", "1"},
	    {"{{if true}}{{if false}}1{{else}}2{{end}}3{{end}}", "23"},
	    {"{{if false}}{{if true}}1{{else}}2{{end}}3{{end}}4", "4"},
	    {"{{if true}}1{{else}}2{{else}}3{{end}}", NULL},
	    {"{{if true}}1", NULL},
	    {"{{else}}", NULL},
	    {"{{else if true}}{{end}}", NULL},
	    {"{{if .Nonsense}}1{{end}}", NULL},
	    {"{{iffy}}", NULL},
	    {"{{endless}}", NULL},
	};

	(void)state;
	CHECK(cases);
	task.n_service_labels = 0;
	check(&(struct expansion){"{{if .Service.Labels}}1{{end}}", ""}, 1);
}

static void texts_around(void **state)
{
	static const struct expansion cases[] = {
	    {"a \n{{- 1}} b", "a1 b"},
	    {"a {{1 -}} \t\n b", "a 1b"},
	    {"a {{- 1 -}} b", "a1b"},
	    {"a {{-1}} b", "a -1 b"},
	    {"a{{/* }} \" */}}b", "ab"},
	    {"a {{- /* c */ -}} b", "ab"},
	    {"{{/* a", NULL},
	    {"{{`}}`}}{{\"}}\"}}{{\"\\\"}}\"}}", "}}}}\"}}"},
	    {"{{ 1", NULL},
	    {"{ {1} }", "{ {1} }"},
	    {"  {{if true -}}  a  {{- end}}  ", "  a  "},
	};

	(void)state;
	CHECK(cases);
}

static void variables(void **state)
{
	static const struct expansion cases[] = {
	    {"{{$x := 1}}{{$x}}{{$x = 2}}{{$x}}", "12"},
	    {"{{$a_1 := 2}}{{$a_1}}", "2"},
	    {"{{$x := 1}}{{if false}}{{$x = 2}}{{end}}{{$x}}", "1"},
	    {"{{$x := 1}}{{if true}}{{$x := 2}}{{$x}}{{end}}{{$x}}", "21"},
	    {"{{if true}}{{$x := 1}}{{end}}{{$x}}", NULL},
	    {"{{if $x := 1}}{{$x}}{{else}}{{$x}}{{end}}", "1"},
	    {"{{$x = 1}}", NULL},
	    {"{{$x}}", NULL},
	    {"{{$x, $y := 1}}", NULL},
	    {"{{$x := .Task}}{{$x.ID}}{{$x.Slot}}", "t13"},
	    {"{{with .Task}}{{.ID}}{{$.Node.ID}}{{end}}{{.Node.ID}}", "t1n1n1"},
	    {"{{with $x := .Task}}{{$x.ID}}{{.Slot}}{{end}}", "t13"},
	    {"{{with ``}}1{{else}}2{{end}}", "2"},
	    {"{{with 1}}1{{else}}2{{end}}", "1"},
	    {"{{with ``}}1{{else if true}}2{{end}}", NULL},
	};

	(void)state;
	CHECK(cases);
}

static void ranges(void **state)
{
	static const struct expansion cases[] = {
	    {"{{range $k, $v := .Service.Labels}}{{$k}}={{$v}}{{.}},{{end}}", "a=11,b=22,"},
	    {"{{range $v := .Service.Labels}}{{$v}}{{end}}", "12"},
	    {"{{range .Service.Labels}}{{.}}{{else}}none{{end}}{{.Task.ID}}", "12t1"},
	    {"{{range .Service.Labels}} {{- . -}} {{end}} x", "12 x"},
	    {"{{$x := 0}}{{range $v := .Service.Labels}}{{$x = $v}}{{end}}{{$x}}", "2"},
	    {"{{range $v := .Service.Labels}}{{end}}{{$v}}", NULL},
	    {"{{range .Service.Labels}}{{else if true}}{{end}}", NULL},
	    {"{{range .Service.Labels}}{{range .Service.Labels}}{{end}}{{end}}",
	     NULL}, /* of a text */
	    {"{{range .Service.Labels}}{{range $.Service.Labels}}{{.}}{{end}};{{end}}", "12;12;"},
	    {"{{range 3}}{{end}}", NULL},
	    {"{{range $a, $b, $c := .Service.Labels}}{{end}}", NULL},
	    {"{{range .Service.Labels}}{{.Nonsense}}{{end}}", NULL},
	    {"{{if false}}{{range $k, $v := .Service.Labels}}{{$k}}{{end}}{{end}}1", "1"},
	};

	(void)state;
	CHECK(cases);
	task.n_service_labels = 0;
	check(&(struct expansion){"{{range $k, $v := .Service.Labels}}{{$k}}{{else}}none{{end}}",
				  "none"},
	      1);
}

static int nest(const char *open, const char *inside, unsigned int depth)
{
	char text[4096] = "";
	const char *out;

	for (unsigned int i = 0; i < depth; i++)
		strcat(text, open);
	strcat(text, inside);
	for (unsigned int i = 0; i < depth; i++)
		strcat(text, "{{end}}");
	return template_expand(&context, text, &texts, &out, &error);
}

/* A user's template takes no node's memory and time. */
static void bounds(void **state)
{
	const char *out;
	char *text = malloc(9 << 20);

	(void)state;
	assert_int_equal(nest("{{if true}}", "1", 64), 0);
	assert_int_equal(nest("{{if true}}", "1", 65), -EINVAL);
	assert_int_equal(nest("{{range $.Service.Labels}}", "{{.}}", 10), 0);
	assert_int_equal(nest("{{range $.Service.Labels}}", "{{.}}", 14), -EINVAL);
	assert_non_null(text);
	strcpy(text, "{{range .Service.Labels}}");
	memset(text + strlen(text), 'x', 7 << 20);
	strcpy(text + 25 + (7 << 20), "{{end}}");
	assert_int_equal(template_expand(&context, text, &texts, &out, &error), 0);
	assert_int_equal(strlen(out), 14 << 20);
	memset(text + 25, 'x', (8 << 20) + 1);
	strcpy(text + 26 + (8 << 20), "{{end}}");
	assert_int_equal(template_expand(&context, text, &texts, &out, &error), -EINVAL);
	assert_string_equal(error.message, "template: the output is too long");
	free(text);
}

/* In secrets and configs alone. */
static void of_files(void **state)
{
	static char *env[] = {(char *)(uintptr_t) "AB=1", (char *)(uintptr_t) "A=2",
			      (char *)(uintptr_t) "A=3"};
	static const struct expansion cases[] = {
	    {"{{env `A`}}{{env `B`}}{{env `AB`}}", "21"},
	    {"{{secret `s.txt`}}{{config `c.txt`}}", "secretconfig"},
	    {"{{secret `c.txt`}}", NULL},
	    {"{{config `s.txt`}}", NULL},
	};
	Fl__FileTarget target = FL__FILE_TARGET__INIT, other = target;
	Fl__SecretReference secret = FL__SECRET_REFERENCE__INIT, bare = secret,
			    *secrets[] = {&bare, &secret};
	Fl__ConfigReference config = FL__CONFIG_REFERENCE__INIT, bare_config = config,
			    *configs[] = {&bare_config, &config};
	Fl__SecretSpec secret_spec = FL__SECRET_SPEC__INIT;
	Fl__ConfigSpec config_spec = FL__CONFIG_SPEC__INIT;
	Fl__Secret kept = FL__SECRET__INIT;
	Fl__Config kept_config = FL__CONFIG__INIT;
	ProtobufCMessage *items[] = {&kept.base}, *config_items[] = {&kept_config.base};
	const struct message_files all = {&fl__secret__descriptor, NULL, items, 1};
	const struct message_files all_configs = {&fl__config__descriptor, NULL, config_items, 1};
	const struct template_files files = {&all, &all_configs};

	(void)state;
	container.env = env;
	container.n_env = 3;
	container.secrets = secrets;
	container.configs = configs;
	container.n_secrets = container.n_configs = 2;
	target.name = text_of("s.txt");
	other.name = text_of("c.txt");
	secret.file = &target;
	config.file = &other;
	secret.secret_id = kept.id = text_of("s1");
	config.config_id = kept_config.id = text_of("c1");
	bare.secret_id = secret.secret_id;
	bare_config.config_id = config.config_id;
	kept.spec = &secret_spec;
	kept_config.spec = &config_spec;
	secret_spec.data = (ProtobufCBinaryData){6, (uint8_t *)text_of("secret!")};
	config_spec.data = (ProtobufCBinaryData){6, (uint8_t *)text_of("config!")};
	check(&(struct expansion){"{{secret `s.txt`}}", NULL}, 1);
	context.files = &files;
	CHECK(cases);
}

static void together(void **state)
{
	static const struct expansion cases[] = {
	    {"plain", "plain"},
	    {"{{.Service.Name}}-{{.Task.Slot}}", "web-2"},
	    {"a{{ .Node.Hostname }}b", "ahost1b"},
	    {"{{.Task.Name}}", "web.2.t1"},
	    {"{{index .Service.Labels \"com.acme.team\"}}", "blue"},
	    {"{{index .Service.Labels \"missing\"}}", ""},
	    {"{{.Service.Labels}}", "map[com.acme.team:blue]"},
	    {"{{.Node.Platform}}", "{x86_64 linux}"},
	    {"{{.Service}}{{.Task}}", "{s1 web map[com.acme.team:blue]}{t1 web.2.t1 2}"},
	    {"{{if .Service.Labels}}{{.Node}}{{end}}", "{n1 host1 {x86_64 linux}}"},
	    {"{{printf \"%s-%v 100%% %q\" .Task.Slot .Node.ID \"x\"}}", "2-n1 100% \"x\""},
	    {"{{printf \"%s\"}}", "%!s(MISSING)"},
	    {"{{printf \"%5d\" .Task.Slot}}", "    2"},
	    {"{{printf \"%\"}}", "%!(NOVERB)"},
	    {"{{.Service.Labels.missing}}", NULL}, /* Swarm's missingkey=error */
	    {"{{.Node.Platform.OS}}/{{.Node.Platform.Architecture}}", "linux/x86_64"},
	    {"a {{- /* }} */ -}} b", "ab"},
	    {"{{if eq .Service.Name \"db\" \"web\"}}1{{else}}2{{end}}", "1"},
	    {"{{if not .Task.ID}}1{{else if ne .Task.Slot \"2\"}}2{{else}}3{{end}}", "3"},
	    {"{{if .Task.ID}}{{if false}}{{end}}", NULL},
	    {"{{if (and .Task.ID (eq .Task.Slot `1`))}}1{{.Nonsense}}{{end}}-", "-"},
	    {"{{.Service.Name | print \"a\\t\"}}", "a\tweb"},
	    {"{{join \"-\" .Service.Name .Task.Slot}}", "web-2"},
	    {"{{or (index .Service.Labels \"x\") \"}}\"}}", "}}"},
	    {"{{env \"A\"}}", NULL}, /* for secrets and configs alone */
	    {"{{eq .Task.ID}}", NULL},
	    {"{{.Task.ID .Task.ID}}", NULL},
	    {"{{(.Task.ID}}", NULL},
	    {"{{\"a}}", NULL},
	    {"{{}}", NULL},
	    {"{{end}}", NULL},
	    {"{{.Nonsense}}", NULL},
	    {"{{range .Task}}{{end}}", NULL},
	    {"{{range .Service.Labels}}", NULL},
	    {"{{range $k, $v := .Service.Labels}}{{$k}}={{$v}};{{end}}", "com.acme.team=blue;"},
	    {"{{range .Service.Labels}}<{{.}}{{$.Task.Slot}}>{{else}}none{{end}}", "<blue2>"},
	    {"{{with .Service}}{{.Name}}{{.Labels.com.acme.team}}{{end}}{{.Task.ID}}", "webbluet1"},
	    {"{{with index .Service.Labels \"x\"}}{{.}}{{else}}{{.Task.Slot}}{{end}}", "2"},
	    {"{{$a := .Node}}{{$b := 1}}{{if true}}{{$b = 2}}{{end}}{{$a.ID}}{{$b}}", "n12"},
	    {"{{if $x := .Task.Slot}}{{$x}}{{end}}{{$x}}", NULL},
	    {"{{with .Task.ID}}{{.Name}}{{end}}", NULL},
	    {"{{slice .Task.Name 0 3}}{{slice .Node.ID 1}}{{len .Task.ID}}", "web12"},
	    {"{{slice .Node.ID 3}}", NULL},
	    {"{{if gt (len .Service.Labels) 0}}{{println .Task.ID 7}}{{end}}", "t1 7\n"},
	    {"{{break}}", NULL},
	    {"{{.Task.ID", NULL}};
	static const struct expansion dead[] = {
	    {"{{if false}}{{html .Task.ID}}{{end}}", NULL},
	    {"{{if true}}1{{else}}{{env `A`}}{{end}}", NULL},
	    {"{{if false}}{{$x}}{{end}}", NULL},
	    {"{{if false}}{{range $k, $v := .Any}}{{$k}}{{end}}{{end}}", ""}};

	(void)state;
	labels[0].key = text_of("com.acme.team");
	labels[0].value = text_of("blue");
	task.n_service_labels = 1;
	task.slot = 2;
	CHECK(cases);
	/* When a service is made, what its nodes would not reach counts, too. */
	context.strict = true;
	CHECK(dead);
	task.slot = 0; /* a global service's: the node is the instance */
	assert_string_equal(template_task_name(&context, &texts), "web.n1.t1");
}

/* Of files, which no task has yet. */
static void before_a_task_has_it(void **state)
{
	(void)state;
	assert_int_equal(
	    template_check("{{env `A`}}{{range $k, $v := .Service.Labels}}{{$v}}{{end}}", &error),
	    0);
	assert_int_equal(
	    template_check("{{with secret `x`}}{{.}}{{else}}{{.Node.ID}}{{end}}", &error), 0);
	assert_int_equal(template_check("{{template `x`}}", &error), -EINVAL);
	assert_non_null(strstr(error.message, "function \"template\" not defined"));
	assert_int_equal(template_check("{{if .Task}}", &error), -EINVAL);
	assert_int_equal(template_check("{{end}}", &error), -EINVAL);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(fields),    CASE(comparisons),  CASE(functions),
	    CASE(operands),  CASE(what_is_true), CASE(texts_around),
	    CASE(variables), CASE(ranges),       CASE(bounds),
	    CASE(of_files),  CASE(together),     cmocka_unit_test(before_a_task_has_it),
	};

	return cmocka_run_group_tests_name("template", tests, NULL, NULL);
}
