/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/http.h"

#include <curl/curl.h>
#include <errno.h>
#include <md5.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "agent/checks/socket.h"
#include "control/base/clock.h"
#include "control/base/shared_library.h"

enum { HEADER_BYTES_MAX = 65536 };

#define FUNCTIONS(X)           \
	X(easy_cleanup)        \
	X(easy_getinfo)        \
	X(easy_init)           \
	X(easy_setopt)         \
	X(easy_strerror)       \
	X(global_cleanup)      \
	X(global_init)         \
	X(multi_add_handle)    \
	X(multi_assign)        \
	X(multi_cleanup)       \
	X(multi_info_read)     \
	X(multi_init)          \
	X(multi_remove_handle) \
	X(multi_setopt)        \
	X(multi_socket_action) \
	X(slist_append)        \
	X(slist_free_all)
#define POINTER(name)  __typeof__(curl_##name) *(name);
#define FUNCTION(name) {"curl_" #name, &curl.name},

static struct {
	FUNCTIONS(POINTER)
} curl;

/* libcurl brings some thirty libraries, which a node without HTTP checks does not need. */
int check_http_load(struct error *error)
{
	static const struct shared_function functions[] = {FUNCTIONS(FUNCTION)};
	static const struct shared_library library = {"libcurl.so.4", "libcurl4", "an HTTP check", functions,
						      sizeof(functions) / sizeof(functions[0])};

	return curl.slist_free_all ? 0 : shared_library_load(&library, error);
}

static struct {
	__typeof__(MD5Init) *init;
	__typeof__(MD5Update) *update;
	__typeof__(MD5End) *end;
} md5;

int check_http_load_md5(struct error *error)
{
	static const struct shared_function functions[] = {
	    {"MD5Init", &md5.init}, {"MD5Update", &md5.update}, {"MD5End", &md5.end}};

	return md5.end
		   ? 0
		   : shared_library_load(&(struct shared_library){"libmd.so.0", "libmd0", "a check's digest", functions, 3}, error);
}

struct check_transfer {
	MD5_CTX body;
	CURL *easy;
	struct curl_slist *headers, *connect_to;
	size_t header_bytes;
	bool has_headers; /* all of them, or of an interim response */
	bool enough;      /* we broke the transfer off, because the rest cannot change the result */
	int trouble;      /* an errno of this node */
	int fd;           /* a connected socket that libcurl has not taken yet, or -1 */
	char message[CURL_ERROR_SIZE];
};

static int on_socket(CURL *easy, curl_socket_t fd, int what, void *context, void *known)
{
	struct check_http *http = context;
	struct check_attempt *attempt = NULL;
	int rc;

	if (what == CURL_POLL_REMOVE) {
		epoll_ctl(http->io->epoll, EPOLL_CTL_DEL, fd, NULL);
		return 0;
	}
	rc = check_io_watch(http->io, known ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd,
			    (what & CURL_POLL_IN ? EPOLLIN : 0) | (what & CURL_POLL_OUT ? EPOLLOUT : 0),
			    (uint64_t)fd << CHECK_OWNER_BITS | CHECK_OWNER_HTTP);
	if (rc == 0)
		curl.multi_assign(http->multi, fd, http);
	else if (!curl.easy_getinfo(easy, CURLINFO_PRIVATE, &attempt) && attempt)
		attempt->transfer->trouble = -rc;
	return 0; /* -1 would abort every transfer */
}

static int on_timer(CURLM *multi, long ms, void *context)
{
	struct check_http *http = context;

	(void)multi;
	http->due_ns = ms < 0 ? INT64_MAX : clock_steady_ns() + ms * NS_PER_MS;
	return 0;
}

static curl_socket_t on_open(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
	const struct check_attempt *attempt = context;
	struct check_transfer *transfer = attempt->transfer;
	const int fd = transfer->fd < 0 ? check_socket_open(attempt, true) : transfer->fd;

	(void)purpose, (void)address;
	transfer->fd = -1;
	if (fd >= 0)
		return fd;
	transfer->trouble = -fd;
	return CURL_SOCKET_BAD;
}

static int on_connected_socket(void *context, curl_socket_t fd, curlsocktype purpose)
{
	(void)context, (void)fd, (void)purpose;
	return CURL_SOCKOPT_ALREADY_CONNECTED;
}

static size_t on_header(char *bytes, size_t one, size_t size, void *context)
{
	struct check_transfer *transfer = context;

	transfer->has_headers = size && (*bytes == '\r' || *bytes == '\n');
	transfer->header_bytes += one * size;
	return transfer->header_bytes > HEADER_BYTES_MAX ? 0 : size;
}

/* What follows cannot make it fail: a reset, or a page without an end. */
static bool has_passed(const struct check_attempt *attempt)
{
	long status = 0;

	curl.easy_getinfo(attempt->transfer->easy, CURLINFO_RESPONSE_CODE, &status);
	return attempt->transfer->has_headers && check_status_passes(&attempt->plan->spec.request, status) &&
	       !attempt->plan->spec.request.md5[0] && !check_attempt_mismatch(attempt);
}

/* A regex may match a part of a body and not the whole, so it waits for the end. */
static size_t on_body(char *bytes, size_t one, size_t size, void *context)
{
	struct check_attempt *attempt = context;
	struct check_transfer *transfer = attempt->transfer;

	if (!check_attempt_reads(attempt))
		transfer->enough = true;
	else if (check_attempt_keep(attempt, bytes, one * size))
		transfer->enough =
		    attempt->answer_size == CHECK_ANSWER_BYTES_MAX || (!attempt->plan->pattern && has_passed(attempt));
	else
		transfer->trouble = ENOMEM;
	if (attempt->plan->spec.request.md5[0]) {
		md5.update(&transfer->body, (const uint8_t *)bytes, size);
		transfer->enough = false;
	}
	return transfer->enough || transfer->trouble ? 0 : size;
}

static bool append(struct curl_slist **list, const char *text)
{
	struct curl_slist *longer = curl.slist_append(*list, text);

	if (longer)
		*list = longer;
	return longer;
}

/* With TLS the URL has the host, for SNI and verification. libcurl never resolves it. */
static bool set_destination(const struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;
	struct check_transfer *transfer = attempt->transfer;
	const struct ip_endpoint_text to = ip_endpoint_text(attempt->address, attempt->port);
	char text[CHECK_LONG_SIZE + CHECK_TEXT_SIZE + 32];

	if (request->type == CHECK_HTTPS && request->host[0]) {
		const char *host = request->host;
		const size_t length = *host == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":");

		snprintf(text, sizeof(text), "::%s", to.text);
		if (!append(&transfer->connect_to, text) ||
		    curl.easy_setopt(transfer->easy, CURLOPT_CONNECT_TO, transfer->connect_to))
			return false;
		snprintf(text, sizeof(text), "https://%.*s:%u%s", (int)length, host, attempt->port, request->path);
	} else {
		snprintf(text, sizeof(text), "%s://%s%s", check_type_names[request->type], to.text, request->path);
	}
	return !curl.easy_setopt(transfer->easy, CURLOPT_URL, text);
}

static bool set_request(struct check_transfer *transfer, const struct check_request *request)
{
	bool ok = append(&transfer->headers, "Connection: close");
	CURL *easy = transfer->easy;

	if (request->host[0]) {
		char line[CHECK_TEXT_SIZE + 8];

		snprintf(line, sizeof(line), "Host: %s", request->host);
		ok = ok && append(&transfer->headers, line);
	}
	CHECK_FOR_EACH_STRING (line, &request->headers)
		ok = ok && append(&transfer->headers, line);
	if (!strcmp(request->method, "HEAD"))
		curl.easy_setopt(easy, CURLOPT_NOBODY, 1L);
	else if (!strcmp(request->method, "POST") || !strcmp(request->method, "PUT"))
		curl.easy_setopt(easy, CURLOPT_POSTFIELDS, ""); /* for Content-Length: 0 */
	return ok && !curl.easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->headers) &&
	       !curl.easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method) &&
	       !curl.easy_setopt(easy, CURLOPT_USERAGENT, "fairlead-check");
}

/*
 * Parsing the system's bundle would cost tens of milliseconds for each check. Its folder has the
 * same certificates, of which OpenSSL reads only the issuer's.
 */
static bool set_tls(CURL *easy, const struct check_request *request)
{
	const bool system = request->verify && !request->ca[0];

	curl.easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, (long)request->verify);
	curl.easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, request->verify ? 2L : 0L);
	curl.easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
	curl.easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
	return !curl.easy_setopt(easy, CURLOPT_CAINFO, request->ca[0] ? request->ca : NULL) &&
	       !curl.easy_setopt(easy, CURLOPT_CAPATH, system ? "/etc/ssl/certs" : NULL);
}

static bool set_options(struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;
	struct check_transfer *transfer = attempt->transfer;
	CURL *easy = transfer->easy;

	if (request->md5[0])
		md5.init(&transfer->body);
	curl.easy_setopt(easy, CURLOPT_PRIVATE, attempt);
	curl.easy_setopt(easy, CURLOPT_ERRORBUFFER, transfer->message);
	curl.easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	curl.easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
	curl.easy_setopt(easy, CURLOPT_FORBID_REUSE, 1L);
	curl.easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
	curl.easy_setopt(easy, CURLOPT_TCP_NODELAY, (long)(request->type == CHECK_HTTPS));
	curl.easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	/* libcurl caches addresses too, and walks the whole cache after each transfer. */
	curl.easy_setopt(easy, CURLOPT_DNS_CACHE_TIMEOUT, 0L);
	curl.easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, on_open);
	curl.easy_setopt(easy, CURLOPT_OPENSOCKETDATA, attempt);
	if (transfer->fd >= 0)
		curl.easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, on_connected_socket);
	curl.easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
	curl.easy_setopt(easy, CURLOPT_HEADERDATA, transfer);
	curl.easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
	curl.easy_setopt(easy, CURLOPT_WRITEDATA, attempt);
	return !curl.easy_setopt(easy, CURLOPT_PROXY, "") && set_destination(attempt) && set_request(transfer, request) &&
	       (request->type == CHECK_HTTP || set_tls(easy, request));
}

static void release(struct check_http *http, struct check_attempt *attempt)
{
	struct check_transfer *transfer = attempt->transfer;

	if (!transfer)
		return;
	if (transfer->easy) {
		curl.multi_remove_handle(http->multi, transfer->easy);
		curl.easy_cleanup(transfer->easy);
		curl.slist_free_all(transfer->headers);
		curl.slist_free_all(transfer->connect_to);
	}
	check_io_close(http->io, &transfer->fd);
	free(transfer);
	attempt->transfer = NULL;
}

static void judge_response(struct check_io *io, struct check_attempt *attempt)
{
	const char *mismatch = check_attempt_mismatch(attempt), *wanted = attempt->plan->spec.request.md5;
	char sum[MD5_DIGEST_STRING_LENGTH];
	long status = 0;

	curl.easy_getinfo(attempt->transfer->easy, CURLINFO_RESPONSE_CODE, &status);
	if (!check_status_passes(&attempt->plan->spec.request, status))
		check_attempt_finish(io, attempt, CHECK_FAILED, "status %ld", status);
	else if (*wanted && strcasecmp(wanted, md5.end(&attempt->transfer->body, sum)) != 0)
		check_attempt_finish(io, attempt, CHECK_FAILED, "status %ld, but the body has the digest %s", status, sum);
	else if (mismatch)
		check_attempt_finish(io, attempt, CHECK_FAILED, "status %ld, but the body %s", status, mismatch);
	else
		check_attempt_finish(io, attempt, CHECK_PASSED, "status %ld", status);
}

static void judge(struct check_io *io, struct check_attempt *attempt, CURLcode code)
{
	const struct check_transfer *transfer = attempt->transfer;
	const bool ours = code == CURLE_OUT_OF_MEMORY || code == CURLE_FAILED_INIT || code == CURLE_SSL_CACERT_BADFILE;
	long number = 0;

	curl.easy_getinfo(transfer->easy, CURLINFO_OS_ERRNO, &number);
	if (transfer->trouble)
		check_attempt_finish_errno(io, attempt, transfer->trouble);
	else if (code == CURLE_OK || transfer->enough || has_passed(attempt))
		judge_response(io, attempt);
	else if (code == CURLE_COULDNT_CONNECT && number)
		check_attempt_finish_errno(io, attempt, (int)number);
	else if (transfer->header_bytes > HEADER_BYTES_MAX)
		check_attempt_finish(io, attempt, CHECK_FAILED, "more than 64 KiB of headers");
	else if (code == CURLE_UNSUPPORTED_PROTOCOL)
		check_attempt_finish(io, attempt, CHECK_FAILED, "the reply is not HTTP");
	else
		check_attempt_finish(io, attempt, ours ? CHECK_SKIPPED : CHECK_FAILED, "%s",
				     transfer->message[0] ? transfer->message : curl.easy_strerror(code));
}

static void act(struct check_http *http, curl_socket_t fd, int events)
{
	const CURLMsg *message;
	int count;

	curl.multi_socket_action(http->multi, fd, events, &count);
	while ((message = curl.multi_info_read(http->multi, &count))) {
		struct check_attempt *attempt;

		curl.easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &attempt);
		judge(http->io, attempt, message->data.result);
		release(http, attempt);
	}
}

static bool open_multi(struct check_http *http)
{
	if (check_http_load(NULL) || curl.global_init(CURL_GLOBAL_DEFAULT))
		return false;
	http->multi = curl.multi_init();
	if (!http->multi) {
		curl.global_cleanup();
		return false;
	}
	curl.multi_setopt(http->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
	curl.multi_setopt(http->multi, CURLMOPT_SOCKETDATA, http);
	curl.multi_setopt(http->multi, CURLMOPT_TIMERFUNCTION, on_timer);
	curl.multi_setopt(http->multi, CURLMOPT_TIMERDATA, http);
	return true;
}

void check_http_start(struct check_http *http, struct check_attempt *attempt, int fd)
{
	struct check_transfer *transfer = calloc(1, sizeof(*transfer));

	attempt->transfer = transfer;
	if (transfer)
		transfer->fd = fd;
	else
		check_io_close(http->io, &fd);
	if (transfer && (http->multi || open_multi(http)) && (transfer->easy = curl.easy_init()) && set_options(attempt) &&
	    !curl.multi_add_handle(http->multi, transfer->easy))
		return;
	release(http, attempt);
	check_attempt_finish_errno(http->io, attempt, ENOMEM);
}

void check_http_ready(struct check_http *http, int fd, uint32_t events)
{
	act(http, fd,
	    (events & (EPOLLIN | EPOLLERR | EPOLLHUP) ? CURL_CSELECT_IN : 0) | (events & EPOLLOUT ? CURL_CSELECT_OUT : 0));
}

void check_http_tick(struct check_http *http)
{
	if (http->due_ns > clock_steady_ns())
		return;
	http->due_ns = INT64_MAX;
	act(http, CURL_SOCKET_TIMEOUT, 0);
}

void check_http_expire(struct check_http *http, struct check_attempt *attempt)
{
	const struct check_transfer *transfer = attempt->transfer;
	long sent = 0;

	curl.easy_getinfo(transfer->easy, CURLINFO_REQUEST_SIZE, &sent);
	if (transfer->trouble)
		check_attempt_finish_errno(http->io, attempt, transfer->trouble);
	else if (has_passed(attempt))
		judge_response(http->io, attempt);
	else
		check_attempt_finish_late(http->io, attempt,
					  transfer->header_bytes ? "complete response"
					  : sent                 ? "response"
								 : "connection");
	release(http, attempt);
}

void check_http_close(struct check_http *http)
{
	if (!http->multi)
		return;
	curl.multi_cleanup(http->multi);
	curl.global_cleanup();
}
