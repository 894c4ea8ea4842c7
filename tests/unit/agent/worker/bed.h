/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_WORKER_BED_H
#define FL_TESTS_UNIT_AGENT_WORKER_BED_H
/*
 * A worker whose neighbours are stand-ins that note what they are asked: containers, image jobs, the mesh, tasks'
 * networks, the firewall, names. No program runs and no interface is made. Time, the loop's timers and its pool are the
 * bed's as well, so hours pass at once and all happens in one order.
 *
 *	bed_task("t1");                                   an order, by `bed.order`
 *	bed_run();                                        until nothing is to be done at this moment
 *	bed_asked("t1 is ACCEPTED; t1 is PREPARING; create t1; ...");
 *
 * What is reported of a task is noted among it, and what is said ("say ...").
 */
#include "agent/worker/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

enum { BED_CONTAINERS = 8, BED_TIMERS = 32, BED_PORTS = 4, BED_NETWORKS = 4 };

/* What container_view shows of it. */
struct container {
	struct container_record record;
	struct container_view view;
	struct health health;
	char name[64], image[REFERENCE_TEXT], log[96], refusal[128];
	container_done *done; /* of what is under way */
	void *done_arg;
	int rc;
};

struct bed_order {
	Fl__Task task;
	Fl__TaskSpec spec;
	Fl__ContainerSpec container;
	Fl__Endpoint endpoint;
	Fl__EndpointSpec endpoint_spec;
	Fl__PortConfig ports[BED_PORTS], *port_list[BED_PORTS];
	Fl__NetworkAttachment networks[BED_NETWORKS], *network_list[BED_NETWORKS];
	char *addresses[BED_NETWORKS];
	Fl__OwnContainer own;
};

struct bed {
	uv_loop_t loop;
	struct worker worker;
	char folder[64];
	char asked[16384]; /* see bed_asked */
	uint64_t now_ms;
	struct bed_order
	    order; /* of the next task: one that runs the image "app", on no network of the cluster */
	struct container containers[BED_CONTAINERS];
	unsigned int container_count;
	bool holds; /* containers answer when that is false again */
	/* May be NULL: looks at what a container is to be. */
	void (*made)(const struct container_options *options);
	struct health_config health; /* of the next container */

	/* The mesh. */
	enum mesh_way way;
	bool lacks_names;
	const char *problem;
	const Fl__MeshUpdate *mesh;
	uint32_t service_port; /* TCP, of a service on all nodes */

	/* Images: "NAME" and what the store says of it; NULL: not here. */
	const char *images[4][2];
	struct image_job_callbacks job; /* of the last one that was begun */

	bool sends; /* the kernel still sends what tasks said last */

	/* The firewall, and whether the node forwards. */
	struct firewall_plan plan; /* what is to be done of it */
	struct firewall_want want; /* asked last */
	struct command *nft;       /* that runs */
	bool names_allowed;        /* what is allowed is noted one by one */
	int watches[2][2];         /* pipes: somebody changes rules, or forwarding */
	bool news;                 /* what came by them matters */
	bool is_router;
};
extern struct bed bed;

int bed_open(void **state);
int bed_close(void **state);
#define BED_TEST(name) cmocka_unit_test_setup_teardown(name, bed_open, bed_close)

/* Assertions fail with the line of the test. Both are empty afterwards. */
#define bed_asked(expected)                                                                        \
	do {                                                                                       \
		assert_string_equal(bed.asked, expected);                                          \
		bed.asked[0] = '\0';                                                               \
	} while (0)
/* Whether that was among it. */
bool bed_has(const char *part);
void bed_forget(void); /* what was asked */
__attribute__((format(printf, 1, 2))) void bed_note(const char *format, ...);

/* From now on, whenever that is noted ("create", "network t1"): by the beginning of the note. 0: no more. */
void bed_fail(const char *note, int rc);

/* For worker_events.happened: "event container start t1 image=app". */
void bed_happened(void *context, const char *type, const char *action, const char *id,
		  const char *const *attributes);

void bed_run(void);
void bed_pass(uint64_t ms);

struct task *bed_task(const char *id);
/* docker run: `bed.order.own` is its part. What its user hears is noted: "done 0". */
struct task *bed_own(const char *id);
void bed_done(void *context, int rc, const struct error *error);
void bed_port(uint32_t target, uint32_t published, Fl__PortConfig__PublishMode mode,
	      Fl__PortConfig__Protocol protocol);
#define BED_INGRESS FL__PORT_CONFIG__PUBLISH_MODE__INGRESS
#define BED_HOST    FL__PORT_CONFIG__PUBLISH_MODE__HOST
#define BED_TCP     FL__PORT_CONFIG__PROTOCOL__TCP
#define BED_UDP     FL__PORT_CONFIG__PROTOCOL__UDP
/* Its place on a network, "10.0.1.3/24". */
void bed_attach(const char *network, const char *address);
/* kind: "ingress", "overlay", "internal", "host" or "null"; subnet may be NULL. */
void bed_network(const char *id, const char *kind, uint32_t vni, const char *subnet,
		 const char *gateway);

/* One that is there without having been made: another agent's. */
struct container *bed_container(const char *id, enum container_state state);
void bed_health(struct container *container, enum health_state state);
void bed_exit(struct container *container, int code);
/* nft has ended. */
void bed_nft(int exit_code, const char *output);
/* Of a pull or a refresh that was begun. */
void bed_pulled(int rc, const char *error);

/* -- among the bed's own files -- */
/* Notes it; what it is to answer. */
__attribute__((format(printf, 1, 2))) int bed_ask(const char *format, ...);
int bed_failure(const char *note);
int bed_ask_or_say(int rc, struct error *error);
bool bed_answer_one(void); /* a container does what it was asked */
#endif
