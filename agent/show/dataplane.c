// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead dataplane show`: what really runs on the uplink, and why. */
#include <inttypes.h>

#include "agent/show/show.h"
#include "dataplane/ipsec.h"
#include "dataplane/machine/uplink.h"
#include "dataplane/status.h"

struct running {
	char uplink[IF_NAMESIZE];
	struct uplink nic;
	struct dp_status status;
	struct hook_counters hooks;
	struct dp_encryption_status encryption;
	bool has_hooks, has_dpdk, encrypts;
	char ipsec[DP_IPSEC_TEXT_MAX]; /* empty: no policy applies */
	struct dp_dpdk dpdk;
};

const char *show_uplink_name(const struct show *s, char name[IF_NAMESIZE])
{
	if (!if_indextoname(s->tables->config->uplink_ifindex, name))
		snprintf(name, IF_NAMESIZE, "(gone)");
	return name;
}

const char *show_uplink_mode(const struct show *s)
{
	return s->tables->config->flags & (LB_CONFIG_TC_ALONE | LB_CONFIG_NEEDS_KERNEL) ? "tc" : "xdp";
}

static const char *or_null(const char *text)
{
	return *text ? text : NULL;
}

static json_t *lcores_json(const struct dp_dpdk *d)
{
	json_t *all = json_array();

	for (uint32_t i = 0; i < d->lcore_count; i++) {
		const struct dp_dpdk_lcore *l = &d->lcores[i];

		json_array_append_new(all, json_pack("{s:i, s:I, s:I, s:I}", "cpu", (int)l->cpu, "received", l->received, "sent",
						     l->sent, "handed_over", l->handed_over));
	}
	return all;
}

static json_t *dpdk_json(const struct dp_dpdk *d)
{
	return json_pack("{s:i, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "pid", d->pid, "description", d->description,
			 "uptime_seconds", d->uptime_s, "received", d->received, "sent", d->sent, "to_kernel", d->to_kernel,
			 "waited", d->waited, "lost", d->lost, "lcores", lcores_json(d));
}

static json_t *encryption_json(const struct show *s, const struct dp_encryption_status *e)
{
	const uint32_t newest = dp_keys_newest(&e->keys), older = e->keys.slot[dp_key_slot(newest + 1)].epoch;
	json_t *keys = json_array();

	if (older)
		json_array_append_new(keys, json_integer(older));
	if (newest)
		json_array_append_new(keys, json_integer(newest));
	return json_pack("{s:o, s:i, s:i, s:[i, i], s:b, s:s?}", "keys", keys, "peers", (int)e->peers, "peers_on_old_key",
			 (int)e->peers_on_old_key, "ports", dp_encryption_port((uint16_t)e->vxlan_port, 0),
			 dp_encryption_port((uint16_t)e->vxlan_port, 1), "ingress",
			 s->tables->config->flags & LB_CONFIG_ENCRYPTED_INGRESS, "problem", or_null(e->problem));
}

static void print_encryption(const struct show *s, const struct dp_encryption_status *e)
{
	if (dp_keys_newest(&e->keys))
		printf("WireGuard  key %u, UDP ports %u and %u, peers: %u (%u on the old key)%s\n", dp_keys_newest(&e->keys),
		       dp_encryption_port((uint16_t)e->vxlan_port, 0), dp_encryption_port((uint16_t)e->vxlan_port, 1), e->peers,
		       e->peers_on_old_key,
		       s->tables->config->flags & LB_CONFIG_ENCRYPTED_INGRESS ? "; also for published ports" : "");
	if (*e->problem)
		printf("WireGuard  %s\n", e->problem);
}

static json_t *running_json(const struct show *s, const struct running *r)
{
	const struct self_test_result *test = &r->status.self_test;
	const bool is_dpdk = r->has_dpdk && !*r->ipsec && !(s->tables->config->flags & LB_CONFIG_NEEDS_KERNEL);
	json_t *all = json_pack("{s:s, s:s, s:s, s:o}", "driver", r->has_dpdk ? "dpdk" : "xdp", "uplink", r->uplink, "uplink_mode",
				show_uplink_mode(s), "dpdk", r->has_dpdk ? dpdk_json(&r->dpdk) : json_null());

	json_object_set_new(all, "mode", json_string(is_dpdk ? "dpdk" : show_uplink_mode(s)));
	json_object_set_new(all, "reason", json_pack("s?", or_null(r->status.reason)));
	json_object_set_new(all, "dpdk_error", json_pack("s?", or_null(r->dpdk.down)));
	json_object_set_new(all, "nic_driver", json_pack("s?", or_null(r->nic.driver)));
	json_object_set_new(all, "self_test",
			    json_pack("{s:s, s:s?}", "result", self_test_name(test->outcome), "detail", or_null(test->detail)));
	json_object_set_new(all, "behind_xdp",
			    r->has_hooks ? json_pack("{s:I, s:I}", "taken_over", (json_int_t)r->hooks.taken_over, "decided",
						     (json_int_t)r->hooks.decided)
					 : json_null());
	json_object_set_new(all, "ipsec", json_pack("s?", or_null(r->ipsec)));
	json_object_set_new(all, "encryption", r->encrypts ? encryption_json(s, &r->encryption) : json_null());
	return all;
}

static void print_self_test(const struct self_test_result *test)
{
	static const char *const words[SELF_TEST_OUTCOMES] = {
	    [SELF_TEST_NOT_RUN] = "not run (fairlead doctor runs it)",
	    [SELF_TEST_RUNNING] = "running",
	    [SELF_TEST_PASSED] = "passed",
	    [SELF_TEST_XDP_FAILED] = "XDP failed, tc passed",
	    [SELF_TEST_FAILED] = "failed",
	};

	printf("self-test  %s%s%s\n", words[test->outcome < SELF_TEST_OUTCOMES ? test->outcome : 0], *test->detail ? ": " : "",
	       test->detail);
}

static void print_dpdk(const struct dp_dpdk *d)
{
	printf("forwarder  fairlead-dpdk, pid %d, up %" PRIu64 " s: %s\n", d->pid, d->uptime_s, d->description);
	printf("frames     %" PRIu64 " received, %" PRIu64 " sent, %" PRIu64 " to the kernel, %" PRIu64
	       " waited for a next hop, %" PRIu64 " lost\n",
	       d->received, d->sent, d->to_kernel, d->waited, d->lost);
	for (uint32_t i = 0; d->lcore_count > 1 && i < d->lcore_count; i++)
		printf("CPU %-6u %" PRIu64 " received, %" PRIu64 " sent, %" PRIu64 " handed to other CPUs\n", d->lcores[i].cpu,
		       d->lcores[i].received, d->lcores[i].sent, d->lcores[i].handed_over);
}

int show_dataplane(const struct show *s)
{
	struct running r = {0};
	struct lb_ipsec ipsec;

	r.has_dpdk = dp_view_dpdk(s->view, &r.dpdk);
	dp_view_status(s->view, &r.status);
	r.has_hooks = dp_view_hooks(s->view, &r.hooks);
	if (dp_view_ipsec(s->view, &ipsec))
		dp_ipsec_describe(&ipsec, r.ipsec);
	r.encrypts = dp_view_encryption(s->view, &r.encryption);
	uplink_follow(show_uplink_name(s, r.uplink), &r.nic);
	if (s->json)
		return show_json(running_json(s, &r));
	printf("driver     %s\n", r.has_dpdk ? "dpdk" : "xdp");
	if (s->tables->config->uplink_ifindex)
		printf("uplink     %s, %s, MTU %u\n", r.uplink, show_uplink_mode(s), s->tables->config->uplink_mtu);
	else /* a dedicated device's forwarder runs outside a cluster too */
		puts("uplink     passes all traffic to the kernel, because this node has no mesh yet");
	if (*r.status.reason)
		printf("why tc     %s\n", r.status.reason);
	if (*r.ipsec)
		printf("IPsec      %s\n", r.ipsec);
	print_encryption(s, &r.encryption);
	if (*r.nic.driver)
		printf("NIC driver %s\n", r.nic.driver);
	print_self_test(&r.status.self_test);
	if (r.has_hooks && !(s->tables->config->flags & LB_CONFIG_TC_ALONE))
		printf("behind XDP tc took over %" PRIu64 " packets for tasks, and decided %" PRIu64 " itself\n",
		       r.hooks.taken_over, r.hooks.decided);
	if (r.has_dpdk)
		print_dpdk(&r.dpdk);
	else if (*r.dpdk.down)
		printf("forwarder  %s\n", r.dpdk.down);
	return 0;
}
