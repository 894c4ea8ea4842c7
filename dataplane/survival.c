// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/survival.h"

#include <limits.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/dataplane.h"
#include "dataplane/status.h"

#define RECORD "survival"

enum { LIFE_MS = 10000 }; /* an apply delays the next record */

static const struct {
	const char *name, *text; /* the text follows the peer or the number of flows, if there is one */
} reasons[] = {
    [DP_SURVIVAL_NO_SERVERS] = {"no_servers", "it has no servers"},
    [DP_SURVIVAL_ALONE] = {"alone", "it is the only balancer"},
    [DP_SURVIVAL_CONFIGURATION] = {"configuration", ""},
    [DP_SURVIVAL_NO_DAEMON] = {"no_daemon", "no daemon copies its new flows; restart the daemon"},
    [DP_SURVIVAL_NO_COPIES] = {"no_copies",
			       "no peer has its latest flows; start the peers, open the TCP port of the copies, and check the MTU"},
    [DP_SURVIVAL_DROPPED_COPIES] = {"dropped_copies", " drops copies of its flows; give all nodes the same file and limits"},
    [DP_SURVIVAL_PEER_CUT_OFF] = {"peer_cut_off", " has its flows, but loses frames on the link of an address; repair that link"},
    [DP_SURVIVAL_PEER_BEHIND] =
	{"peer_behind", " has its flows, but an older configuration; let it reach the managers, and run `fairlead doctor` there"},
    [DP_SURVIVAL_PEER_UNSERVED] =
	{"peer_unserved", " has its flows, but lacks a link, a default route or some servers; run `fairlead doctor` there"},
    [DP_SURVIVAL_OLD_FLOWS] =
	{"old_flows",
	 " of its flows use an earlier source, which may not move; wait until they have ended, or reconnect their clients"},
    [DP_SURVIVAL_ASSURED] = {"assured", " has its flows and can serve them"},
};

struct dp_survival dp_survival_read(const char *pin_dir)
{
	struct dp_survival survival;
	bool is_stale;

	dp_record_read(pin_dir ?: DP_PIN_DIR, RECORD, &survival, sizeof(survival));
	if (survival.reason > DP_SURVIVAL_ASSURED)
		return (struct dp_survival){0};
	is_stale = !survival.written_ms || dp_now_ms() > survival.written_ms + LIFE_MS;
	if (survival.needs_copies && is_stale)
		return (struct dp_survival){.reason = DP_SURVIVAL_NO_DAEMON};
	return survival;
}

const char *dp_survival_name(enum dp_survival_reason reason)
{
	return reasons[reason].name;
}

struct dp_survival_text dp_survival_text(const struct dp_survival *survival)
{
	const bool survives = survival->reason == DP_SURVIVAL_ASSURED;
	const char *why = reasons[survival->reason].text;
	char subject[sizeof("node ") + sizeof(struct ip_address_text)] = "";
	char service[sizeof("service : ") + sizeof(survival->service)] = "";
	struct dp_survival_text made;

	if (*survival->service)
		snprintf(service, sizeof(service), "service %s: ", survival->service);
	if (survival->reason == DP_SURVIVAL_CONFIGURATION)
		why = survival->gap;
	else if (survives && !survival->needs_copies)
		why = "a balancer with the same key adopts them by their hash";
	else if (survival->reason == DP_SURVIVAL_OLD_FLOWS)
		snprintf(subject, sizeof(subject), "%u", survival->old_flows);
	else if (ip_address_is_set(survival->peer))
		snprintf(subject, sizeof(subject), "node %s", ip_address_text(survival->peer).text);
	snprintf(made.text, sizeof(made.text), "connections would %s the loss of this node: %s%s%s",
		 survives ? "survive" : "not survive", service, subject, why);
	return made;
}

void dp_survival_write(const char *pin_dir, const struct dp_survival *survival)
{
	char path[PATH_MAX];

	if (survival->reason != DP_SURVIVAL_NO_SERVERS) {
		(void)dp_record_write(pin_dir, RECORD, survival, sizeof(*survival));
		return;
	}
	snprintf(path, sizeof(path), "%s/" RECORD, pin_dir);
	unlink(path);
}
