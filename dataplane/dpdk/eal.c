// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/eal.h"

#include <errno.h>
#include <rte_dev.h>
#include <rte_devargs.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_version.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/dpdk/devargs.h"
#include "dataplane/dpdk/device.h"
#include "dataplane/dpdk/pool.h"
#include "dataplane/dpdk/worker.h"

enum {
	ARGUMENTS_MAX = 64,
	ABI = RTE_VER_YEAR + (RTE_VER_MONTH == 11), /* each November's release begins one */
};

static int no_driver(const char *arguments, struct error *error)
{
	char text[sizeof(error->message)];

	devargs_explain(arguments, "/sys", ABI, text, sizeof(text));
	return error_set(error, -ENODEV, "%s", text);
}

static int not_started(const struct dpdk_options *o, uint32_t memory_mib, struct error *error)
{
	const int err = rte_errno;

	if (o->huge && (err == EACCES || err == ENOMEM))
		return error_set(error, -err,
				 "--huge needs %u MiB of free hugepages; add %u pages of 2 MiB to the "
				 "sysctl vm.nr_hugepages",
				 memory_mib, (memory_mib + 1) / 2);
	if (o->device && devargs_is_pci(o->device) && (err == ENODEV || err == ENOTSUP))
		return no_driver(o->device, error);
	return error_set(error, -EIO, "EAL does not start with %u MiB: %s", memory_mib, rte_strerror(err));
}

int eal_start(const struct dpdk_options *o, const struct core *cpu, uint32_t count, uint32_t memory_mib, struct error *error)
{
	static char lcores[1024], memory[16], more[1024]; /* EAL keeps pointers into them */
	/* One forwarder runs on a host, and it takes over the files of a dead one. */
	char *arguments[ARGUMENTS_MAX] = {(char *)"fairlead-dpdk",
					  (char *)"--lcores",
					  lcores,
					  (char *)"--main-lcore=0",
					  (char *)"-m",
					  memory,
					  (char *)"--file-prefix=fairlead",
					  (char *)(o->huge ? "--in-memory" : "--no-huge")};
	int n = 0;
	int length = snprintf(lcores, sizeof(lcores), "0@(0-%ld)", sysconf(_SC_NPROCESSORS_CONF) - 1);

	for (uint32_t i = 0; i < count; i++)
		length += snprintf(lcores + length, sizeof(lcores) - (size_t)length, ",%u@%u", i + 1, cpu[i].cpu);
	snprintf(memory, sizeof(memory), "%u", memory_mib);
	while (arguments[n])
		n++;
	/* A NIC is named now, because its kernel driver decides how EAL addresses memory. */
	if (o->device && devargs_is_pci(o->device)) {
		arguments[n++] = (char *)"--allow";
		arguments[n++] = (char *)o->device;
	} else {
		arguments[n++] = (char *)"--no-pci";
	}
	if (snprintf(more, sizeof(more), "%s", o->eal ? o->eal : "") >= (int)sizeof(more))
		return error_set(error, -E2BIG, "--eal is too long");
	for (char *word = strtok(more, " "); word; word = strtok(NULL, " ")) {
		if (n == ARGUMENTS_MAX - 1)
			return error_set(error, -E2BIG, "--eal has too many arguments");
		arguments[n++] = word;
	}
	if (rte_eal_init(n, arguments) < 0)
		return not_started(o, memory_mib, error);
	if (!pool_has_driver())
		return error_set(error, -ENODEV,
				 "DPDK's driver mempool_ring is missing; install the package "
				 "librte-mempool-ring%d",
				 ABI);
	return 0;
}

int eal_plug(const char *arguments, uint16_t *port, struct error *error)
{
	struct rte_devargs parsed = {0};
	uint16_t found;

	if (!devargs_is_pci(arguments)) {
		if (rte_devargs_parse(&parsed, arguments))
			return no_driver(arguments, error);
		free(parsed.data);
		if (rte_dev_probe(arguments))
			return error_set(error, -EINVAL, "%s: the driver refuses these arguments", arguments);
	}
	found = device_find(arguments);
	if (found == WORKER_NO_PORT)
		return no_driver(arguments, error);
	*port = found;
	return 0;
}
