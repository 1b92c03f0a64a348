// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <libpq-fe.h>

#include <sluice/context.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/secret.hpp>
#include <sluice/tls_settings.hpp>

#include "connectors/lib/postgres/session_setup.hpp"
#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/watch/session_watch.hpp"

namespace sluice::postgres {

using sql::append_item, sql::quote;

struct TlsConfig : TlsSettings {
  static void bind(Binding<TlsConfig>& b) { bind_tls(b, PrivateKey::kEncryptedFile); }
};

inline constexpr int kOldestReadServer = 12;  // for a one-time read

// The settings that all PostgreSQL connectors share.
struct ConnectionConfig {
  Secret connection;
  Secret password;
  Duration connect_timeout{10'000};
  RetryKeys connect;
  std::string username{};
  Duration timeout{0};
  TlsConfig tls{};
  int oldest_server = 13;  // the major version; no setting

  template <typename C>
  static void bind_connection(Binding<C>& b) {
    b.template required<Secret>("connection", &C::connection, "libpq connection string or URI. The `tls` keys override its TLS options.");
    b.template optional<std::string>("username", &C::username, "", "User name. Overrides the one in `connection`.");
    b.template optional<Secret>("password", &C::password, Secret(), "Password. Overrides the one in `connection`.");
    b.template optional<Duration>("connect_timeout", &C::connect_timeout, Duration(10'000), {Duration(100), Duration(600'000)},
                                  "Timeout of one connection attempt.");
    b.template optional<Duration>("timeout", &C::timeout, Duration(0), {Duration(0), Duration(86'400'000)},
                                  "Longest wait for a result of a statement. 0 waits as long as the server is reachable.");
    b.template section<TlsConfig>("tls", &C::tls, "TLS settings.");
    bind_connect<C>(b, &C::connect);
  }
  void validate_connection() const;
};

// An error response from the server. The daemon retries it unless the connector attributes it to a record.
class SqlError : public ConnectorError {
 public:
  // What a constraint violation concerns. The names are unquoted, and empty where they do not apply.
  struct Object {
    std::string schema;
    std::string table;
    std::string column;
    std::string type;
    std::string constraint;
  };

  SqlError(std::string sqlstate, std::string text, std::string hint, Object object)
      : ConnectorError("postgres.sql", std::move(text), {.hint = std::move(hint)}),
        sqlstate_(std::move(sqlstate)),
        object_(std::move(object)) {}
  [[nodiscard]] const Object& object() const { return object_; }
  [[nodiscard]] const std::string& sqlstate() const { return sqlstate_; }

 private:
  std::string sqlstate_;
  Object object_;
};

// Owns one PGresult, or none.
class Rows {
 public:
  explicit Rows(PGresult* result = nullptr) : result_(result, PQclear) {}

  explicit operator bool() const { return result_ != nullptr; }
  [[nodiscard]] PGresult* get() const { return result_.get(); }
  [[nodiscard]] ExecStatusType status() const { return PQresultStatus(get()); }
  [[nodiscard]] int size() const { return PQntuples(get()); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] bool is_null(int row, int column) const { return PQgetisnull(get(), row, column) != 0; }
  [[nodiscard]] std::string_view view(int row, int column) const {
    return {PQgetvalue(get(), row, column), static_cast<std::size_t>(PQgetlength(get(), row, column))};
  }
  [[nodiscard]] std::string text(int row, int column) const { return std::string(view(row, column)); }
  [[nodiscard]] bool flag(int row, int column) const { return view(row, column) == "t"; }
  [[nodiscard]] std::uint64_t number(int row, int column) const { return std::stoull(text(row, column)); }
  // Throws if the result is an error.
  void check() const;

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> result_;
};

// A non-blocking libpq connection whose waits end when the connector is cancelled. The session starts with Workload::kCommon.
// One thread at a time.
class Connection {
 public:
  // A kSql connection refuses a pooler that shares server sessions between clients. A kProbe connection sets no session state.
  enum class Kind : std::uint8_t { kSql, kReplication, kProbe };
  using Parameters = std::vector<std::string>;

  // libpq options that override those of the connection string.
  using Options = std::vector<std::pair<std::string, std::string>>;

  // `stop` ends the waits too.
  Connection(const ConnectionConfig& config, const Context& context, Kind kind = Kind::kSql, Options options = {},
             std::stop_token stop = {});

  // Options that lead another connection to the same one of several hosts.
  [[nodiscard]] Options same_server() const;

  void set_up(Workload workload) { query(session_setup(workload, PQserverVersion(get()))); }

  // After the deadline, every wait throws an error with this hint.
  void limit_waits(std::uint64_t deadline_ns, std::string hint) { limit_ = {deadline_ns, std::move(hint)}; }

  // Returns the last result. Without parameters, `sql` may hold several statements or a replication command.
  Rows query(const std::string& sql, const Parameters& parameters = {});
  // Like query, but ignores the configured timeout. The connection's watch still detects a lost server.
  void query_without_timeout(const std::string& sql);
  // Starts a query whose rows next_row returns one by one. next_row returns no result after the last row.
  void stream(const std::string& sql, const Parameters& parameters = {});
  [[nodiscard]] Rows next_row();
  // The next row of a query that is a COPY TO STDOUT, valid until the next call. Returns nothing after the last row.
  // If another COPY of the same query follows, finish() then starts that one.
  [[nodiscard]] std::optional<std::string_view> next_copy_row(bool is_last_copy = true);

  // The next result, unchecked, as PQgetResult returns it.
  [[nodiscard]] Rows next_result();
  // Reads all results of the current command, then throws if it failed.
  Rows finish();
  void flush();
  // Waits briefly for poll(2) events on the socket; false on timeout. Does not call libpq.
  bool wait(short events, std::uint64_t deadline_ns = SLUICE_NO_DEADLINE) const;
  // Throws the connection's last error unless `ok`.
  void require(bool ok) const;
  [[nodiscard]] PGconn* get() const { return connection_.get(); }
  // For callers that read from libpq themselves.
  [[nodiscard]] sql::SessionWatch& watch() const { return *watch_; }

 private:
  // Returns false on a timeout.
  [[nodiscard]] bool connect(const ConnectionConfig& config, const Options& options);
  // Adds options that leave out the current host. Returns false if none is left.
  [[nodiscard]] bool skip_host(Options& options) const;
  // Detects a pooler in transaction or statement mode, and leaves no session state.
  [[nodiscard]] bool shares_session(const ConnectionConfig& config);
  void start_watch(const ConnectionConfig& config);
  void send(const std::string& sql, const Parameters& parameters);
  // Waits briefly for input. `deadline` starts as 0, and bounds all calls that share it by the configured timeout.
  void await_input(std::uint64_t& deadline);

  const Context& context_;
  std::stop_token stop_;
  Duration timeout_;
  std::pair<std::uint64_t, std::string> limit_{SLUICE_NO_DEADLINE, ""};
  std::unique_ptr<sql::SessionWatch> watch_;  // null while connecting
  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_{nullptr, PQfinish};
  std::unique_ptr<char, void (*)(void*)> copy_row_{nullptr, PQfreemem};
  int socket_ = -1;
};

inline constexpr std::size_t kIdentifierBytesMax = 63;

// True if PostgreSQL stores the name unchanged.
[[nodiscard]] bool is_identifier(std::string_view name);
// An escape string, which means the same with any standard_conforming_strings.
[[nodiscard]] std::string string_literal(std::string_view text);
[[nodiscard]] std::uint64_t deadline_after(const Context& context, Duration delay);

}  // namespace sluice::postgres
