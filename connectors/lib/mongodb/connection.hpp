// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mongoc/mongoc.h>

#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include <sluice/context.hpp>
#include <sluice/tls_settings.hpp>

#include "connectors/lib/mongodb/request_thread.hpp"

namespace sluice::mongodb {

template <auto destroy>
struct Destroy {
  void operator()(auto* handle) const { destroy(handle); }
};
using Uri = std::unique_ptr<mongoc_uri_t, Destroy<mongoc_uri_destroy>>;

struct Tls : TlsSettings {
  static void bind(Binding<Tls>& b) { bind_tls(b, PrivateKey::kEncryptedFile); }
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): cert_file can contain the key
  void validate() const {
    if (cert_file.empty() && !key_file.empty()) throw ConfigError("/key_file", "key_file requires cert_file");
  }
};

// A connector's settings for reaching the server.
struct Access {
  const Secret& uri;
  const std::string& user;
  const Secret& password;
  const Tls& tls;
  Duration timeout;
};

// The URI with the other settings applied. Does no I/O. Throws ConfigError.
[[nodiscard]] Uri make_uri(const Access& access);
// Throws ConnectorError.
[[noreturn]] void throw_error(const bson_error_t& error);

// Owns the driver's client. The driver cannot interrupt a request, so each one runs on another thread while the caller watches for
// cancellation. After a CancelledError, the connection may only be destroyed. The destructor waits for the cancelled request.
class Connection {
 public:
  Connection(const Uri& uri, const Tls& tls, const Context& context);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  [[nodiscard]] mongoc_client_t* get() const { return client_.get(); }
  // Returns the request's result. Everything that the request uses must stay valid until wait() returns.
  [[nodiscard]] bool run(std::function<bool()> request);
  void wait() const { thread_.wait(); }
  [[nodiscard]] bool is_idle_within(Duration time) const { return thread_.is_idle_within(time); }

 private:
  const Context& context_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> identity_{nullptr, std::fclose};  // the client certificate and key, in memory
  std::unique_ptr<mongoc_client_t, Destroy<mongoc_client_destroy>> client_;
  RequestThread thread_;
};

}  // namespace sluice::mongodb
