// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dns_port.h"
#include "dataplane/kernel/load/verifier.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <limits.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bpf/dns_tables.h"
#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/sockets.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/overlay/dns_names.h"
#include "dataplane/machine/netlink_client.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/dns.skel.h"
#pragma GCC diagnostic pop

enum {
	LOOPBACK = 1,    /* the first interface of each namespace */
	TC_HANDLE = 0xd, /* ours among the filters there */
	TC_PRIORITY = 0xd,
	CLASS_MAJOR = 1 << 16,
};

_Static_assert(DP_DNS_ADDRESS == FL_DNS_RESOLVER, "the agent listens where the program looks");

static const char *const kept[] = {"fl_dns_tasks", "fl_dns_names", "fl_dns_counts"};
enum { KEPT = sizeof(kept) / sizeof(kept[0]) };

/* A number of fl_dns_tasks, and whose it is. */
struct asker {
	uint64_t cookie;
	uint32_t number;
	bool here; /* added since dp_dns_open; else left by an earlier daemon */
};

struct dp_dns {
	pthread_mutex_t lock;
	struct fl_dns *bpf;
	struct asker *askers; /* sorted by number */
	uint32_t count, size;
};

/* -- tables and program ----------------------------------------------------------------------- */
static int pin_path(char path[PATH_MAX], const char *pin_dir, const char *name)
{
	return snprintf(path, PATH_MAX, "%s/dns%s%s", pin_dir ? pin_dir : DP_PIN_DIR,
			*name ? "/" : "", name) >= PATH_MAX
		   ? -ENAMETOOLONG
		   : 0;
}

static int load(const char *pin_dir, struct fl_dns **out)
{
	struct fl_dns *bpf = fl_dns__open();
	char path[PATH_MAX];
	int err = bpf ? 0 : -errno;

	for (int i = 0; i < KEPT && !err; i++) {
		err = pin_path(path, pin_dir, kept[i]);
		if (!err)
			err = bpf_map__set_pin_path(bpf_object__find_map_by_name(bpf->obj, kept[i]),
						    path);
	}
	if (!err)
		err = verifier_load(bpf->obj, pin_dir);
	if (err) {
		fl_dns__destroy(bpf);
		return err;
	}
	*out = bpf;
	return 0;
}

/* Before askers[at]. */
static int insert(struct dp_dns *dns, uint32_t at, const struct asker *asker)
{
	if (dns->count == dns->size) {
		const uint32_t size = dns->size ? dns->size * 2 : 64;
		struct asker *larger = reallocarray(dns->askers, size, sizeof(*larger));

		if (!larger)
			return -ENOMEM;
		dns->askers = larger;
		dns->size = size;
	}
	memmove(&dns->askers[at + 1], &dns->askers[at], (dns->count - at) * sizeof(*asker));
	dns->askers[at] = *asker;
	dns->count++;
	return 0;
}

static int compare(const void *a, const void *b)
{
	const struct asker *left = a, *right = b;

	return left->number < right->number ? -1 : left->number > right->number;
}

/* Whom an earlier daemon has left. */
static int read_askers(struct dp_dns *dns)
{
	const int map = bpf_map__fd(dns->bpf->maps.fl_dns_tasks);
	uint32_t number;
	int err = 0;

	for (int end = bpf_map_get_next_key(map, NULL, &number); !end && !err;
	     end = bpf_map_get_next_key(map, &number, &number)) {
		struct fl_dns_task task;

		if (!bpf_map_lookup_elem(map, &number, &task))
			err = insert(dns, dns->count,
				     &(struct asker){.cookie = task.cookie, .number = number});
	}
	if (dns->count)
		qsort(dns->askers, dns->count, sizeof(*dns->askers), compare);
	return err;
}

static int open_tables(struct dp_dns *dns, const char *pin_dir, struct error *error)
{
	int err = pins_make_folder(pin_dir, "dns", error);

	if (err)
		return err;
	err = load(pin_dir, &dns->bpf);
	if (err == -EINVAL) { /* tables of another version: tasks are added to new ones */
		dp_dns_detach(pin_dir);
		err = pins_make_folder(pin_dir, "dns", error);
		err = err ? err : load(pin_dir, &dns->bpf);
	}
	if (!err)
		err = read_askers(dns);
	return err ? error_set(error, err, "the kernel refuses the program for tasks' name server: %s", verifier_strerror(err)) : 0;
}

int dp_dns_open(const char *pin_dir, struct dp_dns **out, struct error *error)
{
	struct dp_dns *dns = calloc(1, sizeof(*dns));
	int err;

	if (!dns)
		return error_set(error, -ENOMEM, "out of memory");
	pthread_mutex_init(&dns->lock, NULL);
	err = open_tables(dns, pin_dir ? pin_dir : DP_PIN_DIR, error);
	if (err)
		dp_dns_close(dns);
	else
		*out = dns;
	return err;
}

int dns_names_map(const struct dp_dns *dns)
{
	return bpf_map__fd(dns->bpf->maps.fl_dns_names);
}

void dp_dns_close(struct dp_dns *dns)
{
	if (!dns)
		return;
	fl_dns__destroy(dns->bpf);
	pthread_mutex_destroy(&dns->lock);
	free(dns->askers);
	free(dns);
}

struct dp_dns_counters dp_dns_read_counters(const char *pin_dir)
{
	struct dp_dns_counters sum = {0};
	const int cpus = libbpf_num_possible_cpus();
	const uint32_t only = 0;
	struct fl_dns_counts *counts = cpus > 0 ? calloc((size_t)cpus, sizeof(*counts)) : NULL;
	char path[PATH_MAX];
	const int map =
	    counts && !pin_path(path, pin_dir, "fl_dns_counts") ? bpf_obj_get(path) : -1;

	if (map >= 0 && !bpf_map_lookup_elem(map, &only, counts))
		for (int cpu = 0; cpu < cpus; cpu++) {
			sum.addresses += counts[cpu].addresses;
			sum.no_data += counts[cpu].no_data;
		}
	if (map >= 0)
		close(map);
	free(counts);
	return sum;
}

void dp_dns_detach(const char *pin_dir)
{
	char path[PATH_MAX];

	for (int i = 0; i < KEPT; i++)
		if (!pin_path(path, pin_dir, kept[i]))
			unlink(path);
	if (!pin_path(path, pin_dir, ""))
		rmdir(path);
}

/* -- the filter at the loopback interface -------------------------------------------------------
 */
static struct tcmsg *begin(char *bytes, uint16_t type, uint16_t flags, const char *kind)
{
	struct nlmsghdr *message = mnl_nlmsg_put_header(bytes);
	struct tcmsg *tc;

	message->nlmsg_type = type;
	message->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | flags);
	tc = mnl_nlmsg_put_extra_header(message, sizeof(*tc));
	tc->tcm_ifindex = LOOPBACK;
	mnl_attr_put_strz(message, TCA_KIND, kind);
	return tc;
}

static int add_filter(struct netlink_client *netlink, int program, uint32_t number)
{
	char bytes[512] __attribute__((aligned(8)));
	struct nlmsghdr *message = (void *)bytes;
	struct nlattr *options;
	struct tcmsg *tc = begin(bytes, RTM_NEWQDISC, NLM_F_EXCL, "clsact");
	int err;

	tc->tcm_parent = TC_H_CLSACT;
	tc->tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0);
	err = netlink_client_request(netlink, message, NULL, NULL);
	if (err && err != -EEXIST)
		return err;
	tc = begin(bytes, RTM_NEWTFILTER, NLM_F_REPLACE, "bpf");
	tc->tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_EGRESS);
	tc->tcm_handle = TC_HANDLE;
	tc->tcm_info = TC_H_MAKE(TC_PRIORITY << 16, htons(ETH_P_IP));
	options = mnl_attr_nest_start(message, TCA_OPTIONS);
	mnl_attr_put_u32(message, TCA_BPF_FD, (uint32_t)program);
	mnl_attr_put_strz(message, TCA_BPF_NAME, "fl_dns");
	mnl_attr_put_u32(message, TCA_BPF_CLASSID, CLASS_MAJOR | number);
	mnl_attr_put_u32(message, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
	mnl_attr_nest_end(message, options);
	return netlink_client_request(netlink, message, NULL, NULL);
}

/* In the namespace that the thread is in. */
static int attach(int program, uint32_t number)
{
	struct netlink_client netlink;
	int err = netlink_client_open(&netlink, NETLINK_ROUTE, NETLINK_TIMEOUT_S);

	if (!err)
		err = add_filter(&netlink, program, number);
	netlink_client_close(&netlink);
	return err;
}

/* -- who asks --------------------------------------------------------------------------------- */
static struct asker *find(struct dp_dns *dns, uint64_t cookie)
{
	for (uint32_t i = 0; i < dns->count; i++)
		if (dns->askers[i].cookie == cookie)
			return &dns->askers[i];
	return NULL;
}

/* The lowest free number; where there is none, that of a task that ended while no daemon ran. */
static int take_number(struct dp_dns *dns, uint64_t cookie, struct asker **out)
{
	struct asker asker = {.cookie = cookie, .number = 1};
	uint32_t at = 0;
	int err;

	while (at < dns->count && dns->askers[at].number == asker.number) {
		at++;
		asker.number++;
	}
	if (asker.number > FL_DNS_TASKS) {
		for (at = 0; at < dns->count && dns->askers[at].here; at++)
			;
		if (at == dns->count)
			return -ENOSPC;
		dns->askers[at].cookie = cookie;
	} else {
		err = insert(dns, at, &asker);
		if (err)
			return err;
	}
	*out = &dns->askers[at];
	return 0;
}

static int add(struct dp_dns *dns, const struct dp_dns_task *task, uint64_t cookie)
{
	struct fl_dns_task entry = {.cookie = cookie, .port_be = htons(task->port)};
	struct asker *asker = find(dns, cookie);
	int err = asker ? 0 : take_number(dns, cookie, &asker);

	if (err)
		return err;
	asker->here = true;
	for (uint32_t i = 0; i < task->vni_count && i < FL_DNS_NETWORKS; i++)
		entry.vnis[entry.vni_count++] = task->vnis[i];
	if (bpf_map_update_elem(bpf_map__fd(dns->bpf->maps.fl_dns_tasks), &asker->number, &entry,
				BPF_ANY))
		return -errno;
	return attach(bpf_program__fd(dns->bpf->progs.fl_dns), asker->number);
}

int dp_dns_add(struct dp_dns *dns, const struct dp_dns_task *task, uint64_t *cookie,
	       struct error *error)
{
	uint64_t own = 0;
	int err = sockets_namespace(&own);

	if (!err) {
		pthread_mutex_lock(&dns->lock);
		err = add(dns, task, own);
		pthread_mutex_unlock(&dns->lock);
	}
	if (err) {
		if (own)
			dp_dns_remove(dns, own);
		return error_set(error, err,
				 "cannot lead the task's port 53 to its name server: %s",
				 strerror(-err));
	}
	*cookie = own;
	return 0;
}

void dp_dns_remove(struct dp_dns *dns, uint64_t cookie)
{
	struct asker *asker;

	pthread_mutex_lock(&dns->lock);
	asker = find(dns, cookie);
	if (asker) {
		bpf_map_delete_elem(bpf_map__fd(dns->bpf->maps.fl_dns_tasks), &asker->number);
		dns->count--;
		memmove(asker, asker + 1,
			(size_t)(&dns->askers[dns->count] - asker) * sizeof(*asker));
	}
	pthread_mutex_unlock(&dns->lock);
}
