// SPDX-License-Identifier: BSD-2-Clause
/* Templates as Go's text/template has them; and none of them, however odd, does harm. */
#include "control/base/template/template.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char data[] = "{\"a\":{\"b\":\"x\"},\"n\":3,\"no\":false,\"list\":[\"p\",\"q\"],"
			   "\"real\":1.5,\"map\":{\"k\":\"v\",\"l\":\"w\"}}";

/* What a template writes; "!" if it is refused. */
static void check(const char *template, const char *wanted)
{
	json_t *json = json_loads(data, 0, NULL);
	struct error error = {0};
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	const int code = template_write(template, json, false, out, &error);

	fclose(out);
	assert_string_equal(code ? "!" : text, wanted);
	assert_int_equal(code != 0, *error.message != 0);
	free(text);
	json_decref(json);
}

static void test_values(void **state)
{
	(void)state;
	check("<{{.a.b}}> {{ .n }} {{.no}} {{.list}} {{.map}}", "<x> 3 false [p q] map[k:v l:w]");
	check("{{json .a}} {{join .list \"/\"}} {{.a.b | upper | printf \"%s!\"}}",
	      "{\"b\":\"x\"} p/q X!");
	check("{{index .list 1}} {{len .map}} {{index .map \"l\"}} {{(index .list 0)}}", "q 2 w p");
	check("a {{- /* nothing */ -}} b", "ab");
	check("{{$v := .a.b}}{{$v}}{{$.n}}", "x3");
}

static void test_blocks(void **state)
{
	(void)state;
	check("{{if .no}}1{{else if eq .n 3}}2{{else}}3{{end}}", "2");
	check("{{range .list}}{{.}},{{end}}{{range $i, $v := .list}}{{$i}}{{$v}}{{end}}",
	      "p,q,0p1q");
	check("{{range $k, $v := .map}}{{$k}}={{$v}} {{end}}{{with .a}}{{.b}}{{end}}", "k=v l=w x");
	check("{{range .none}}x{{else}}y{{end}}", "!");
	check("{{if .no}}{{range .list}}{{.nothing}}{{end}}{{end}}ok", "ok");
}

static void test_refused(void **state)
{
	static const char *const bad[] = {
	    "{{",       "{{.a",   "{{.nothing}}", "{{nope .a}}", "{{if .n}}", "{{end}}",
	    "{{else}}", "{{\"}}", "{{(.a}}",      "{{.n .a}}",   "{{$x}}",    "{{index .list 9}}",
	    "{{|}}",    "{{/*"};

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		check(bad[i], "!");
}

static void test_depth_is_bounded(void **state)
{
	char deep[4096] = "{{";

	(void)state;
	memset(deep + 2, '(', sizeof(deep) - 3);
	check(deep, "!");
	deep[0] = 0;
	for (int i = 0; i < 400; i++)
		strcat(deep, "{{if 1}}");
	check(deep, "!");
}

static void test_assignment_changes_the_outer_variable(void **state)
{
	(void)state;
	check("{{$x := 0}}{{range .list}}{{$x = .}}{{end}}{{if .no}}{{$x = 1}}{{end}}{{$x}}", "q");
	check("{{$x = 1}}", "!");
}

static void test_results_of_functions_are_bounded(void **state)
{
	(void)state;
	check("{{$x := `a`}}{{range split (printf `%64s` ``) ` `}}{{$x = print $x $x}}{{end}}", "!");
	check("{{$x := printf `%4096s` ``}}{{$x = print $x $x $x $x}}"
	      "{{len (split $x ` `)}}", "16385");
	check("{{$x := printf `%4096s` ``}}{{$x = print $x $x $x $x}}"
	      "{{len (split (print $x $x $x $x) ` `)}}", "!");
}

/* What docker's client prints of the same. */
static void test_printf(void **state)
{
	(void)state;
	check("{{printf \"%-6s|%6s|%.2s|%5.1s|\" \"\u00e4b\" \"\u00e4b\" \"\u00e4bc\" \"xy\"}}",
	      "\u00e4b    |    \u00e4b|\u00e4b|    x|");
	check("{{printf \"%03d|%-4d|%+d|%x|%X|%o|%04d|%.3d\" 7 7 0 255 255 8 -7 7}}",
	      "007|7   |+0|ff|FF|10|-007|007");
	check("{{printf \"%.2f|%9.1f|%v|%t|%10v|%+v\" .real .real .real true 3 0}}",
	      "1.50|      1.5|1.5|true|         3|0");
	check("{{printf \"%q|%s\" \"a\\\"b \\n\"}}", "\"a\\\"b \\n\"|%!s(MISSING)");
	check("{{printf \"%05s|%x|%%|%01d|%\" \"-a\" \"az\" 12}}", "000-a|617a|%|12|%!(NOVERB)");
	check("{{printf \"%-3s %q\" .list .list}}", "[p   q  ] [\"p\" \"q\"]");
}

static void test_texts(void **state)
{
	(void)state;
	check("{{title \"ab-cd e_f 1g\"}} {{lower \"aB\"}}", "Ab-Cd E_f 1g ab");
	check("{{print 1 2 \"a\" 3}}|{{println 1 \"a\"}}", "1 2a3|1 a\n");
	check("{{pad \"a\" 1 2}}|{{pad \"\" 1 2}}|", " a  ||");
	check("{{truncate \"abc\" 2}}|{{truncate \"abc\" 0}}|{{truncate \"abc\" 9}}", "ab||abc");
	check("{{split \"a::b::\" \"::\"}} {{len \"abc\"}} {{len .list}}", "[a b ] 3 2");
	check("{{len (printf \"%99999999999s\" \"\")}}", "4096");
}

static void test_parts(void **state)
{
	(void)state;
	check("{{slice \"abc\" 1}}|{{slice \"abc\" 1 2}}|{{slice \"abc\" 3 3}}", "bc|b|");
	check("{{slice .list 1}} {{slice .list 0 1}} {{index . \"map\" \"k\"}}", "[q] [p] v");
	check("{{slice \"abc\" 2 1}}", "!");
	check("{{slice .list 0 3}}", "!");
	check("{{index .list 2}}", "!");
	check("{{index .list -1}}", "!");
	check("{{len .n}}", "!");
	check("{{not}}", "!");
}

static void test_logic(void **state)
{
	(void)state;
	check("{{and 1 0 2}} {{and 1 2}} {{or 0 \"\" \"x\" 1}} {{or \"\" 0}}", "0 2 x 0");
	check("{{not .list}} {{not .map}} {{not (slice .list 2)}}", "false false true");
	check("{{eq 1 2 1}} {{eq \"a\" \"b\" \"c\"}} {{eq .no false}} {{ne 1 2}}",
	      "true false true true");
	check("{{lt 1 2}} {{lt 2 2}} {{lt \"b\" \"a\"}}", "true false false");
	check("{{le 1 2}} {{le 2 2}} {{le \"b\" \"a\"}}", "true true false");
	check("{{gt 1 2}} {{gt 2 2}} {{gt \"b\" \"a\"}}", "false false true");
	check("{{ge 1 2}} {{ge 2 2}} {{ge \"b\" \"a\"}}", "false true true");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_values),  cmocka_unit_test(test_blocks),
	    cmocka_unit_test(test_refused), cmocka_unit_test(test_depth_is_bounded),
	    cmocka_unit_test(test_printf),  cmocka_unit_test(test_texts),
	    cmocka_unit_test(test_parts),   cmocka_unit_test(test_logic),
	    cmocka_unit_test(test_assignment_changes_the_outer_variable),
	    cmocka_unit_test(test_results_of_functions_are_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
