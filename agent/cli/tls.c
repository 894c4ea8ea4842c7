// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/tls.h"

#include <errno.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/base/cleanup.h"

enum { DATE_BYTES = 32, FILE_BYTES_MAX = 1 << 20 };

/* -- the files --------------------------------------------------------------------------------- */

static int read_file(const char *path, const char *what, const char *option, char **text, struct error *error)
{
	AUTO_FILE FILE *file = NULL;
	AUTO_FREE char *buffer = NULL;
	size_t size = 0;

	if (*text)
		return 0;
	buffer = malloc(FILE_BYTES_MAX + 1);
	file = buffer ? fopen(path, "re") : NULL;
	if (file)
		size = fread(buffer, 1, FILE_BYTES_MAX + 1, file);
	if (!file || ferror(file))
		return error_set(error, -errno,
				 "cannot read %s, %.256s: %s; name its file with %s, or its folder with DOCKER_CERT_PATH", what,
				 path, strerror(errno), option);
	if (size > FILE_BYTES_MAX)
		return error_set(error, -EFBIG, "%.256s has more than 1 MiB; name %s with %s", path, what, option);
	*text = strndup(buffer, size);
	explicit_bzero(buffer, size);
	return *text ? 0 : error_set(error, -ENOMEM, "out of memory");
}

/* Without this OpenSSL would ask on the terminal. */
static int no_password(char *buffer, int size, int writes, void *is_encrypted)
{
	(void)buffer, (void)size, (void)writes;
	if (is_encrypted)
		*(bool *)is_encrypted = true;
	return -1;
}

/* The first; NULL: the text has none. */
static X509 *parse_certificate(const char *text)
{
	BIO *bio = BIO_new_mem_buf(text, -1);
	X509 *certificate = bio ? PEM_read_bio_X509(bio, NULL, no_password, NULL) : NULL;

	BIO_free(bio);
	return certificate;
}

static int read_certificate(const char *path, const char *what, const char *option, char **text, struct error *error)
{
	X509 *certificate;

	if (read_file(path, what, option, text, error))
		return error->code;
	certificate = parse_certificate(*text);
	if (!certificate)
		return error_set(error, -EINVAL, "%.256s holds no certificate in PEM; name %s with %s", path, what, option);
	X509_free(certificate);
	return 0;
}

static int check_key(const struct endpoint *endpoint, const struct tls_files *files, struct error *error)
{
	X509 *certificate = parse_certificate(files->certificate);
	BIO *bio = BIO_new_mem_buf(files->key, -1);
	bool is_encrypted = false;
	EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey(bio, NULL, no_password, &is_encrypted) : NULL;
	int rc = 0;

	if (is_encrypted)
		rc = error_set(error, -EINVAL, "the key in %.256s is encrypted; make a plain copy with `openssl pkey`",
			       endpoint->key);
	else if (!key)
		rc = error_set(error, -EINVAL, "%.256s holds no private key in PEM; name the client's key with --tlskey",
			       endpoint->key);
	else if (!certificate || X509_check_private_key(certificate, key) != 1)
		rc = error_set(error, -EINVAL, "%.200s is not the key of %.200s; name a pair with --tlscert and --tlskey",
			       endpoint->key, endpoint->certificate);
	EVP_PKEY_free(key);
	BIO_free(bio);
	X509_free(certificate);
	return rc;
}

int tls_read_files(const struct endpoint *endpoint, struct tls_files *files, struct error *error)
{
	if (endpoint->verifies && read_certificate(endpoint->ca, "the daemon's CA", "--tlscacert", &files->ca, error))
		return error->code;
	if (!*endpoint->certificate && !*endpoint->key)
		return 0;
	if (read_certificate(endpoint->certificate, "the client's certificate", "--tlscert", &files->certificate, error))
		return error->code;
	if (!files->key && !strcmp(endpoint->key, endpoint->certificate))
		files->key = strdup(files->certificate);
	if (read_file(endpoint->key, "the client's key", "--tlskey", &files->key, error))
		return error->code;
	return check_key(endpoint, files, error);
}

void tls_free_files(struct tls_files *files)
{
	if (files->key)
		explicit_bzero(files->key, strlen(files->key));
	free(files->ca);
	free(files->certificate);
	free(files->key);
}

static void set_text(CURL *curl, CURLoption option, char *text)
{
	if (text)
		curl_easy_setopt(curl, option, (&(struct curl_blob){text, strlen(text), CURL_BLOB_NOCOPY}));
}

void tls_set_options(const struct endpoint *endpoint, const struct tls_files *files, CURL *curl)
{
	curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, (long)endpoint->verifies);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, endpoint->verifies ? 2L : 0L);
	/* The machine's CAs have no say. */
	curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
	curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	set_text(curl, CURLOPT_CAINFO_BLOB, files->ca);
	set_text(curl, CURLOPT_SSLCERT_BLOB, files->certificate);
	set_text(curl, CURLOPT_SSLKEY_BLOB, files->key);
}

/* -- failures ---------------------------------------------------------------------------------- */

/* We do not trust the daemon. */
static int explain_distrust(const struct endpoint *endpoint, CURL *curl, const char *said, struct error *error)
{
	const char *host = endpoint->host;
	long verdict = X509_V_OK;

	if (strstr(said, "subject name"))
		return error_set(error, -EACCES,
				 "the daemon's certificate is not made out to %.200s; call the daemon by a name or an address in "
				 "its subjectAltName, or make it a certificate that has this one",
				 host);
	curl_easy_getinfo(curl, CURLINFO_SSL_VERIFYRESULT, &verdict);
	switch (verdict) {
	case X509_V_ERR_CERT_HAS_EXPIRED:
		return error_set(error, -EACCES,
				 "the certificate of %.200s, or of its CA, has expired; make a new one and restart the daemon",
				 host);
	case X509_V_ERR_CERT_NOT_YET_VALID:
		return error_set(error, -EACCES, "the certificate of %.200s is not valid yet; check this machine's clock", host);
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
		return error_set(
		    error, -EACCES,
		    "the certificate of %.150s is not signed by the CA in %.200s; name the daemon's CA with --tlscacert", host,
		    endpoint->ca);
	default:
		return error_set(error, -EACCES, "the certificate of %.200s is not trusted (%.200s); make the daemon a new one",
				 host, said);
	}
}

static void format_date(const ASN1_TIME *moment, char text[DATE_BYTES])
{
	struct tm parts = {0};

	ASN1_TIME_to_tm(moment, &parts);
	strftime(text, DATE_BYTES, "%F %H:%M UTC", &parts);
}

/* The daemon's alert does not say what the dates are, nor whether it is its clock that is wrong. */
static int explain_dates(const struct endpoint *endpoint, const struct tls_files *files, const char *verdict, const char *cure,
			 struct error *error)
{
	char from[DATE_BYTES], until[DATE_BYTES];
	X509 *certificate = parse_certificate(files->certificate);

	if (!certificate)
		return error_set(error, -ENOMEM, "out of memory");
	format_date(X509_get0_notBefore(certificate), from);
	format_date(X509_get0_notAfter(certificate), until);
	X509_free(certificate);
	return error_set(error, -EACCES, "%.100s refuses %.200s as %s: it is valid from %s until %s; %s", endpoint->host,
			 endpoint->certificate, verdict, from, until, cure);
}

/* The daemon does not trust us. Its alert's name stands in curl's message. */
static int explain_alert(const struct endpoint *endpoint, const struct tls_files *files, const char *alert, struct error *error)
{
	static const struct {
		const char *alert, *meaning;
	} alerts[] = {
	    {"alert unknown ca", "its CA has not signed it; use a certificate of the CA in the daemon's --tlscacert"},
	    {"alert decrypt error", "its CA has not signed it; use a certificate of the CA in the daemon's --tlscacert"},
	    {"alert unsupported certificate", "it is not for clients; use one with extendedKeyUsage=clientAuth"},
	    {"alert certificate unknown",
	     "it has a critical extension that the daemon does not know; if that is a limit, upgrade the daemon"},
	};

	if (!*endpoint->certificate)
		return error_set(
		    error, -EACCES,
		    "%.200s asks for a client's certificate; name one with --tlscert and --tlskey, or put cert.pem and "
		    "key.pem into DOCKER_CERT_PATH or ~/.docker",
		    endpoint->host);
	if (strstr(alert, "alert certificate expired"))
		return explain_dates(endpoint, files, "expired", "have a new one made", error);
	if (strstr(alert, "alert bad certificate"))
		return explain_dates(endpoint, files, "bad or not valid yet", "check the daemon's clock", error);
	for (size_t i = 0; i < sizeof(alerts) / sizeof(alerts[0]); i++)
		if (strstr(alert, alerts[i].alert))
			return error_set(error, -EACCES, "%.100s refuses %.200s: %s", endpoint->host, endpoint->certificate,
					 alerts[i].meaning);
	return error_set(error, -EACCES, "%.100s refuses %.200s (%.100s); its log says why, at the level debug", endpoint->host,
			 endpoint->certificate, alert);
}

int tls_explain(const struct endpoint *endpoint, const struct tls_files *files, CURL *curl, CURLcode result, const char *said,
		struct error *error)
{
	const char *alert = strstr(said, "alert ");

	if (result == CURLE_PEER_FAILED_VERIFICATION)
		return explain_distrust(endpoint, curl, said, error);
	if (alert)
		return explain_alert(endpoint, files, alert, error);
	if (result == CURLE_SSL_CONNECT_ERROR)
		return error_set(
		    error, -EACCES,
		    "%.150s does not answer in TLS (%.150s); name the port of the daemon's --host tcp://, usually 2376, or "
		    "drop --tlsverify and DOCKER_TLS_VERIFY for a plain port",
		    endpoint->host, said);
	return 0;
}
