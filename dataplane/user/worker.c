// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/user/worker.h"

#include <sys/mman.h>

#include "dataplane/table_memory.h"
#include "dataplane/user/rcu.h"

static size_t size_of_worker(const struct user *u)
{
	return sizeof(struct fairlead_worker) + sizeof(struct dpdk_counters) +
	       u->layout.backend_count * sizeof(struct lb_backend_counters);
}

struct fairlead_worker *user_worker_open(struct dataplane *dp)
{
	struct user *u = user_of(dp);
	struct fairlead_worker *worker;

	urcu_bp_register_thread(); /* else this thread's first burst would do it, under a mutex */
	USER_FOR_EACH_WORKER (u, closed)
		if (!__atomic_exchange_n(&closed->open, true, __ATOMIC_ACQUIRE))
			return closed;
	worker = table_memory_map(size_of_worker(u));
	if (!worker)
		return NULL;
	worker->open = true;
	worker->search.redirects = u->redirects;
	worker->forwarder.user = u;
	worker->forwarder.env = (struct lb_env){
	    .counters = user_worker_counters(worker), .fragments = u->fragments, .floods = u->floods, .search = &worker->search};
	worker->forwarder.env.other_reasons = &worker->other_reasons;
	worker->forwarder.env.outcomes = worker->outcomes;
	worker->next = __atomic_load_n(&u->workers, __ATOMIC_RELAXED);
	while (!__atomic_compare_exchange_n(&u->workers, &worker->next, worker, true, __ATOMIC_ACQ_REL, __ATOMIC_RELAXED))
		continue;
	return worker;
}

void fairlead_worker_close(struct fairlead_worker *worker)
{
	if (worker)
		__atomic_store_n(&worker->open, false, __ATOMIC_RELEASE);
}

void user_workers_free(struct user *u)
{
	while (u->workers) {
		struct fairlead_worker *worker = u->workers;

		u->workers = worker->next;
		munmap(worker, size_of_worker(u));
	}
}
