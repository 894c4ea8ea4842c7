// SPDX-License-Identifier: BSD-2-Clause
/* The table of balancing options: each accepted row needs examples here. */
#include "lbtables/rules/balancing.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const struct example {
	const char *name, *text;
	const char *formatted; /* NULL: the text is refused */
} examples[] = {
    {"address", "192.0.2.10,192.0.2.9", "192.0.2.9,192.0.2.10"},
    {"address", "192.0.2.1,192.0.2.1", NULL},
    {"address", "192.0.2.1,", NULL},
    {"address", "192.0.2.0/24", NULL},
    {"address", "0.0.0.0", NULL},
    {"address", "127.0.0.1", NULL},
    {"address", "224.0.0.1", NULL},
    {"address", "1.0.0.1,1.0.0.2,1.0.0.3,1.0.0.4,1.0.0.5,1.0.0.6,1.0.0.7,1.0.0.8,1.0.0.9", NULL},
    {"address", "2001:DB8::1,192.0.2.9", "192.0.2.9,2001:db8::1"},
    {"address", "fe80::1", NULL},
    {"address", "::ffff:192.0.2.1", NULL},
    {"families", "ipv6,ipv4", "ipv4,ipv6"},
    {"families", "ipv6", "ipv6"},
    {"families", "both", NULL},
    {"announce", "arp", "arp"},
    {"announce", "none", ""},
    {"announce", "bgp", NULL},
    {"scheduler", "sh", "sh"},
    {"scheduler", "mh", ""},
    {"scheduler", "lblc", NULL},
    {"affinity", "1h30m,/24", "90m,/24"},
    {"affinity", "360,/32", "6m"},
    {"affinity", "90s", "90s"},
    {"affinity", "0s", NULL},
    {"affinity", "25h", NULL},
    {"affinity", "1m30", NULL},
    {"affinity", "10ms", NULL},
    {"affinity", "10m,/33", NULL},
    {"max-connections", "100", "100"},
    {"max-connections", "0", NULL},
    {"max-connections", "4294967297", NULL},
    {"return", "dsr", "dsr"},
    {"return", "symmetric", ""},
    {"return", "DSR", NULL},
    {"rate", "100,/24", "100,/24"},
    {"rate", "100,/32,/56", "100,/32,/56"},
    {"rate", "100,/24,/129", NULL},
    {"rate", "-1", NULL},
    {"rate", "100/24", NULL},
    {"syn-cookies", "1000", "1000"},
    {"syn-cookies", "off", "off"},
    {"syn-cookies", "0", NULL},
    {"syn-cookies", "1k", NULL},
    {"slow-start", "30s", "30s"},
    {"slow-start", "soon", NULL},
    {"eject", "on", "3,5s"},
    {"eject", "off", "off"},
    {"eject", "5", "5,5s"},
    {"eject", "1000,60m", "1000,3600s"},
    {"eject", "0", NULL},
    {"eject", "5,30", NULL},
    {"eject", "5,61m", NULL},
    {"eject", "30s", NULL},
    {"canary-of", "shop_web", "shop_web"},
    {"canary-of", "shop web", NULL},
    {"share", "0%", "0%"},
    {"share", "0.5%", "0.5%"},
    {"share", "100.0%", "100%"},
    {"share", "100.1%", NULL},
    {"share", "0.05%", NULL},
    {"share", "10", NULL},
};

static void check_example(const struct balancing_option *option, const struct example *example)
{
	const struct balancing none = {0};
	struct balancing options = {0};
	char text[BALANCING_TEXT_SIZE];
	struct error error = {0};
	const int rc = balancing_parse_label(option->label, example->text, &options, &error);

	if (rc != (example->formatted ? 0 : -EINVAL))
		fail_msg("%s=%s: %d %s", option->name, example->text, rc, error.message);
	if (rc) {
		assert_non_null(strstr(error.message, option->label));
		assert_non_null(strstr(error.message, option->values));
		assert_memory_equal(&options, &none, sizeof(none));
		return;
	}
	assert_int_equal(balancing_format(option, &options, text), *example->formatted != '\0');
	assert_string_equal(text, example->formatted);
	assert_ptr_equal(balancing_unknown_at(&options, option->level - 1), *text ? option : NULL);
	assert_null(balancing_unknown_at(&options, BALANCING_LEVEL));
}

static void each_option_parses_its_values_and_no_others(void **state)
{
	(void)state;
	BALANCING_FOR_EACH (option) {
		size_t count = 0;

		check_example(option, &(struct example){option->name, "", NULL});
		for (size_t i = 0; i < COUNT(examples); i++) {
			if (strcmp(examples[i].name, option->name) != 0)
				continue;
			check_example(option, &examples[i]);
			count++;
		}
		assert_true(count >= 2);
	}
}

static void a_line_carries_all_options(void **state)
{
	struct balancing options = {0}, read;
	char line[BALANCING_LINE_SIZE];

	(void)state;
	BALANCING_FOR_EACH (option)
		for (size_t i = COUNT(examples); i-- > 0;)
			if (strcmp(examples[i].name, option->name) == 0)
				(void)balancing_parse(option, examples[i].text, &options, NULL);
	balancing_format_line(&options, line);
	read = balancing_parse_line(line);
	assert_memory_equal(&read, &options, sizeof(options));
	assert_true(read.dsr);
	assert_true(balancing_parse_line("future=1 x return=dsr return=future").dsr);
}

static void an_unknown_name_gets_the_known_ones(void **state)
{
	struct balancing options = {0};
	struct error error = {0};

	(void)state;
	assert_int_equal(balancing_parse_label("com.example.return", "x", &options, &error), 0);
	assert_int_equal(balancing_parse_label("fairlead.lb.retrun", "dsr", &options, &error), -EINVAL);
	BALANCING_FOR_EACH (option)
		assert_non_null(strstr(error.message, option->name));
}

static void some_options_need_others(void **state)
{
	(void)state;
	assert_int_equal(balancing_check(&(struct balancing){.canary_of = "web", .has_share = true}, NULL), 0);
	assert_int_equal(balancing_check(&(struct balancing){.canary_of = "web"}, NULL), -EINVAL);
	assert_int_equal(balancing_check(&(struct balancing){.scheduler = BALANCING_FO, .max_connections = 1}, NULL), -EINVAL);
	assert_int_equal(balancing_check(&(struct balancing){.has_share = true}, NULL), -EINVAL);
	assert_int_equal(balancing_check(&(struct balancing){.announce = BALANCING_ANNOUNCE_ARP}, NULL), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_option_parses_its_values_and_no_others),
	    cmocka_unit_test(a_line_carries_all_options),
	    cmocka_unit_test(an_unknown_name_gets_the_known_ones),
	    cmocka_unit_test(some_options_need_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
