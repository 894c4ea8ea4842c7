// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/abi.h"

#include <errno.h>

enum { STRUCT_BYTES_MAX = 4096 };
#define NO_FAMILY UINT32_MAX

_Static_assert(FAIRLEAD_ADDRESS_TEXT_SIZE == INET6_ADDRSTRLEN, "");

static _Thread_local struct error last;
static _Thread_local unsigned int failures;

struct library_call library_call_begin(struct error *kept)
{
	return (struct library_call){kept, failures};
}

void library_call_end(const struct library_call *call)
{
	if (call->failures != failures)
		*call->kept = last;
}

const char *fairlead_version(void)
{
	return FL_VERSION;
}

const char *fairlead_last_error(void)
{
	return last.message;
}

int library_fail(const struct error *error)
{
	last = *error;
	failures++;
	return error->code;
}

int library_refuse(int code, const char *format, ...)
{
	struct error error = {.code = code};
	va_list args;

	va_start(args, format);
	vsnprintf(error.message, sizeof(error.message), format, args);
	va_end(args);
	for (char *c = error.message; *c; c++) /* it may quote the caller's strings */
		if ((unsigned char)*c < ' ')
			*c = '?';
	return library_fail(&error);
}

int library_out_of_memory(void)
{
	return library_refuse(-ENOMEM, "out of memory");
}

int library_refuse_null(const char *what)
{
	return library_refuse(-EINVAL, "%s: is NULL", what);
}

int library_within(int code, const char *format, ...)
{
	char position[160];
	va_list args;

	va_start(args, format);
	vsnprintf(position, sizeof(position), format, args);
	va_end(args);
	return library_refuse(code, "%s%s", position, last.message);
}

static size_t size_of(const void *object)
{
	return *(const size_t *)object;
}

/* The size of a pointer is refused too: it is the usual slip, and would select all defaults. */
int library_check_out(const void *out, const char *what)
{
	if (!out)
		return library_refuse_null(what);
	if (size_of(out) <= sizeof(size_t) || size_of(out) > STRUCT_BYTES_MAX || size_of(out) % sizeof(size_t))
		return library_refuse(-EINVAL, "%s: has the size %zu; set size to the struct's sizeof, as FAIRLEAD_INIT does", what,
				      size_of(out));
	return 0;
}

int library_copy_in(void *to, size_t known, const void *from, const char *what)
{
	const int err = library_check_out(from, what);
	const unsigned char *bytes = from;

	if (err)
		return err;
	for (size_t i = known; i < size_of(from); i++)
		if (bytes[i])
			return library_refuse(-E2BIG,
					      "%s: sets a field at byte %zu, which libfairlead " FL_VERSION
					      " does not know; leave it zero, or upgrade the library",
					      what, i);
	memset(to, 0, known);
	memcpy(to, from, size_of(from) < known ? size_of(from) : known);
	return 0;
}

int library_copy_item(void *to, size_t known, const void *array, size_t index, const char *what)
{
	const int err = library_check_out(array, what);
	const char *item = err ? NULL : (const char *)array + index * size_of(array);

	if (err)
		return err;
	if (size_of(item) != size_of(array))
		return library_refuse(-EINVAL, "%s: has the size %zu, and the first element %zu; set the size of each element",
				      what, size_of(item), size_of(array));
	return library_copy_in(to, known, item, what);
}

void library_copy_out(void *array, size_t index, const void *from, size_t known)
{
	const size_t size = size_of(array);
	char *item = (char *)array + index * size;

	memset(item, 0, size);
	memcpy(item, from, size < known ? size : known);
	memcpy(item, &size, sizeof(size));
}

/* AF_INET equals FAIRLEAD_IPV6. Four bytes and then zeros are no IPv6 address in use, unless they are global or unique local. */
static bool is_af_inet(const struct fairlead_address *a)
{
	return a->family == AF_INET && a->bytes[0] && a->bytes[0] >> 4 != 2 && a->bytes[0] < 0xfc &&
	       !memcmp(a->bytes + 4, &in6addr_any, sizeof(a->bytes) - 4);
}

bool library_address_in(const struct fairlead_address *from, struct ip_address *to)
{
	struct in6_addr in6;
	struct in_addr in;

	memcpy(&in, from->bytes, sizeof(in));
	memcpy(&in6, from->bytes, sizeof(in6));
	*to = from->family == FAIRLEAD_IPV4 ? ip_address_of4(in) : ip_address_of6(in6);
	if (from->family == FAIRLEAD_IPV6)
		return !IN6_IS_ADDR_V4MAPPED(&in6) && !is_af_inet(from);
	return from->family == FAIRLEAD_IPV4 || (!from->family && !ip_address_is_set(*to));
}

struct fairlead_address library_address_out(struct ip_address address)
{
	const struct in_addr in = ip_address_to4(address);
	struct fairlead_address out = {0};

	if (ip_address_is6(address)) {
		out.family = FAIRLEAD_IPV6;
		memcpy(out.bytes, &address.in6, sizeof(address.in6));
	} else if (in.s_addr) {
		out.family = FAIRLEAD_IPV4;
		memcpy(out.bytes, &in, sizeof(in));
	}
	return out;
}

static size_t length_of(uint32_t family)
{
	return family == FAIRLEAD_IPV4 ? sizeof(struct in_addr) : sizeof(struct in6_addr);
}

static access_address number_of(const struct fairlead_address *address)
{
	access_address number = 0;

	for (size_t i = 0; i < length_of(address->family); i++)
		number = number << 8 | address->bytes[i];
	return number;
}

const char *library_range_in(const struct fairlead_range *from, struct access_range *to)
{
	const uint32_t family = from->first.family;

	if ((family != FAIRLEAD_IPV4 && family != FAIRLEAD_IPV6) || from->last.family != family || is_af_inet(&from->last))
		return "needs two addresses of one family; fill it in with fairlead_range_parse()";
	*to = (struct access_range){number_of(&from->first), number_of(&from->last)};
	if (to->first > to->last)
		return "ends before it begins; swap its addresses";
	if (family == FAIRLEAD_IPV6 && to->last < ACCESS_IPV6_FIRST)
		return "is in ::/64, where no client is; give an IPv4 client the family FAIRLEAD_IPV4";
	if (family == FAIRLEAD_IPV6 && to->first < ACCESS_IPV6_FIRST)
		to->first = ACCESS_IPV6_FIRST;
	return NULL;
}

static struct fairlead_address address_of_number(access_address number)
{
	struct fairlead_address address = {.family = number < ACCESS_IPV6_FIRST ? FAIRLEAD_IPV4 : FAIRLEAD_IPV6};

	for (size_t i = length_of(address.family); i-- > 0; number >>= 8)
		address.bytes[i] = (uint8_t)number;
	return address;
}

struct fairlead_range library_range_out(struct access_range range)
{
	return (struct fairlead_range){address_of_number(range.first), address_of_number(range.last)};
}

int fairlead_address_parse(const char *text, struct fairlead_address *address)
{
	struct ip_address parsed;

	if (!address)
		return library_refuse_null("address");
	*address = (struct fairlead_address){.family = NO_FAMILY};
	if (!text || !ip_address_parse(text, &parsed))
		return library_refuse(-EINVAL, "\"%.60s\" is not an address like 192.0.2.1 or 2001:db8::1", text ? text : "");
	*address = library_address_out(parsed);
	if (!address->family) /* 0.0.0.0 and :: */
		address->family = strchr(text, ':') ? FAIRLEAD_IPV6 : FAIRLEAD_IPV4;
	return 0;
}

int fairlead_range_parse(const char *text, struct fairlead_range *range)
{
	struct access_range parsed;
	struct error error;

	if (!range)
		return library_refuse_null("range");
	*range = (struct fairlead_range){.first.family = NO_FAMILY};
	if (access_range_parse(text ? text : "", &parsed, &error))
		return library_refuse(error.code, "%s", error.message);
	*range = library_range_out(parsed);
	return 0;
}

const char *fairlead_address_format(const struct fairlead_address *address, char text[FAIRLEAD_ADDRESS_TEXT_SIZE])
{
	if (!text)
		return "";
	*text = 0;
	if (address && (address->family == FAIRLEAD_IPV4 || address->family == FAIRLEAD_IPV6))
		inet_ntop(address->family == FAIRLEAD_IPV4 ? AF_INET : AF_INET6, address->bytes, text, FAIRLEAD_ADDRESS_TEXT_SIZE);
	return text;
}
