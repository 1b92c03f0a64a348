// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mongodb/connection.hpp"

#include <fmt/format.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <mutex>
#include <sstream>

namespace sluice::mongodb {
namespace {

constexpr std::chrono::milliseconds kCancelCheck(50);

// The driver creates this segment for its counters when it is loaded, and removes it only in exit(). A leftover one wastes memory, and
// makes the driver print a warning in the next process with that id.
[[gnu::constructor]] void unlink_driver_counters() {
  shm_unlink(("/mongoc-" + std::to_string(getpid())).c_str());
}

// Files and the daemon's own credentials must not be reachable through the URI.
void check_uri_options(const mongoc_uri_t* uri) {
  for (const char* option : {MONGOC_URI_TLSCAFILE, MONGOC_URI_TLSCERTIFICATEKEYFILE}) {
    if (mongoc_uri_has_option(uri, option)) throw ConfigError("/url", "`url` may not name files", "Use tls.ca_file and tls.cert_file.");
  }
  for (const auto* host = mongoc_uri_get_hosts(uri); host != nullptr; host = host->next) {
    if (host->family == AF_UNIX) throw ConfigError("/url", "Unix sockets are not supported");
  }
  const char* mechanism = mongoc_uri_get_auth_mechanism(uri);
  const auto is_mechanism = [&](const char* name) { return ::strcasecmp(mechanism, name) == 0; };
  if (mechanism != nullptr && std::ranges::none_of(std::array{"SCRAM-SHA-1", "SCRAM-SHA-256", "MONGODB-X509", "PLAIN"}, is_mechanism)) {
    throw ConfigError("/url", "the supported values of authMechanism are SCRAM-SHA-256, SCRAM-SHA-1, MONGODB-X509 and PLAIN");
  }
}

// The driver reads the certificate and the key from one file.
std::FILE* join_identity(const Tls& tls) {
  std::ostringstream joined;
  for (const std::string& path : {tls.cert_file, tls.key_file}) {
    const std::ifstream file(path);
    if (!(joined << file.rdbuf() << '\n')) throw ConnectorError("mongodb.connection", fmt::format("cannot read {}, or it is empty", path));
  }
  const std::string pem = joined.str();
  const int fd = ::memfd_create("mongodb-identity", MFD_CLOEXEC);
  if (fd >= 0 && ::write(fd, pem.data(), pem.size()) == std::ssize(pem)) {
    if (std::FILE* const file = ::fdopen(fd, "r")) return file;
  }
  if (fd >= 0) ::close(fd);
  throw ConnectorError("mongodb.connection", "cannot create a memory file for tls.cert_file and tls.key_file");
}

}  // namespace

Uri make_uri(const Access& access) {
  static std::once_flag initialized;
  std::call_once(initialized, [] {
    mongoc_log_set_handler(nullptr, nullptr);  // it would print parts of the URI
    mongoc_init();
  });
  Uri uri(mongoc_uri_new(std::string(access.uri.reveal()).c_str()));
  if (!uri) {
    throw ConfigError("/url", "`url` is not a valid MongoDB connection string",
                      "Use mongodb://USER:PASSWORD@HOST:PORT/?OPTIONS, and percent-encode special characters.");
  }
  check_uri_options(uri.get());
  if (!access.user.empty()) mongoc_uri_set_username(uri.get(), access.user.c_str());
  if (!access.password.empty()) mongoc_uri_set_password(uri.get(), std::string(access.password.reveal()).c_str());
  const Tls& tls = access.tls;
  if (tls.enabled || !tls.ca_file.empty() || !tls.cert_file.empty()) mongoc_uri_set_option_as_bool(uri.get(), MONGOC_URI_TLS, true);
  if (!tls.ca_file.empty()) mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCAFILE, tls.ca_file.c_str());
  if (!tls.cert_file.empty()) mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCERTIFICATEKEYFILE, tls.cert_file.c_str());
  if (!tls.key_password.empty()) {
    mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCERTIFICATEKEYFILEPASSWORD, std::string(tls.key_password.reveal()).c_str());
  }
  if (!mongoc_uri_has_option(uri.get(), MONGOC_URI_SOCKETTIMEOUTMS)) {
    mongoc_uri_set_option_as_int32(uri.get(), MONGOC_URI_SOCKETTIMEOUTMS, static_cast<std::int32_t>(access.timeout.count()));
  }
  return uri;
}

void throw_error(const bson_error_t& error) {
  if (error.domain == MONGOC_ERROR_SERVER || error.domain == MONGOC_ERROR_WRITE_CONCERN) {
    throw ConnectorError("mongodb.server", fmt::format("{} (error {})", std::string(error.message), error.code));
  }
  throw ConnectorError("mongodb.connection", error.message, {.hint = "Check the address, the TLS files, the credentials and authSource."});
}

Connection::Connection(const Uri& uri, const Tls& tls, const Context& context) : context_(context) {
  if (!tls.key_file.empty()) {
    identity_.reset(join_identity(tls));
    const std::string path = fmt::format("/proc/self/fd/{}", ::fileno(identity_.get()));
    mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCERTIFICATEKEYFILE, path.c_str());
  }
  bson_error_t error{};
  client_.reset(mongoc_client_new_from_uri_with_error(uri.get(), &error));
  if (!client_) throw_error(error);
  mongoc_client_set_error_api(client_.get(), MONGOC_ERROR_API_VERSION_2);
}

// Without the reset, the driver sends endSessions and waits for `timeout` on a stalled connection. The server expires the session itself.
Connection::~Connection() {
  wait();
  mongoc_client_reset(client_.get());
}

bool Connection::run(std::function<bool()> request) {
  context_.throw_if_cancelled();
  thread_.start(std::move(request));
  while (!thread_.is_idle_within(kCancelCheck)) context_.throw_if_cancelled();
  return thread_.finish();
}

}  // namespace sluice::mongodb
