/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/rights.h"

#include <ctype.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <strings.h>

#define MARK    "fairlead-limit"
#define READ    MARK ":read"
#define SERVERS MARK ":servers="

_Static_assert(API_LIMIT_BYTES == 1024, "a message has this figure");

static bool has_mark(const ASN1_OCTET_STRING *value)
{
	const char *bytes = (const char *)ASN1_STRING_get0_data(value);
	const int length = (int)strlen(MARK);

	for (int i = 0; i + length <= ASN1_STRING_length(value); i++)
		if (!strncasecmp(bytes + i, MARK, (size_t)length))
			return true;
	return false;
}

/* Whoever has got only one of the two signs right has meant a limit too. Returns how many there are. */
static int find_limits(const X509 *certificate, X509_EXTENSION **last)
{
	int count = 0;

	for (int i = 0; i < X509_get_ext_count(certificate); i++) {
		X509_EXTENSION *extension = X509_get_ext(certificate, i);

		if (OBJ_obj2nid(X509_EXTENSION_get_object(extension)) != API_LIMIT_EXTENSION)
			continue;
		if (!X509_EXTENSION_get_critical(extension) && !has_mark(X509_EXTENSION_get_data(extension)))
			continue;
		*last = extension;
		count++;
	}
	return count;
}

/* False: it is no IA5String, is too long, or holds a NUL. */
static bool read_text(X509_EXTENSION *extension, char text[API_LIMIT_BYTES])
{
	ASN1_IA5STRING *string = X509V3_EXT_d2i(extension);
	const size_t length = string ? (size_t)ASN1_STRING_length(string) : 0;
	const bool fits = length && length < API_LIMIT_BYTES && !memchr(ASN1_STRING_get0_data(string), 0, length);

	if (fits) {
		memcpy(text, ASN1_STRING_get0_data(string), length);
		text[length] = '\0';
	}
	ASN1_IA5STRING_free(string);
	return fits;
}

static bool is_list_of_names(const char *text)
{
	size_t length = 0;

	for (; *text; text++) {
		if (*text == ',' && length)
			length = 0;
		else if (isalnum((unsigned char)*text) || strchr("_.-", *text))
			length++;
		else
			return false;
	}
	return length;
}

static void read_limit(X509_EXTENSION *extension, struct api_rights *rights)
{
	char text[API_LIMIT_BYTES];

	if (!X509_EXTENSION_get_critical(extension)) {
		rights->flaw = "is not marked critical";
	} else if (!read_text(extension, text)) {
		rights->flaw = "is no text of 1 to 1023 characters";
	} else if (!strcmp(text, READ)) {
		rights->role = API_ROLE_READER;
	} else if (!strncmp(text, SERVERS, strlen(SERVERS)) && is_list_of_names(text + strlen(SERVERS))) {
		rights->role = API_ROLE_REGISTRAR;
		strcpy(rights->services, text + strlen(SERVERS));
	} else {
		rights->flaw = "is not known to this daemon";
	}
}

void api_rights_read(const STACK_OF(X509) * chain, struct api_rights *rights)
{
	X509_EXTENSION *limit = NULL;
	int count;

	*rights = (struct api_rights){.role = API_ROLE_NOBODY, .flaw = "cannot be read"};
	if (sk_X509_num(chain) < 1)
		return;
	for (int i = 1; i < sk_X509_num(chain); i++) {
		if (find_limits(sk_X509_value(chain, i), &limit)) {
			rights->flaw = "stands in its CA's certificate instead of its own";
			return;
		}
	}
	count = find_limits(sk_X509_value(chain, 0), &limit);
	if (count == 0)
		rights->role = API_ROLE_ADMIN;
	else if (count == 1)
		read_limit(limit, rights);
	else
		rights->flaw = "is given more than once";
}

bool api_rights_cover(const struct api_rights *rights, const char *service)
{
	for (const char *name = rights->services; *name;) {
		const size_t length = strcspn(name, ",");

		if (strlen(service) == length && !memcmp(service, name, length))
			return true;
		name += length + (name[length] == ',');
	}
	return false;
}
