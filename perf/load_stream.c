/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_stream.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>
#include <unistd.h>

SSL_CTX *load_stream_tls_context(const char *ca_file, bool insecure)
{
	static const unsigned char protocols[] = "\x08http/1.1";
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());

	if (!context)
		return NULL;
	/* Many servers close without close_notify. HTTP's own framing finds a truncated response. */
	SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION);
	SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE);
	SSL_CTX_set_alpn_protos(context, protocols, sizeof(protocols) - 1);
	SSL_CTX_set_verify(context, insecure ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
	if (insecure || (ca_file ? SSL_CTX_load_verify_file(context, ca_file) : SSL_CTX_set_default_verify_paths(context)))
		return context;
	SSL_CTX_free(context);
	return NULL;
}

/* An address is verified, but not sent (RFC 6066 section 3). */
static bool set_name(SSL *tls, const char *name)
{
	struct in6_addr address;

	if (inet_pton(AF_INET, name, &address) == 1 || inet_pton(AF_INET6, name, &address) == 1)
		return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), name);
	return SSL_set_tlsext_host_name(tls, name) && SSL_set1_host(tls, name);
}

int load_stream_open(struct load_stream *stream, const struct load_plan *plan, const struct load_target *target)
{
	const int type = target->protocol == LOAD_UDP ? SOCK_DGRAM : SOCK_STREAM, yes = 1;

	stream->fd = socket(target->address.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (stream->fd < 0)
		return -errno;
	if (type == SOCK_STREAM)
		setsockopt(stream->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
	if (target->protocol != LOAD_HTTPS)
		return 0;
	stream->tls = SSL_new(plan->tls);
	if (stream->tls && SSL_set_fd(stream->tls, stream->fd) && set_name(stream->tls, plan->sni ? plan->sni : target->host))
		return 0;
	load_stream_close(stream);
	return -ENOMEM;
}

int load_stream_connect(struct load_stream *stream, const struct load_target *target)
{
	stream->wants_write = true;
	if (connect(stream->fd, (const struct sockaddr *)&target->address, target->address_size) && errno != EINPROGRESS)
		return -errno;
	return 0;
}

/* What an SSL call's result means: bytes, 0 for the end, or a negative errno. */
static int tls_outcome(struct load_stream *stream, int result)
{
	const int error = errno, kind = SSL_get_error(stream->tls, result);

	stream->wants_write = kind == SSL_ERROR_WANT_WRITE;
	if (kind == SSL_ERROR_NONE)
		return result;
	if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE)
		return -EAGAIN;
	if (kind == SSL_ERROR_ZERO_RETURN)
		return 0;
	SSL_set_quiet_shutdown(stream->tls, 1);
	if (kind == SSL_ERROR_SYSCALL)
		return error && error != EAGAIN ? -error : -ECONNRESET;
	return -EPROTO;
}

int load_stream_establish(struct load_stream *stream)
{
	int error = 0;
	socklen_t size = sizeof(error);

	stream->wants_write = false;
	getsockopt(stream->fd, SOL_SOCKET, SO_ERROR, &error, &size);
	if (error || !stream->tls)
		return -error;
	error = tls_outcome(stream, SSL_connect(stream->tls));
	return error > 0 ? 0 : error ? error : -ECONNRESET;
}

ssize_t load_stream_write(struct load_stream *stream, const char *bytes, size_t size)
{
	ssize_t length;

	if (stream->tls) {
		length = tls_outcome(stream, SSL_write(stream->tls, bytes, (int)size));
		return length ? length : -EPIPE;
	}
	length = send(stream->fd, bytes, size, 0);
	stream->wants_write = length < 0 && errno == EAGAIN;
	return length < 0 ? -errno : length;
}

ssize_t load_stream_read(struct load_stream *stream, char *bytes, size_t size)
{
	ssize_t length;

	if (stream->tls)
		return tls_outcome(stream, SSL_read(stream->tls, bytes, (int)size));
	length = recv(stream->fd, bytes, size, 0);
	return length < 0 ? -errno : length;
}

void load_stream_explain(const struct load_stream *stream, int error, char *text, size_t size)
{
	const unsigned long code = ERR_peek_error();
	const char *reason = ERR_reason_error_string(code);
	long verdict;

	if (error != -EPROTO || !stream->tls) {
		snprintf(text, size, "%s", error ? strerrordesc_np(-error) : "closed by the peer");
		return;
	}
	verdict = SSL_get_verify_result(stream->tls);
	if (ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED)
		snprintf(text, size, "certificate: %s; use %s, or --insecure", X509_verify_cert_error_string(verdict),
			 verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH ? "--sni NAME"
													      : "--cacert FILE");
	else if (ERR_GET_REASON(code) == SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL)
		snprintf(text, size, "the server refuses HTTP/1.1, and HTTP/2 is not supported");
	else
		snprintf(text, size, "TLS: %s%s", reason ? reason : "unknown error",
			 ERR_GET_REASON(code) == SSL_R_WRONG_VERSION_NUMBER ? "; is it http://?" : "");
}

void load_stream_close(struct load_stream *stream)
{
	if (stream->tls) {
		if (SSL_is_init_finished(stream->tls))
			SSL_shutdown(stream->tls);
		SSL_free(stream->tls);
		ERR_clear_error(); /* SSL_get_error() would blame the next connection */
	}
	if (stream->fd >= 0)
		close(stream->fd);
	*stream = (struct load_stream){.fd = -1};
}
