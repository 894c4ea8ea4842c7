// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/devargs.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { VENDOR_MELLANOX = 0x15b3 }; /* its DPDK drivers work through the kernel's */

static bool starts_with(const char *text, const char *start)
{
	return !strncmp(text, start, strlen(start));
}

static const char *without_bus(const char *arguments)
{
	return starts_with(arguments, "pci:") || starts_with(arguments, "vdev:") ? strchr(arguments, ':') + 1 : arguments;
}

/* [DOMAIN:]BUS:DEVICE.FUNCTION */
static bool parse_pci(const char *arguments, unsigned long address[4])
{
	const char *at = without_bus(arguments);
	char separators[4] = "", *end;

	memset(address, 0, 4 * sizeof(*address));
	for (int i = 0; i < 4 && isxdigit((unsigned char)*at); i++, at = end + 1) {
		memmove(address, address + 1, 3 * sizeof(*address));
		address[3] = strtoul(at, &end, 16);
		if (!*end || *end == ',')
			return !strcmp(separators, ":.") || !strcmp(separators, "::.");
		separators[i] = *end;
	}
	return false;
}

bool devargs_is_pci(const char *arguments)
{
	unsigned long address[4];

	return parse_pci(arguments, address);
}

const char *devargs_name(const char *arguments, char name[DEVARGS_NAME_MAX])
{
	const char *start = without_bus(arguments);
	unsigned long a[4];

	if (parse_pci(arguments, a))
		snprintf(name, DEVARGS_NAME_MAX, "%04x:%02x:%02x.%x", (unsigned int)a[0], (unsigned int)a[1], (unsigned int)a[2],
			 (unsigned int)a[3]);
	else
		snprintf(name, DEVARGS_NAME_MAX, "%.*s", (int)strcspn(start, ","), start);
	return name;
}

bool devargs_value(const char *arguments, const char *key, char value[DEVARGS_NAME_MAX])
{
	for (const char *at = strchr(arguments, ','); at; at = strchr(at, ',')) {
		if (strcspn(++at, "=,") != strlen(key) || !starts_with(at, key))
			continue;
		at += strlen(key);
		at += *at == '=';
		snprintf(value, DEVARGS_NAME_MAX, "%.*s", (int)strcspn(at, ","), at);
		return true;
	}
	return false;
}

static void explain_virtual(const char *name, int abi, char *text, size_t size)
{
	static const char *const drivers[][2] = {
	    {"net_af_xdp", "af-xdp"},      {"net_af_packet", "af-packet"}, {"net_tap", "tap"},     {"virtio_user", "virtio"},
	    {"net_virtio_user", "virtio"}, {"net_pcap", "pcap"},           {"net_memif", "memif"}, {"net_bonding", "bond"},
	    {"net_vhost", "vhost"},        {"net_null", "null"},
	};

	for (size_t i = 0; i < sizeof(drivers) / sizeof(*drivers); i++)
		if (starts_with(name, drivers[i][0])) {
			snprintf(text, size, "DPDK's driver %s is missing; install the package librte-net-%s%d", drivers[i][0],
				 drivers[i][1], abi);
			return;
		}
	snprintf(text, size, "%s is no PCI address, and no installed DPDK driver has a device of that name", name);
}

/* The vendors that have one driver. The package's name lacks the ABI's number. */
static const char *vendor_package(unsigned long vendor)
{
	switch (vendor) {
	case 0x1af4:
		return "librte-net-virtio";
	case 0x15ad:
		return "librte-net-vmxnet3-";
	case 0x1d0f:
		return "librte-net-ena";
	case 0x1ae0:
		return "librte-net-gve";
	default:
		return NULL;
	}
}

static void explain_pci(const char *name, const char *sys, int abi, char *text, size_t size)
{
	char path[PATH_MAX], link[PATH_MAX] = "", line[16] = "", package[64] = "librte-meta-net";
	unsigned long vendor;
	const char *driver;
	FILE *f;

	snprintf(path, sizeof(path), "%s/bus/pci/devices/%s/vendor", sys, name);
	f = fopen(path, "re");
	if (!f) {
		snprintf(text, size, "there is no PCI device %s; lspci -D lists them", name);
		return;
	}
	vendor = fgets(line, sizeof(line), f) ? strtoul(line, NULL, 16) : 0;
	fclose(f);
	snprintf(path, sizeof(path), "%s/bus/pci/devices/%s/driver", sys, name);
	driver = readlink(path, link, sizeof(link) - 1) > 0 ? basename(link) : "no driver";
	if (vendor_package(vendor))
		snprintf(package, sizeof(package), "%s%d", vendor_package(vendor), abi);
	if (vendor != VENDOR_MELLANOX && strcmp(driver, "vfio-pci") && !strstr(driver, "uio"))
		snprintf(text, size,
			 "%s is bound to %.32s; enable the IOMMU, and run: driverctl set-override %s "
			 "vfio-pci",
			 name, driver, name);
	else
		snprintf(text, size, "DPDK's driver for %s is missing or refuses the device; install the package %s", name,
			 package);
}

void devargs_explain(const char *arguments, const char *sys, int abi, char *text, size_t size)
{
	char name[DEVARGS_NAME_MAX];

	devargs_name(arguments, name);
	if (devargs_is_pci(arguments))
		explain_pci(name, sys, abi, text, size);
	else
		explain_virtual(name, abi, text, size);
}
