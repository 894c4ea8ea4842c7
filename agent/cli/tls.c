// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/tls.h"

#include <errno.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

#include "control/base/cleanup.h"

enum { DATE_BYTES = 32 };

/* -- the files --------------------------------------------------------------------------------- */

static int open_file(const char *path, const char *what, const char *option, FILE **file, struct error *error)
{
	FILE *opened = fopen(path, "re");
	const int err = errno;

	if (!opened)
		return error_set(error, -err,
				 "cannot read %s, %.256s: %s; name its file with %s, or its folder with DOCKER_CERT_PATH", what,
				 path, strerror(err), option);
	*file = opened;
	return 0;
}

/* Without this OpenSSL would ask on the terminal. */
static int no_password(char *buffer, int size, int writes, void *is_encrypted)
{
	(void)buffer, (void)size, (void)writes;
	if (is_encrypted)
		*(bool *)is_encrypted = true;
	return -1;
}

static int read_certificate(const char *path, const char *what, const char *option, X509 **certificate, struct error *error)
{
	AUTO_FILE FILE *file = NULL;
	const int rc = open_file(path, what, option, &file, error);

	if (rc)
		return rc;
	if (!PEM_read_X509(file, certificate, no_password, NULL))
		return error_set(error, -EINVAL, "%.256s holds no certificate in PEM; name %s with %s", path, what, option);
	return 0;
}

static int read_own_certificate(const struct endpoint *endpoint, X509 **certificate, struct error *error)
{
	return read_certificate(endpoint->certificate, "the client's certificate", "--tlscert", certificate, error);
}

static int check_key(const struct endpoint *endpoint, const X509 *certificate, struct error *error)
{
	AUTO_FILE FILE *file = NULL;
	bool is_encrypted = false;
	EVP_PKEY *key;
	int rc = open_file(endpoint->key, "the client's key", "--tlskey", &file, error);

	if (rc)
		return rc;
	key = PEM_read_PrivateKey(file, NULL, no_password, &is_encrypted);
	if (is_encrypted)
		rc = error_set(error, -EINVAL, "the key in %.256s is encrypted; make a plain copy with `openssl pkey`",
			       endpoint->key);
	else if (!key)
		rc = error_set(error, -EINVAL, "%.256s holds no private key in PEM; name the client's key with --tlskey",
			       endpoint->key);
	else if (X509_check_private_key(certificate, key) != 1)
		rc = error_set(error, -EINVAL, "%.200s is not the key of %.200s; name a pair with --tlscert and --tlskey",
			       endpoint->key, endpoint->certificate);
	EVP_PKEY_free(key);
	return rc;
}

int tls_check_files(const struct endpoint *endpoint, struct error *error)
{
	X509 *ca = NULL, *certificate = NULL;
	int rc = 0;

	if (endpoint->verifies)
		rc = read_certificate(endpoint->ca, "the daemon's CA", "--tlscacert", &ca, error);
	if (!rc && (*endpoint->certificate || *endpoint->key))
		rc = read_own_certificate(endpoint, &certificate, error);
	if (!rc && certificate)
		rc = check_key(endpoint, certificate, error);
	X509_free(ca);
	X509_free(certificate);
	return rc;
}

void tls_set_options(const struct endpoint *endpoint, CURL *curl)
{
	curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, (long)endpoint->verifies);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, endpoint->verifies ? 2L : 0L);
	curl_easy_setopt(curl, CURLOPT_CAINFO, endpoint->verifies ? endpoint->ca : NULL);
	curl_easy_setopt(curl, CURLOPT_CAPATH, NULL); /* the machine's CAs have no say */
	if (*endpoint->certificate) {
		curl_easy_setopt(curl, CURLOPT_SSLCERT, endpoint->certificate);
		curl_easy_setopt(curl, CURLOPT_SSLKEY, endpoint->key);
	}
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
static int explain_dates(const struct endpoint *endpoint, const char *verdict, const char *cure, struct error *error)
{
	char from[DATE_BYTES], until[DATE_BYTES];
	X509 *certificate = NULL;

	if (read_own_certificate(endpoint, &certificate, error))
		return -EACCES;
	format_date(X509_get0_notBefore(certificate), from);
	format_date(X509_get0_notAfter(certificate), until);
	X509_free(certificate);
	return error_set(error, -EACCES, "%.100s refuses %.200s as %s: it is valid from %s until %s; %s", endpoint->host,
			 endpoint->certificate, verdict, from, until, cure);
}

/* The daemon does not trust us. Its alert's name stands in curl's message. */
static int explain_alert(const struct endpoint *endpoint, const char *alert, struct error *error)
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
		return explain_dates(endpoint, "expired", "have a new one made", error);
	if (strstr(alert, "alert bad certificate"))
		return explain_dates(endpoint, "bad or not valid yet", "check the daemon's clock", error);
	for (size_t i = 0; i < sizeof(alerts) / sizeof(alerts[0]); i++)
		if (strstr(alert, alerts[i].alert))
			return error_set(error, -EACCES, "%.100s refuses %.200s: %s", endpoint->host, endpoint->certificate,
					 alerts[i].meaning);
	return error_set(error, -EACCES, "%.100s refuses %.200s (%.100s); its log says why, at the level debug", endpoint->host,
			 endpoint->certificate, alert);
}

int tls_explain(const struct endpoint *endpoint, CURL *curl, CURLcode result, const char *said, struct error *error)
{
	const char *alert = strstr(said, "alert ");

	if (result == CURLE_PEER_FAILED_VERIFICATION)
		return explain_distrust(endpoint, curl, said, error);
	if (alert)
		return explain_alert(endpoint, alert, error);
	if (result == CURLE_SSL_CONNECT_ERROR)
		return error_set(
		    error, -EACCES,
		    "%.150s does not answer in TLS (%.150s); name the port of the daemon's --host tcp://, usually 2376, or "
		    "drop --tlsverify and DOCKER_TLS_VERIFY for a plain port",
		    endpoint->host, said);
	return 0;
}
