// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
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

// The hint of a SqlError for a missing privilege, if the server gives none.
inline constexpr std::string_view kGrantHint = "Give the connector's user that privilege with GRANT.";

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

// One PGresult, or none. Copies share it.
class Rows {
 public:
  explicit Rows(PGresult* result = nullptr) {
    if (result != nullptr) result_.reset(result, PQclear);
  }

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
  std::shared_ptr<PGresult> result_;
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
             std::stop_token stop = {})
      : Connection(config, context, Workload::kCommon, kind, std::move(options), std::move(stop)) {}
  // Also sets up a workload, without a further round trip.
  Connection(const ConnectionConfig& config, const Context& context, Workload workload, Kind kind = Kind::kSql, Options options = {},
             std::stop_token stop = {});

  // Options that lead another connection to the same one of several hosts.
  [[nodiscard]] Options same_server() const;

  // The schema that was current at the login, or `public`.
  [[nodiscard]] const std::string& first_schema();

  void set_up(Workload workload) { query(session_setup(workload, PQserverVersion(get()))); }

  void set_timeout(Duration timeout) { timeout_ = timeout; }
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

  // Queued commands travel with the next query, which throws their first error. The server skips the commands after an error.
  // Each is one statement other than COPY. A receiver also gets a failed result; it must not throw or use the connection.
  using Receiver = std::function<void(const Rows&)>;
  void enqueue(const std::string& sql, const Parameters& parameters = {}, Receiver receiver = {});
  // Like enqueue. The result is set once the queue has been drained.
  [[nodiscard]] std::shared_ptr<const Rows> later(const std::string& sql, const Parameters& parameters = {});
  // `send` calls one of libpq's PQsend functions.
  template <typename Send>
  void enqueue_call(Send send, Receiver receiver = {}) {
    if (queue_.empty()) {
      queues_in_transaction_ = in_transaction();
      require(PQenterPipelineMode(get()) == 1);
    }
    require(send(get()) == 1);
    queue_.push_back({.receiver = std::move(receiver)});
  }
  // Ends the implicit transaction of the queued commands. The later commands run even after an error.
  void enqueue_sync();
  // Waits for the queued commands. `drain` returns their first error, and `settle` throws it.
  // `on_row` gets each row as it arrives, and the receivers then get results without rows.
  Rows drain(const Receiver& on_row = {});
  void settle() { drain().check(); }
  // Queues BEGIN.
  void begin();
  [[nodiscard]] bool in_transaction() const { return queue_.empty() ? PQtransactionStatus(get()) != PQTRANS_IDLE : queues_in_transaction_; }
  // Queues the statement in a transaction, and otherwise runs it at once.
  void execute(const std::string& sql);

  // Like query, for one statement that changes nothing. A transaction keeps the result until a query or forget_reads.
  // The server keeps the plan of a statement with parameters, so its text must be a constant.
  Rows read(const std::string& sql, const Parameters& parameters = {});
  // Like read, but does not keep the result.
  Rows read_once(const std::string& sql);
  // Queues a later read, so that it needs no round trip of its own.
  void expect(const std::string& sql, const Parameters& parameters = {});
  void forget_reads() { reads_.clear(); }
  // The subject of a read is its first parameter, or else its text.
  void forget_reads(const std::string& subject) { reads_.erase(subject); }
  void deallocate_all();

  // Starts a query, whose result finish returns. It keeps the results of reads.
  void send(const std::string& sql, const Parameters& parameters = {});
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
  struct Command {
    Receiver receiver;
    bool has_sync = false;
  };
  using Reads = std::map<std::pair<std::string, Parameters>, std::shared_ptr<Rows>>;  // without a result while they are queued

  // Returns false on a timeout.
  [[nodiscard]] bool connect(const ConnectionConfig& config, const Options& options);
  // Adds options that leave out the current host. Returns false if none is left.
  [[nodiscard]] bool skip_host(Options& options) const;
  // Detects a pooler in transaction or statement mode, and leaves no session state.
  [[nodiscard]] bool shares_session(const ConnectionConfig& config);
  // Applies Workload::kCommon and `workload`, and starts the watch.
  void start_session(const ConnectionConfig& config, Workload workload, const std::string& first_identity);
  Rows receive(bool has_sync, const Receiver& on_row);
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
  std::string first_schema_;
  std::vector<Command> queue_;
  bool queues_in_transaction_ = false;
  std::map<std::string, Reads> reads_;                 // by subject
  std::map<std::string, std::string> prepared_reads_;  // the name of each text
  std::uint64_t prepared_count_ = 0;
};

inline constexpr std::size_t kIdentifierBytesMax = 63;

// True if PostgreSQL stores the name unchanged.
[[nodiscard]] bool is_identifier(std::string_view name);
// An escape string, which means the same with any standard_conforming_strings.
[[nodiscard]] std::string string_literal(std::string_view text);
[[nodiscard]] std::uint64_t deadline_after(const Context& context, Duration delay);

}  // namespace sluice::postgres
