// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/capabilities.h"
#include "dataplane/self_test.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dataplane/kernel/xdp.h"
#include "dataplane/self_test/bed.h"

enum { LIMIT_S = 300 }; /* the verifier needs a minute on an emulated CPU */

const char *self_test_name(uint32_t outcome)
{
	static const char *const names[SELF_TEST_OUTCOMES] = {"not_run", "running", "passed", "xdp_failed", "failed"};

	return names[outcome < SELF_TEST_OUTCOMES ? outcome : SELF_TEST_NOT_RUN];
}

bool self_test_is_enabled(void)
{
	const char *value = getenv("FAIRLEAD_SELF_TEST");

	return !value || strcmp(value, "off");
}

static struct self_test_result result_of(enum self_test_outcome outcome, const char *detail)
{
	struct self_test_result result = {.outcome = outcome};

	snprintf(result.detail, sizeof(result.detail), "%.*s", (int)sizeof(result.detail) - 1, detail);
	return result;
}

static int publish(struct dataplane *dp, const struct bed *bed, struct error *error)
{
	const struct in_addr node = {htonl(BED_NODE)}, peer = {htonl(BED_CLIENT)};
	const struct lb_via vias[] = {{node.s_addr, node.s_addr}, {peer.s_addr, peer.s_addr}};
	const struct dp_port ports[] = {{.protocol = IPPROTO_TCP, .published = BED_PUBLISHED, .target = BED_TARGET},
					{.protocol = IPPROTO_UDP, .published = BED_PUBLISHED, .target = BED_TARGET}};
	struct dp_backend task = {.address = {htonl(BED_TASK)},
				  .weight = 1,
				  .vtep = node,
				  .local = true,
				  .interface = BED_TASK_LINK,
				  .gateway = {htonl(BED_GATEWAY)}};
	const struct dp_service service = {
	    .name = "self-test", .ports = ports, .port_count = 2, .backends = &task, .backend_count = 1};
	const struct dp_mesh mesh = {.vtep = node,
				     .addresses = &node,
				     .address_count = 1,
				     .vias = vias,
				     .via_count = 2,
				     .peers = &peer,
				     .peer_count = 1,
				     .vni = BED_VNI,
				     .vxlan_port = BED_VXLAN_PORT,
				     .services = &service,
				     .service_count = 1};
	struct dp_applied applied;

	memcpy(task.mac, bed->task_mac, sizeof(task.mac));
	return xdp_apply(dp, &mesh, &applied, error);
}

/* -ETIMEDOUT: the programs ran and lost a packet. Another error: they did not run. */
static int try_mode(const struct bed *bed, enum dp_uplink_mode mode, struct error *error)
{
	const struct dp_options options = {
	    .uplink = BED_UPLINK, .uplink_mode = mode, .grows = true, .flows = 1024, .slots = 1 << 18, .backends = 64};
	struct dataplane *dp;
	int err = xdp_open_with(&options, &(struct xdp_hooks){.single_thread = true}, &dp, error);

	if (err)
		return err;
	if (mode == DP_UPLINK_XDP && dp->mode == XDP_ATTACH_NONE)
		err = error_set(error, -EOPNOTSUPP, "cannot attach XDP to a veth: %.300s", dp->reason);
	err = err ? err : publish(dp, bed, error);
	err = err ? err : bed_exchange(bed, error);
	dataplane_xdp.close(dp);
	return err;
}

/* XDP has failed only if tc passes in the same bed: otherwise tc would be no cure. */
static struct self_test_result run(bool xdp)
{
	struct error first = {0}, second = {0};
	struct bed bed;
	int err = bed_make(&bed, &first);

	err = err ? err : try_mode(&bed, xdp ? DP_UPLINK_XDP : DP_UPLINK_TC, &first);
	if (!err)
		return result_of(SELF_TEST_PASSED, "");
	if (err != -ETIMEDOUT)
		return result_of(SELF_TEST_NOT_RUN, first.message);
	if (xdp && !try_mode(&bed, DP_UPLINK_TC, &second))
		return result_of(SELF_TEST_XDP_FAILED, first.message);
	return result_of(SELF_TEST_FAILED, first.message);
}

/* The child keeps none of the parent's sockets, locks and signal handlers. */
__attribute__((noreturn)) static void be_child(int out, bool xdp)
{
	enum { RESULT_FD = 3 };
	struct self_test_result result;
	sigset_t none;

	if (dup2(out, RESULT_FD) < 0 || close_range(RESULT_FD + 1, ~0U, 0))
		_exit(1);
	for (int number = 1; number < SIGRTMIN; number++)
		signal(number, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	prctl(PR_SET_NAME, "fl-self-test");
	alarm(LIMIT_S);
	result = run(xdp);
	_exit(write(RESULT_FD, &result, sizeof(result)) != sizeof(result));
}

void self_test_begin(struct self_test *test, bool xdp, struct self_test_result *result)
{
	int ends[2];
	pid_t pid;

	if (!capabilities_have(CAPABILITY(SYS_ADMIN))) {
		*result =
		    result_of(SELF_TEST_NOT_RUN, "its namespaces need CAP_SYS_ADMIN; `doctor` runs it for an unconfined root");
		return;
	}
	if (pipe2(ends, O_CLOEXEC)) {
		*result = result_of(SELF_TEST_NOT_RUN, strerror(errno));
		return;
	}
	pid = fork();
	if (!pid)
		be_child(ends[1], xdp);
	*result = pid < 0 ? result_of(SELF_TEST_NOT_RUN, strerror(errno)) : result_of(SELF_TEST_RUNNING, "");
	close(ends[1]);
	if (pid < 0)
		close(ends[0]);
	else
		*test = (struct self_test){.pid = pid, .fd = ends[0]};
}

static void reap(struct self_test *test)
{
	while (waitpid(test->pid, NULL, 0) < 0 && errno == EINTR)
		;
	close(test->fd);
	test->pid = 0;
}

bool self_test_end(struct self_test *test, bool wait, struct self_test_result *result)
{
	/* Without events, poll waits for the pipe's other end to close, which the child's exit does. */
	struct pollfd ended = {.fd = test->fd};

	if (!test->pid)
		return false;
	while (poll(&ended, 1, wait ? -1 : 0) != 1)
		if (!wait)
			return false;
	if (read(test->fd, result, sizeof(*result)) != sizeof(*result))
		*result = result_of(SELF_TEST_NOT_RUN, "its process ended without a result");
	reap(test);
	return true;
}

void self_test_cancel(struct self_test *test)
{
	if (!test->pid)
		return;
	kill(test->pid, SIGKILL);
	reap(test);
}
